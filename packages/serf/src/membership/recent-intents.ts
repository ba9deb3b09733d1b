/**
 * Buffer of intents about unknown names (Serf's `recentIntents`). Gossip does not keep the order of messages, so an intent may
 * arrive before the member it names. It is applied when the member appears.
 */
import { setNewest } from "@hearsay/core";

export type IntentKind = "join" | "leave";

interface RecentIntent {
  readonly kind: IntentKind;
  readonly lTime: number;
  /** ms: when the intent arrived. */
  readonly at: number;
}

export class RecentIntents {
  readonly #limit: number;
  /** In order of arrival, oldest first. */
  readonly #intents = new Map<string, RecentIntent>();

  /** @param limit most names kept; beyond it the oldest entry is evicted */
  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#intents.size;
  }

  /** Leaves the entry in place: it is needed again if the member is erased and returns. */
  get(name: string): RecentIntent | undefined {
    return this.#intents.get(name);
  }

  /** Stores an intent if it is later than the stored one about that name. Returns whether it was. */
  note(name: string, kind: IntentKind, lTime: number, now: number): boolean {
    const known = this.#intents.get(name);
    if (known && lTime <= known.lTime) return false;
    setNewest(this.#intents, name, { kind, lTime, at: now }, this.#limit);
    return true;
  }

  /** Removes intents that arrived more than `ageMs` ago. */
  expire(now: number, ageMs: number): void {
    for (const [name, intent] of this.#intents) {
      if (now - intent.at <= ageMs) return;
      this.#intents.delete(name);
    }
  }
}
