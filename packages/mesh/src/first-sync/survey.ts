/**
 * A joiner's record of the members whose data it has. In a cold start no member is ready, and the data of all members is enough.
 * The record also notes the leaves and failures after which that data is not enough.
 */
import { holdersOf, type SyncScope } from "./readiness.ts";

export class Survey {
  readonly #scope: SyncScope;
  /** Members that are not known to be ready, and whose data this node has. */
  readonly #fetched = new Set<string>();
  #progressAt = Number.NEGATIVE_INFINITY;
  #lastReadySource: string | undefined;
  /** The members that have failed during the fetch, and may have been ready. */
  readonly #failed = new Set<string>();
  /** The members at the first leave. Later joiners do not count, or short-lived members would keep a pool from starting. */
  #possibleHeirs: Set<string> | undefined;

  constructor(scope: SyncScope) {
    this.#scope = scope;
  }

  /** When the record last grew in a large pool. That is progress, because it takes long to hear all members. */
  get progressAt(): number {
    return this.#progressAt;
  }

  get hasAny(): boolean {
    return this.#fetched.size > 0;
  }

  /** Whether a member that was ready, or may have been, has failed during the fetch. */
  get hasLostSource(): boolean {
    const isLost = (name: string) => !this.has(name) && this.#scope.serf.member(name)?.status === "failed";
    return (this.#lastReadySource !== undefined && isLost(this.#lastReadySource)) || [...this.#failed].some(isLost);
  }

  has(name: string): boolean {
    return this.#fetched.has(name);
  }

  add(name: string, now: number): void {
    if (this.#scope.isLargePool && !this.has(name)) this.#progressAt = now;
    this.#fetched.add(name);
  }

  onFailure(name: string): void {
    this.#failed.add(name);
  }

  onReadySource(name: string): void {
    this.#lastReadySource = name;
  }

  /**
   * A leaver whose data this node lacks may have handed it to a member that had less data when this node fetched from it.
   * Returns whether the survey therefore begins again.
   */
  onLeave(name: string): boolean {
    if (this.has(name)) return false;
    this.#possibleHeirs ??= new Set(this.#scope.isLargePool ? [] : holdersOf(this.#scope));
    if (!this.#possibleHeirs.delete(name) && name !== this.#lastReadySource) return false;
    this.#fetched.clear();
    return true;
  }
}
