/** Tells joiners whether this node is ready, and whether it has data. */
import type { FetchedData } from "../model/extension.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";
import { firstSyncLimitMs, lacksData, Readiness, type SyncScope, send } from "./readiness.ts";

/** A seed with data of wide scopes offers itself to one joiner in this time: ms. */
const seedRestMs = 1000;

export class Answers {
  readonly #scope: SyncScope;
  readonly #wide: readonly FetchedData[];
  /** Members that the present input has added. */
  #newMembers = 0;
  /** Until this time the node answers no `questionIfEmpty`. */
  #silentUntil = Number.NEGATIVE_INFINITY;

  constructor(scope: SyncScope, wide: readonly FetchedData[]) {
    this.#scope = scope;
    this.#wide = wide;
  }

  answer(peer: CapablePeer, isReady: boolean): void {
    send(this.#scope, peer, this.#answerFor(isReady));
  }

  answerAsSeed(peer: CapablePeer, isReady: boolean, now: number): void {
    if (this.#answerFor(isReady) !== Readiness.yesAndEmpty || now < this.#silentUntil) return;
    if (this.#wide.some(({ holdsAnything }) => holdsAnything)) this.#silentUntil = now + seedRestMs;
    send(this.#scope, peer, Readiness.yesAndEmpty);
  }

  /** A seed that has restarted alone is ready and empty when its pool finds it, which adds many members at once. */
  onFirstMemberJoined(now: number): void {
    if (++this.#newMembers >= this.#scope.maxSmallPool / 2) this.#silentUntil = now + firstSyncLimitMs;
  }

  endInput(): void {
    this.#newMembers = 0;
  }

  #answerFor(isReady: boolean): number {
    const isEmpty = lacksData(this.#scope);
    if (!isReady) return isEmpty ? Readiness.noAndEmpty : Readiness.no;
    const { isLargePool, lateness, now } = this.#scope;
    return isEmpty && (isLargePool || lateness.usualMs(now) > 0) ? Readiness.yesAndEmpty : Readiness.yes;
  }
}
