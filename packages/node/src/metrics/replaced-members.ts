/**
 * Counts the failed members that newer members have replaced. A failed member stays in the member list for a day, but it is a sign
 * of a partition only until another member has joined in its place.
 */
import type { MeshEvent } from "@hearsay/mesh/types";

export class ReplacedMembers {
  readonly #alive = new Set<string>();
  readonly #failed = new Set<string>();
  /** Members that joined a minority. They replace a member only while they stay, so that visitors do not hide a partition. */
  readonly #substitutes = new Set<string>();
  /** Failed members without a replacement. */
  #missing = 0;

  get count(): number {
    return this.#failed.size - this.#missing;
  }

  onEvent(event: MeshEvent): void {
    switch (event.type) {
      case "member-join":
        this.#onJoin(event.member.name);
        break;
      case "member-failed":
        this.#forget(event.member.name);
        this.#failed.add(event.member.name);
        this.#adjust(1);
        break;
      case "member-leave":
        this.#onLeave(event.member.name);
        break;
      case "member-reap":
        this.#forget(event.member.name);
        this.#adjust(0);
        break;
      default:
    }
  }

  #onJoin(name: string): void {
    if (this.#alive.has(name)) return;
    const hasReturned = this.#failed.delete(name);
    if (!hasReturned && this.#missing > this.#alive.size) this.#substitutes.add(name);
    this.#alive.add(name);
    this.#adjust(-1);
  }

  #onLeave(name: string): void {
    const change = Number(this.#substitutes.has(name)) - Number(this.#failed.has(name));
    this.#forget(name);
    this.#adjust(change);
  }

  #forget(name: string): void {
    for (const names of [this.#alive, this.#failed, this.#substitutes]) names.delete(name);
  }

  #adjust(change: number): void {
    this.#missing = Math.min(Math.max(this.#missing + change, 0), this.#failed.size);
  }
}
