/** First-in, first-out queue. Removing an item does not move the others. Its users limit its length. */
export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #head = 0;
  #tail = 0;

  get length(): number {
    return this.#tail - this.#head;
  }

  /** The item that `shift` would return. */
  get first(): T | undefined {
    return this.#head === this.#tail ? undefined : this.#items[this.#head];
  }

  /** The items after the last one that passes the test. */
  after(test: (item: T) => boolean): T[] {
    let start = this.#tail;
    while (start > this.#head && !test(this.#items[start - 1]!)) start--;
    return this.#items.slice(start, this.#tail) as T[];
  }

  push(item: T): void {
    if (this.#tail < this.#items.length) this.#items[this.#tail] = item;
    else this.#items.push(item);
    this.#tail++;
  }

  shift(): T | undefined {
    if (this.#head === this.#tail) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.#head === this.#tail) {
      this.#head = 0;
      this.#tail = 0;
      // A few slots are kept for the next items: allocating a slot costs more than filling it.
      if (this.#items.length > 32) this.#items = [];
    } else if (this.#head > 1024 && this.#head * 2 > this.#tail) {
      this.#items = this.#items.slice(this.#head, this.#tail);
      this.#tail -= this.#head;
      this.#head = 0;
    }
    return item;
  }
}
