/**
 * Delays a node's writes of keys that it has just written, so that the rewrites merge. The flood merges them while its budget is
 * empty. A tree would send each of them.
 */
import { idOf, merged, type Update } from "../model/updates.ts";
import { RecentKeys } from "./recent-keys.ts";

/** A key that is written again within this share of the gossip interval waits for as long. */
const pauseShare = 1 / 2;
const maxKeys = 64;

export class RewritePause {
  /** When the waiting writes are due: monotonic ms. */
  deadline = Number.POSITIVE_INFINITY;
  readonly #pauseMs: number;
  readonly #recentKeys: RecentKeys;
  /** By `idOf`. */
  readonly #waiting = new Map<string, Update>();

  constructor(gossipIntervalMs: number) {
    this.#pauseMs = pauseShare * gossipIntervalMs;
    this.#recentKeys = new RecentKeys(this.#pauseMs, maxKeys);
  }

  /** Returns the writes that are due. Any other write ends the pause, because it must not overtake its owner's earlier writes. */
  add(update: Update, keys: readonly string[], now: number): Update[] {
    const isRewrite = this.#recentKeys.add(keys, now) === 0;
    const id = idOf(update);
    this.#waiting.set(id, merged(this.#waiting.get(id), update));
    this.deadline = Math.min(this.deadline, isRewrite ? now + this.#pauseMs : now);
    return this.takeDue(now);
  }

  takeDue(now: number): Update[] {
    return now < this.deadline ? [] : this.takeAll();
  }

  takeAll(): Update[] {
    const due = [...this.#waiting.values()];
    this.#waiting.clear();
    this.deadline = Number.POSITIVE_INFINITY;
    return due;
  }
}
