/** Reports the lost messages of a node: as a warning at most once a minute, and as a reason of `health()` for three minutes. */

import type { HealthReason } from "@hearsay/node/api/api";
import { warnOnce } from "@hearsay/node/log/process-warning";
import type { ApiHost } from "@hearsay/node/port/feature";
import { Alarm } from "@hearsay/node/time/alarm";

/** Shortest time between two warnings: ms. */
const REPEAT_MS = 60_000;
/** Time for which a loss is a reason of `health()`: ms. */
const RECENT_MS = 180_000;

const explanations = {
  "slow-reader": "a subscriber is reading too slowly; speed up its loop, or publish fewer messages",
  "not-kept":
    "no member kept the messages long enough; check for a network partition, a paused or crashed process, or a stale resume position",
  "sender-ended": "the sender exited before its messages arrived; check for a crash or an exit without `io.close()`",
} as const;
export type LossCause = keyof typeof explanations;

export interface Loss {
  readonly cause: LossCause;
  readonly count: number;
  readonly from: string;
  /** The channel, or its equivalent in another feature. */
  readonly name: string;
  /** The noun before `name` in the warning. */
  readonly kind: string;
}

const describe = ({ cause, from, kind, name }: Loss): string =>
  `from ${from} in the ${kind} ${JSON.stringify(name)}: ${explanations[cause]}`;

export class Losses {
  readonly #host: Pick<ApiHost, "node" | "logger">;
  #latest: Loss | undefined;
  /** Monotonic ms. */
  #latestAt = Number.NEGATIVE_INFINITY;
  /** Messages lost since the last three minutes without a loss, and the part of them that the log has reported. */
  #count = 0;
  #logged = 0;
  /** Set for a minute after each warning. */
  readonly #quietMinute: Alarm;
  /** Whether `end` was called within a minute after a warning. Later losses are then logged only by `flush`. */
  #isMuted = false;
  #hasWarnedProcess = false;

  constructor(host: Pick<ApiHost, "node" | "logger">) {
    this.#host = host;
    this.#quietMinute = new Alarm(host.node.scheduler.time);
  }

  add(loss: Loss): void {
    const now = this.#host.node.scheduler.time.now();
    if (now - this.#latestAt >= RECENT_MS) this.#count = this.#logged = 0;
    this.#latest = loss;
    this.#latestAt = now;
    this.#count += loss.count;
    if (!this.#quietMinute.isSet && !this.#isMuted) this.#warn();
  }

  reasons(): HealthReason[] {
    if (!this.#latest || this.#host.node.scheduler.time.now() - this.#latestAt >= RECENT_MS) return [];
    return [{ code: "messages-lost", severity: "warning", message: this.#text(this.#latest) }];
  }

  /** Logs the losses since the last warning at once. */
  flush(): void {
    this.#quietMinute.clear();
    this.#isMuted = false;
    this.#warn();
  }

  end(): void {
    if (this.#quietMinute.isSet) this.#isMuted = true;
    this.#quietMinute.clear();
  }

  readonly #warn = (): void => {
    if (this.#count === this.#logged) return;
    const { logger } = this.#host;
    const loss = this.#latest!;
    this.#logged = this.#count;
    this.#quietMinute.set(REPEAT_MS, this.#warn);
    const fields = { messages: this.#count, member: loss.from, channel: loss.name, cause: loss.cause };
    logger?.warn({ condition: "messages-lost", ...fields }, this.#text(loss));
    // The Socket.IO adapter has its own event and process warning.
    if (logger || this.#hasWarnedProcess || loss.kind !== "channel") return;
    this.#hasWarnedProcess = true;
    // The process warning is not repeated, so a count would understate the loss.
    warnOnce(
      "HEARSAY_MESSAGES_LOST",
      `messages were lost, starting with one ${describe(loss)}. See node.health() for further losses`,
    );
  };

  #text(loss: Loss): string {
    return `messages were lost (${this.#count} so far), most recently ${describe(loss)}`;
  }
}
