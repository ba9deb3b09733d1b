/**
 * Watches a few members by streams that stay open. When a process ends, its host closes them at once, and refuses new
 * connections. So a stream that ends without a notice is opened again: "refused" then means that the process has ended. A paused
 * process keeps its streams, and its host still accepts connections.
 */
import type { Endpoint, Rng, StreamFailure } from "@hearsay/core";

/** Time until a new member is watched: ms, and up to as much again at random. Joins within this time move a stream only once. */
const settleMs = 50;
/** The same for a member that has announced its stop, and may start again. */
const restartMs = 1000;
/**
 * Time until a stream is opened again after it has ended: ms. The first attempts check whether the process has ended. It may
 * still accept a connection for a moment while the kernel closes its sockets.
 */
const retryMs = [20, 100, 1000, 4000, 15_000, 60_000] as const;
/** Failures in a row that take over a second. A crashed member is usually declared dead before. */
const lastingFailures = 4;
/** Time between two dials while a report about the member is undecided: ms; and the most dials of this kind in a row. */
const repeatMs = 300;
const maxRepeats = 12;
/** A stream that has lasted this long counts as working: the next end is checked at once again. ms. */
const workingMs = 5000;
/** Time limit for connecting: ms. */
const connectMs = 3000;

interface Watch {
  readonly name: string;
  readonly endpoint: Endpoint;
  /** Number of the stream that is being opened or is open; 0 for none. */
  id: number;
  openedAt: number | undefined;
  /** A stream to this address was open since the member joined. */
  wasOpen: boolean;
  dialAt: number;
  /** Streams that ended or failed since the last one that worked. */
  failures: number;
  /** Dials that `repeat` has brought forward since then. They are not counted in `failures`. */
  repeats: number;
  /** When the latest dial was due. */
  dialledAt: number;
}

/** A member's host has refused a connection. */
export interface Refusal {
  readonly name: string;
  readonly endpoint: Endpoint;
  /** The port has accepted a stream of this node before. Otherwise a firewall may always have refused them. */
  readonly wasOpen: boolean;
  /** Streams to the member have failed for a second or more. */
  readonly isLasting: boolean;
  /** When the dial was due. A lost SYN or a late event loop delays its refusal by a second or more. */
  readonly dialledAt: number;
}

type RefusalListener = (refusal: Refusal, now: number) => void;

export interface WatchDial {
  readonly id: number;
  readonly to: Endpoint;
  readonly timeoutMs: number;
}

export class WatchStreams {
  readonly #rng: Rng;
  readonly #onRefused: RefusalListener;
  /** Key: name of the member. */
  readonly #watches = new Map<string, Watch>();
  /** Key: number of the stream. */
  readonly #byId = new Map<number, Watch>();
  #dials: WatchDial[] = [];
  #closes: number[] = [];
  #lastId = 0;
  /** Kept, because it is read after each packet. */
  #next = Number.POSITIVE_INFINITY;

  constructor(rng: Rng, onRefused: RefusalListener) {
    this.#rng = rng;
    this.#onRefused = onRefused;
  }

  isOpen(name: string): boolean {
    return this.#watches.get(name)?.openedAt !== undefined;
  }

