/**
 * Sends a bridge's notices about all zones to the members of its own zone.
 *
 *     the content given to `update`   the notice goes to all members
 *     differs in losses or failures   `urgentMs` after the latest notice
 *     differs otherwise               `calmMs` after the latest notice
 *     is unchanged                    again, with exponential backoff
 *
 * Before that time, only newcomers get the notice. After `standBy`, no notice is due, and any content counts as changed.
 * The first notices are tentative, until `tentativeNotices` have been sent, or `endTentative` is called.
 */
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { decodeNotice, encodeNotice, type Notice, shifted } from "./messages.ts";
import { newcomerMs } from "./notice-copies.ts";
import { type LevelsHost, runIn } from "./types.ts";

/** Shortest time between two summaries, and between two notices after failures: ms. */
export const urgentMs = 500;
/** Shortest time between two notices after other changes: ms. */
const calmMs = 5000;
/** A notice is repeated for members that have lost it: first after this time, then each time after twice as long: ms. */
const firstRepeatMs = 2000;
export const lastRepeatMs = 64_000;
/** Number of tentative notices after which a bridge assumes that no member knows further zones. */
const tentativeNotices = 3;

export interface NoticeOptions {
  readonly host: LevelsHost;
  /** Called with the number of aggregates for which a notice has no space. */
  readonly onUnsentAggregates: (count: number) => void;
  /** Takes the notices that this bridge sends. */
  readonly onNotice: (notice: Notice, now: number) => void;
}

type Content = Omit<Notice, "eventTime">;

/** The latest notice to all members. */
interface Sent {
  /** The content, as JSON. Undefined: any content counts as changed. */
  readonly text: string | undefined;
  /** The urgent part of the content, as JSON. */
  readonly urgent: string;
  readonly at: number;
  /** Time until the repetition: ms. */
  readonly repeatMs: number;
}

export class NoticeSender {
  readonly #options: NoticeOptions;
  #sent: Sent = { text: undefined, urgent: "", at: Number.NEGATIVE_INFINITY, repeatMs: firstRepeatMs };
  /** When the notice is due again: because it has changed, or as a repetition. */
  #dueAt = Number.POSITIVE_INFINITY;
  readonly #newcomers = new Set<string>();
  #newcomersAt = Number.POSITIVE_INFINITY;
  #tentativeLeft = tentativeNotices;

  constructor(options: NoticeOptions) {
    this.#options = options;
  }

  /** Whether members may know zones that this bridge does not. */
  get isTentative(): boolean {
    return this.#tentativeLeft > 0;
  }

  /** When `update` or `standBy` is to be called. */
  nextDeadline(): number {
    return Math.min(this.#newcomersAt, this.#dueAt);
  }

  /** This bridge has got a notice that is not tentative. */
  endTentative(): void {
    this.#tentativeLeft = 0;
  }

  onNewcomer(name: string, now: number): void {
    if (this.#newcomers.size === 0) this.#newcomersAt = now + newcomerMs;
    this.#newcomers.add(name);
  }

  /** Called while this bridge has another role than `first`: see `bridge.ts`. */
  standBy(): void {
    this.#forgetNewcomers();
    if (this.#sent.text !== undefined) this.#sent = { ...this.#sent, text: undefined };
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  /** To be called by the first bridge of the zone. */
  update(content: Content, eventTime: number, now: number): void {
    const receivers = this.#options.host.lower.scope.peers.living(Capability.levels);
    const last = this.#sent;
    const urgent = JSON.stringify([content.lost, content.failures]);
    // A new Lamport time alone is no reason for a notice.
    const text = JSON.stringify(content);
    const isChanged = text !== last.text;
    // In large zones less often: each notice is a packet to every member.
    const waitMs = Math.max(urgent === last.urgent ? calmMs : urgentMs, receivers.length);
    this.#dueAt = last.at + (isChanged ? waitMs : last.repeatMs);
    if (now >= this.#dueAt) {
      const repeatMs = isChanged ? firstRepeatMs : Math.min(2 * last.repeatMs, lastRepeatMs);
      this.#sent = { text, urgent, at: now, repeatMs };
      this.#dueAt = now + repeatMs;
      const sent = this.#sendToAll(receivers, this.#encode(content, eventTime, now));
      const unsent = aggregatesIn(content) - aggregatesIn(sent);
      if (isChanged && unsent > 0) this.#options.onUnsentAggregates(unsent);
      // Also a repetition: the notice of another bridge may have replaced this one meanwhile.
      this.#options.onNotice(shifted(sent, now), now);
    } else if (this.#newcomers.size > 0) {
      const alive = new Set(receivers);
      const newcomers = [...this.#newcomers].filter((name) => alive.has(name));
      this.#send(newcomers, this.#encode(content, eventTime, now));
    }
    this.#forgetNewcomers();
  }

  #encode(content: Content, eventTime: number, now: number): Uint8Array {
    const notice = { ...content, eventTime, isTentative: this.isTentative };
    return encodeNotice(shifted(notice, -now), this.#options.host.lower.scope.maxBytes);
  }

  /** Returns the notice as the members get it: without the parts that did not fit. */
  #sendToAll(receivers: readonly string[], message: Uint8Array): Notice {
    this.#send(receivers, message);
    if (this.isTentative && receivers.length > 0) this.#tentativeLeft--;
    return decodeNotice(message)!;
  }

  #send(names: readonly string[], message: Uint8Array): void {
    const { host } = this.#options;
    if (names.length === 0) return;
    runIn(host, host.lower, (scope) => {
      for (const name of names) scope.send(name, message);
    });
  }

  #forgetNewcomers(): void {
    this.#newcomers.clear();
    this.#newcomersAt = Number.POSITIVE_INFINITY;
  }
}

function aggregatesIn({ aggregates, regional }: Content): number {
  return aggregates.length + regional.length;
}
