/**
 * The contract of channels as a model: what a subscription may and must receive from one sender (docs/guides/channels.md). The swarm
 * and the fault test of real processes record histories, and this file judges them. All times are ms on one clock.
 */

/** A subscription may receive or count messages that were published up to this long before it began: ms. */
export const EARLY_MS = 3000;

/** A call of `publish`. */
export interface Publication {
  readonly name: string;
  /** The sender's process. A restart begins a new one. */
  readonly process: string;
  readonly calledAt: number;
  /** When the call settled, or its process ended. The message was published between these two times, or never. */
  readonly settledAt: number;
  readonly isResolved: boolean;
}

/** A message as the program has read it. */
export interface Delivery {
  /** The publication with exactly this value. */
  readonly of: Publication | undefined;
  readonly at: number;
  readonly seq: number;
  readonly missed: number;
  readonly restarted: boolean;
  /** The losses that were presumed so far, each after an absence that outlasts the retention. */
  readonly presumed?: number;
}

/** One subscription and one sender. A subscription that resumes from a saved position continues the earlier one. */
export interface Stream<D extends Delivery = Delivery> {
  readonly begunAt: number;
  /** Infinite if the subscription never became ready. */
  readonly readyAt: number;
  /** Whether the subscription is open at the end of the history, when all faults have been over for long enough. */
  readonly isOpen: boolean;
  /** Between zones, only the losses after a message of the same process have an exact count. */
  readonly spansZones: boolean;
  /** Whether `onMissed` has named the sender or its zone. Between zones, that can follow the message after the loss. */
  readonly isTold?: boolean;
  /** Whether it has resumed from a position that lacks the sender, and so begins at the first retained message. */
  readonly beginsAtRetained?: boolean;
  /** The number of the sender's latest messages that members retain. */
  readonly retained: number;
  /** The calls of all processes of the sender, in order. */
  readonly publications: readonly Publication[];
  readonly deliveries: readonly D[];
  /**
   * Whether the message's own process, or a reachable subscriber that has received it, runs at this delivery or else at the end.
   * @param mustReach the message's own process counts only if it is reachable, too
   */
  hasHolder(message: Publication, delivery?: D, mustReach?: boolean): boolean;
}

export interface Breach {
  readonly promise:
    | "damaged"
    | "twice"
    | "order"
    | "old"
    | "restarted"
    | "false missed"
    | "uncounted"
    | "skipped"
    | "never delivered";
  readonly at: number;
  readonly text: string;
}

/**
 * Between zones, a first count cannot tell where the subscription began among the dropped messages of one process. So the old messages
 * of a process may count, but only if later ones of the same process are lost.
 */
export function countableAmong<P extends Publication>(missing: readonly P[], lost: readonly P[]): P[] {
  return missing.filter(({ process }) => lost.some((one) => one.process === process));
}

export function* breachesOf<D extends Delivery>(stream: Stream<D>): Iterable<Breach> {
  const { publications, hasHolder } = stream;
  const isAllowed = (message: Publication) => message.settledAt >= stream.begunAt - EARLY_MS || stream.beginsAtRetained;
  const isOwed = (message: Publication) => message.isResolved && message.calledAt > stream.readyAt;
  const isRetained = (message: Publication, at: number) =>
    (publications[publications.indexOf(message) + stream.retained]?.calledAt ?? Number.POSITIVE_INFINITY) > at;
  const received = new Set<Publication>();
  let last: { readonly message: Publication; readonly seq: number } | undefined;
  let next = 0;
  let unreported = 0;

  for (const delivery of stream.deliveries) {
    const { of: message, at, seq, missed, restarted, presumed = 0 } = delivery;
    const what = `${message?.name ?? "an unknown value"} (seq ${seq}, missed ${missed}) after ${last?.message.name ?? "none"}`;
    const breach = (promise: Breach["promise"], why: string) => ({ promise, at, text: `receives ${what}: ${why}` });

    // Each value is a published one, whole. It arrives once, in order, and is not older than the subscription.
    const place = message ? publications.indexOf(message, next) : -1;
    if (!message || place < 0) {
      if (!message || !publications.includes(message)) yield breach("damaged", "the sender has not published it");
      else yield breach(received.has(message) ? "twice" : "order", "a later message has arrived");
      continue;
    }
    const ageMs = Math.round(stream.begunAt - message.settledAt);
    if (!isAllowed(message)) yield breach("old", `it was published ${ageMs} ms before the subscription began`);
    const isSameProcess = last?.message.process === message.process;
    if (last && restarted === isSameProcess) yield breach("restarted", `restarted is ${restarted}`);

    // `missed` counts each owed message that was passed over, if a member knows that it exists and follows the subscription's start.
    // Sequence numbers show both for the messages between two known ones. `missed` counts no old message.
    const passed = publications.slice(next, place);
    const lost = passed.filter(isOwed);
    const held = lost.filter((one) => hasHolder(one, delivery));
    const firstKnown = held.find((one) => hasHolder(one, delivery, true));
    const lastHeld = new Map(held.map((one) => [one.process, one.calledAt]));
    const exists = (one: Publication) =>
      one.process === message.process || one.calledAt <= (lastHeld.get(one.process) ?? Number.NEGATIVE_INFINITY);
    const known = lost.slice(last ? 0 : firstKnown ? lost.indexOf(firstKnown) : lost.length).filter(exists);
    const gap = isSameProcess ? seq - last!.seq - 1 : undefined;
    const untold = stream.isTold ? 0 : Math.min(1, known.length);
    const least = Math.max(gap ?? 0, isSameProcess || !stream.spansZones ? known.length : untold);
    const allowed = passed.filter(isAllowed);
    const countable = (stream.spansZones && !last ? countableAmong(passed, allowed) : allowed).length;
    const most = Math.min(gap ?? countable, countable) + unreported + presumed;
    if (missed < least) yield breach("uncounted", `at least ${least} are lost`);
    if (missed > most) yield breach("false missed", `at most ${most} are lost`);
    // A later message can report the losses of an earlier process, when their holder has returned.
    // The same holds for losses before the first message that no reachable member knew of.
    const isHidden = (one: Publication) => !last && !hasHolder(one, delivery, true);
    const earlier = allowed.filter((one) => one.process !== message.process || isHidden(one)).length;
    unreported = Math.max(0, Math.min(unreported + earlier, most - missed));

    // An owed message is only passed over if no holder retains it.
    const available = held.find((one) => isRetained(one, at));
    if (available) yield breach("skipped", `a running member retains ${available.name}`);

    received.add(message);
    last = { message, seq };
    next = place + 1;
  }

  // In the end, the last owed messages arrive without a later one that reveals them.
  const isDue = (one: Publication) => isOwed(one) && isRetained(one, Number.MAX_VALUE) && hasHolder(one);
  const due = stream.isOpen ? publications.slice(next).find(isDue) : undefined;
  if (due) yield { promise: "never delivered", at: due.calledAt, text: `lacks ${due.name}` };
}
