/**
 * Push/pull of process ids among members that start together. It replaces a question and an answer for each pair of them by a few
 * streams for each member.
 *
 * A list holds only processes that have entered themselves, in their first seconds. An older member is asked directly, because it
 * may know an earlier process of the asker and learns of the restart by that question.
 */
import type { Rng } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/extension";
import { decodeIdList, encodeIdList, idListRevision } from "./messages.ts";

/** Time after its start in which a process exchanges lists: ms. */
export const startPhaseMs = 20_000;
/** Up to this number of members, all ids are asked for directly. */
const maxSmallPool = 32;
/** Up to this number of missing ids, questions cost less than an exchange. */
const maxQuestions = 4;
/** Time limit of an exchange, and the pauses after one with new ids and after one without any: ms. */
const timeoutMs = 1000;
const pauseMs = 100;
const backoffMs = 1000;

interface Listener {
  /** A list has an id that this node's list lacks, or contradicts. The name may be unknown, or this node's own. */
  onListed(name: string, id: number, now: number): void;
  /** An exchange has ended. Missing ids may be fetched again from this time on. */
  onExchanged(resumeAt: number): void;
}

export class IdLists {
  readonly ids = new Map<string, number>();
  readonly endsAt: number;
  readonly #scope: ZoneScope;
  readonly #rng: Rng;
  readonly #listener: Listener;
  #backoffUntil = Number.NEGATIVE_INFINITY;

  constructor(scope: ZoneScope, ownId: number, listener: Listener, now: number) {
    this.#scope = scope;
    this.#rng = scope.rng.fork("extension-id-lists");
    this.#listener = listener;
    this.endsAt = now + startPhaseMs;
    this.ids.set(scope.name, ownId);
  }

  /** Exchanges lists with one of the members whose ids are missing. False: these members are to be asked directly. */
  exchange(missing: ReadonlySet<string>, now: number): boolean {
    const { peers, serf } = this.#scope;
    if (now < this.#backoffUntil || missing.size <= maxQuestions || serf.swim.aliveCount <= maxSmallPool) return false;
    const able = [...missing].filter((name) => peers.find(name)!.revision! >= idListRevision && !this.ids.has(name));
    if (able.length <= maxQuestions) return false;
    this.#scope.open({
      to: peers.find(able[this.#rng.below(able.length)]!)!.endpoint,
      timeoutMs: timeoutMs + 2 * this.#scope.lateness.allowanceMs(now),
      payload: () => encodeIdList(this.ids),
      onEnd: (reply, at) => {
        const hasGrown = reply !== undefined && this.merge(reply, at) > 0;
        if (!hasGrown) this.#backoffUntil = at + backoffMs;
        this.#listener.onExchanged(hasGrown ? at + pauseMs : at);
      },
    });
    return true;
  }

  /** Returns the number of new entries. */
  merge(body: Uint8Array, now: number): number {
    const { maxMembers } = this.#scope.config;
    const before = this.ids.size;
    const listed = decodeIdList(body, maxMembers);
    if (listed === undefined) this.#scope.drop("extension-malformed", undefined);
    for (const [name, id] of listed ?? []) {
      if (this.ids.get(name) === id) continue;
      if (!this.ids.has(name) && this.ids.size < maxMembers) this.ids.set(name, id);
      this.#listener.onListed(name, id, now);
    }
    return this.ids.size - before;
  }
}
