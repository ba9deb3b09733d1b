/** The shared keys whose latest change is not on the disk yet. The shared map adds keys, and the log of the state file removes them. */

/** From this number on, keys that the node no longer holds are removed whenever the number has doubled. A smaller set is not worth the search. */
const leastPruned = 4096;

export class UnsavedKeys {
  /** By key: the number of its latest change. */
  readonly #keys = new Map<string, number>();
  #changes = 0;
  /** The number of the latest change that only a snapshot can record. 0: none is unsaved. */
  #snapshotChange = 0;
  #pruneAt = leastPruned;
  readonly #isHeld: (key: string) => boolean;

  /** @param isHeld whether the node still has a write of the key */
  constructor(isHeld: (key: string) => boolean) {
    this.#isHeld = isHeld;
  }

  /** The number of changes until now. */
  get changes(): number {
    return this.#changes;
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0 && !this.needsSnapshot;
  }

  get needsSnapshot(): boolean {
    return this.#snapshotChange > 0;
  }

  add(key: string): void {
    this.#keys.set(key, ++this.#changes);
    if (this.#keys.size < this.#pruneAt) return;
    for (const one of this.keys()) if (!this.#isHeld(one)) this.#keys.delete(one);
    this.#pruneAt = Math.max(leastPruned, 2 * this.#keys.size);
  }

  /** @param changes the value of `changes` when the keys were encoded for the log */
  onLogged(keys: readonly string[], changes: number): void {
    for (const key of keys) if ((this.#keys.get(key) ?? 0) <= changes) this.#keys.delete(key);
  }

  /** Records a change that a replay of single keys would not restore. */
  requireSnapshot(): void {
    this.#snapshotChange = ++this.#changes;
  }

  /** The longest-waiting key first. */
  keys(): IterableIterator<string> {
    return this.#keys.keys();
  }

  /** @param changes the value of `changes` when the saved snapshot was made */
  onSnapshotSaved(changes: number): void {
    for (const [key, change] of this.#keys) if (change <= changes) this.#keys.delete(key);
    if (this.#snapshotChange <= changes) this.#snapshotChange = 0;
  }
}
