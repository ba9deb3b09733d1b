/**
 * Wake-up times of the machines: a heap with one entry per node. The queue stores the position of each node in the heap,
 * so that a changed deadline moves the entry instead of adding another. Equal times are ordered by serial number.
 */
/** Children of a heap node. Four children lie together in memory, and the heap is half as deep as a binary one. */
const arity = 4;

export class WakeQueue {
  /** By position in the heap: wake-up time and node. */
  #times = new Float64Array(64);
  #nodes = new Int32Array(64);
  /** By node: its position in the heap (-1 without an entry) and the serial number of its wake-up. */
  #places = new Int32Array(64).fill(-1);
  #serials = new Float64Array(64);
  #length = 0;

  /** The earliest wake-up time: world ms. Infinity without entries. */
  get time(): number {
    return this.#length > 0 ? this.#times[0]! : Number.POSITIVE_INFINITY;
  }

  get serial(): number {
    return this.#length > 0 ? this.#serials[this.#nodes[0]!]! : Number.POSITIVE_INFINITY;
  }

  /** The node with the earliest wake-up time. Valid only while `time` is finite. */
  get node(): number {
    return this.#nodes[0]!;
  }

  timeOf(node: number): number {
    const place = node < this.#places.length ? this.#places[node]! : -1;
    return place >= 0 ? this.#times[place]! : Number.POSITIVE_INFINITY;
  }

  /** Sets the wake-up time of a node; Infinity removes it. */
  set(node: number, time: number, serial: number): void {
    this.#reserve(node + 1);
    const place = this.#places[node]!;
    if (time === Number.POSITIVE_INFINITY) {
      if (place >= 0) this.#remove(place);
      return;
    }
    this.#serials[node] = serial;
    if (place < 0) this.#up(this.#length++, node, time);
    else this.#move(place, node, time);
  }

  #remove(place: number): void {
    this.#places[this.#nodes[place]!] = -1;
    const last = --this.#length;
    if (place < last) this.#move(place, this.#nodes[last]!, this.#times[last]!);
  }

  #move(place: number, node: number, time: number): void {
    if (place > 0 && this.#isBefore(node, time, Math.floor((place - 1) / arity))) this.#up(place, node, time);
    else this.#down(place, node, time);
  }

  #place(at: number, node: number, time: number): void {
    this.#times[at] = time;
    this.#nodes[at] = node;
    this.#places[node] = at;
  }

  #isBefore(node: number, time: number, at: number): boolean {
    const difference = time - this.#times[at]!;
    return difference < 0 || (difference === 0 && this.#serials[node]! < this.#serials[this.#nodes[at]!]!);
  }

  #up(start: number, node: number, time: number): void {
    let at = start;
    while (at > 0) {
      const parent = Math.floor((at - 1) / arity);
      if (!this.#isBefore(node, time, parent)) break;
      this.#place(at, this.#nodes[parent]!, this.#times[parent]!);
      at = parent;
    }
    this.#place(at, node, time);
  }

  #down(start: number, node: number, time: number): void {
    let at = start;
    for (;;) {
      const first = arity * at + 1;
      if (first >= this.#length) break;
      const end = Math.min(first + arity, this.#length);
      let child = first;
      for (let other = first + 1; other < end; other++) {
        if (this.#isBefore(this.#nodes[other]!, this.#times[other]!, child)) child = other;
      }
      if (this.#isBefore(node, time, child)) break;
      this.#place(at, this.#nodes[child]!, this.#times[child]!);
      at = child;
    }
    this.#place(at, node, time);
  }

  #reserve(size: number): void {
    if (size <= this.#places.length) return;
    let capacity = this.#places.length;
    while (capacity < size) capacity *= 2;
    const places = new Int32Array(capacity).fill(-1);
    places.set(this.#places);
    const nodes = new Int32Array(capacity);
    nodes.set(this.#nodes);
    const times = new Float64Array(capacity);
    times.set(this.#times);
    const serials = new Float64Array(capacity);
    serials.set(this.#serials);
    this.#places = places;
    this.#nodes = nodes;
    this.#times = times;
    this.#serials = serials;
  }
}
