/** A model of the network between three members, in which chosen messages arrive late. All other messages take no time. */

/**
 * - `overtaken`: the message arrives when no other message is under way.
 * - `held`: the message arrives right after the next step of the scenario, or after its own limit.
 */
export type Delay = "overtaken" | "held";
/** The late messages of one run, by their numbers. */
export type Order = ReadonlyMap<number, Delay>;

export interface Message {
  readonly kind: "claim" | "question" | "answer" | "offer" | "save";
  readonly from: string;
  readonly to: string;
  deliver(): void;
}

/** Gossip repeats a claim, so the protocol may assume that it arrives within a second among members that reach each other: ms. */
const CLAIM_MS = 900;

export class Network {
  now = 0;
  /** The members that a partition separates from all others. */
  readonly isolated = new Set<string>();
  readonly paused = new Set<string>();
  /** For each message so far: its place among the messages of its kind since the last step. */
  readonly places: number[] = [];
  /** The kinds of the messages that the order has held so far. */
  readonly heldKinds = new Set<Message["kind"]>();
  readonly #order: Order;
  readonly #queue: Message[] = [];
  readonly #overtaken: Message[] = [];
  /** Held messages, and messages that wait for the end of a pause or partition. */
  #waiting: { readonly message: Message; readonly until: number }[] = [];
  readonly #delayed = new Set<Message>();
  readonly #counts = new Map<Message["kind"], number>();

  constructor(order: Order) {
    this.#order = order;
  }

  get nextDeadline(): number {
    return Math.min(...this.#waiting.map(({ until }) => until));
  }

  connects(from: string, to: string): boolean {
    return from === to || !(this.isolated.has(from) || this.isolated.has(to));
  }

  /** A partition drops requests. Claims arrive after it, as by a push/pull. */
  send(message: Message): void {
    if (message.kind === "claim" || this.connects(message.from, message.to)) this.#queue.push(message);
  }

  onStep(): void {
    this.#counts.clear();
    this.#queue.unshift(...this.#waiting.splice(0).map(({ message }) => message));
  }

  advanceTo(time: number): void {
    this.now = time;
    for (const { message, until } of this.#waiting) if (until <= time) this.#queue.push(message);
    this.#waiting = this.#waiting.filter(({ until }) => until > time);
  }

  /** The next message that arrives now. */
  next(): Message | undefined {
    for (;;) {
      const message = this.#queue.shift() ?? this.#overtaken.shift();
      if (!message) return undefined;
      const isBlocked = this.paused.has(message.to) || !this.connects(message.from, message.to);
      const delay = isBlocked ? "held" : this.#delayOf(message);
      if (!delay) return message;
      const limitMs = message.kind === "claim" && !isBlocked ? CLAIM_MS : Number.POSITIVE_INFINITY;
      if (delay === "held") this.#waiting.push({ message, until: this.now + limitMs });
      else this.#overtaken.push(message);
    }
  }

  #delayOf(message: Message): Delay | undefined {
    if (this.#delayed.has(message)) return undefined;
    const place = this.#counts.get(message.kind) ?? 0;
    this.#counts.set(message.kind, place + 1);
    const delay = this.#order.get(this.places.push(place) - 1);
    if (delay) this.#delayed.add(message);
    if (delay === "held") this.heldKinds.add(message.kind);
    return delay;
  }
}