  /** Sets the members to watch. A member with a new address gets a new stream. `isUrgent`: new streams are opened at once. */
  setTargets(targets: ReadonlyMap<string, Endpoint>, now: number, isUrgent = false): void {
    for (const watch of this.#watches.values()) {
      const endpoint = targets.get(watch.name);
      if (endpoint?.address !== watch.endpoint.address || endpoint.port !== watch.endpoint.port) this.#drop(watch);
    }
    for (const [name, endpoint] of targets) {
      if (this.#watches.has(name)) continue;
      const dialAt = isUrgent ? now : now + settleMs * (1 + this.#rng.float());
      const unopened = { id: 0, openedAt: undefined, wasOpen: false, failures: 0, repeats: 0 };
      this.#watches.set(name, { name, endpoint, dialAt, dialledAt: now, ...unopened });
    }
    this.#setNext();
  }

  /** Ends the wait and the backoff of the stream to a member. Undefined: of all streams. */
  hurry(name: string | undefined, now: number): void {
    for (const watch of this.#watches.values()) {
      if (name !== undefined && name !== watch.name) continue;
      watch.failures = 0;
      if (watch.id === 0) watch.dialAt = now;
    }
    this.#setNext();
  }

  /** Dials a member that has just refused again soon, in place of the backoff. */
  repeat(name: string, now: number): void {
    const watch = this.#watches.get(name);
    if (watch?.id !== 0 || watch.dialAt <= now + repeatMs || watch.repeats === maxRepeats) return;
    watch.repeats++;
    watch.failures--;
    watch.dialAt = now + repeatMs;
    this.#setNext();
  }

  nextDeadline(): number {
    return this.#next;
  }

  handleTimeout(now: number): void {
    if (now < this.#next) return;
    for (const watch of this.#watches.values()) {
      if (watch.dialAt > now) continue;
      watch.dialledAt = watch.dialAt;
      watch.dialAt = Number.POSITIVE_INFINITY;
      watch.id = ++this.#lastId;
      this.#byId.set(watch.id, watch);
      this.#dials.push({ id: watch.id, to: watch.endpoint, timeoutMs: connectMs });
    }
    this.#setNext();
  }

  pollDial(): WatchDial | undefined {
    return this.#dials.shift();
  }

  /** The next stream to close, or undefined. */
  pollClose(): number | undefined {
    return this.#closes.shift();
  }

  /** The stream is connected. Returns the name of the member, or undefined if the stream is no longer needed. */
  onConnected(id: number, now: number): string | undefined {
    const watch = this.#byId.get(id);
    if (!watch) return undefined;
    watch.openedAt = now;
    watch.wasOpen = true;
    return watch.name;
  }

  /** The member has sent a stop notice on the stream, which has ended. */
  onStopped(id: number, now: number): string | undefined {
    const watch = this.#byId.get(id);
    if (!watch) return undefined;
    this.#ended(watch, now);
    // A refusal is no evidence now. The process may start again, so the next stream is opened later.
    watch.wasOpen = false;
    watch.dialAt = now + restartMs * (1 + this.#rng.float());
    this.#setNext();
    return watch.name;
  }

  onEnd(id: number, reason: StreamFailure | undefined, now: number): void {
    const watch = this.#byId.get(id);
    if (!watch) return;
    this.#ended(watch, now);
    const { name, endpoint, wasOpen, failures, dialledAt } = watch;
    if (reason === "refused")
      this.#onRefused({ name, endpoint, wasOpen, dialledAt, isLasting: failures >= lastingFailures }, now);
  }

  #ended(watch: Watch, now: number): void {
    if (watch.openedAt !== undefined && now - watch.openedAt >= workingMs) watch.failures = 0;
    if (watch.failures === 0) watch.repeats = 0;
    const delayMs = retryMs[Math.min(watch.failures, retryMs.length - 1)]!;
    watch.failures++;
    watch.dialAt = now + (delayMs < restartMs ? delayMs : this.#rng.jitter(delayMs, 0.2));
    watch.openedAt = undefined;
    this.#byId.delete(watch.id);
    watch.id = 0;
    this.#setNext();
  }

  #setNext(): void {
    this.#next = Math.min(...Array.from(this.#watches.values(), ({ dialAt }) => dialAt));
  }

  #drop(watch: Watch): void {
    this.#watches.delete(watch.name);
    if (watch.id === 0) return;
    this.#byId.delete(watch.id);
    const waiting = this.#dials.length;
    this.#dials = this.#dials.filter(({ id }) => id !== watch.id);
    if (this.#dials.length === waiting) this.#closes.push(watch.id);
  }
}
