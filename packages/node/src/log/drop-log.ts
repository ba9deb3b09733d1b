/** Reports dropped messages: an event once a second for each reason, and a warning once a minute for each reason and host. */

import { type Endpoint, formatEndpoint, RateLimiter } from "@hearsay/core";
import type { BaseEventMap, Logger } from "../api/api.ts";
import type { DropText, HasDropTexts } from "./drop-text.ts";
import { ACCOUNT_KEY_REMEDY, dropText } from "./drop-text.ts";

const EVENT_INTERVAL_MS = 1000;
const WARNING_INTERVAL_MS = 60_000;

export type DropReport = BaseEventMap["dropped"][0];

export interface DropLogOptions {
  /** The advertised address of this node. */
  readonly address: Endpoint;
  readonly logger: Logger | undefined;
  readonly features?: readonly HasDropTexts[];
  /** Whether this node has an encryption key. */
  isEncrypted(): boolean;
  readonly usesAccountKey?: boolean;
  members(): readonly { readonly name: string; readonly endpoint: Endpoint }[];
  emit(report: DropReport): void;
}

export class DropLog {
  readonly #options: DropLogOptions;
  readonly #events = new RateLimiter(EVENT_INTERVAL_MS);
  readonly #warnings = new RateLimiter(WARNING_INTERVAL_MS);
  /** The counters given to `compare`, as they were at the last call. */
  #counted: Readonly<Record<string, number>> = {};
  #comparedAt = Number.NEGATIVE_INFINITY;

  constructor(options: DropLogOptions) {
    this.#options = options;
  }

  /** @param peer `host:port`, or empty if the sender is unknown */
  add(reason: string, peer: string, now: number): void {
    const count = this.#events.take(reason, now);
    if (count > 0) this.#report(reason, peer, count, now);
  }

  /**
   * Reports the messages dropped since the last call by layers that only count them. Drops that are normal in a healthy pool
   * are not reported.
   */
  compare(count: () => Readonly<Record<string, number>>, now: number): void {
    if (now - this.#comparedAt < EVENT_INTERVAL_MS) return;
    this.#comparedAt = now;
    const counted = count();
    for (const [reason, total] of Object.entries(counted)) {
      const more = total - (this.#counted[reason] ?? 0);
      if (more > 0 && !dropText(reason, true, this.#options.features).isNormal) this.#report(reason, "", more, now);
    }
    this.#counted = counted;
  }

  #report(reason: string, peer: string, count: number, now: number): void {
    const { logger, emit } = this.#options;
    const { cause, isNormal } = this.#textOf(reason);
    const host = peer.replace(/:\d+$/, "");
    const isDue = !isNormal && this.#warnings.take(`${reason} ${host}`, now) > 0;
    const member = isDue && peer !== "" ? this.#memberAt(peer, host) : undefined;
    const sender = peer === "" ? "" : ` from ${member === undefined ? peer : `${member} (${peer})`}`;
    const messages = count === 1 ? "a message" : `${count} messages`;
    logger?.[isDue ? "warn" : "debug"](
      { event: "dropped", reason, peer, count, ...(member === undefined ? {} : { member }) },
      `dropped ${messages}${sender}: ${cause} (${reason})`,
    );
    emit({ reason, peer, count });
  }

  #textOf(reason: string): DropText {
    const { features, isEncrypted, usesAccountKey } = this.#options;
    if (usesAccountKey && (reason === "not-encrypted" || reason === "decrypt-failed"))
      return { cause: `its sender has another key or none; ${ACCOUNT_KEY_REMEDY}` };
    return dropText(reason, isEncrypted(), features);
  }

  /**
   * The name of the member that sent the message. The source port of a TCP connection is not the member's port, so the member
   * is found by its host if only one member runs there. For this node's own host the sender can be another process.
   */
  #memberAt(peer: string, host: string): string | undefined {
    const members = this.#options.members();
    const isHere = formatEndpoint(this.#options.address).replace(/:\d+$/, "") === host;
    const exact = members.find(({ endpoint }) => formatEndpoint(endpoint) === peer);
    const there = members.filter(({ endpoint }) => formatEndpoint(endpoint).replace(/:\d+$/, "") === host);
    return exact?.name ?? (there.length === 1 && !isHere ? there[0]!.name : undefined);
  }
}
