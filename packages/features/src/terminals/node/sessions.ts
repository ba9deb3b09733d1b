/** A member's side of its sessions with terminals: joins the exchanges of each session into a stream. */

import { randomBytes } from "node:crypto";
import { Duplex } from "node:stream";
import { type Endpoint, setNewest } from "@hearsay/core";
import { type ExchangeEvent, type Reply, SESSION_BYTES, Step } from "../protocol/extension.ts";

/** Most open sessions. Each has a read and a write under way, so together they take half of `MAX_WAITING` in `protocol/extension.ts`. */
const MAX_SESSIONS = 32;
/** Sessions that were offered in greetings, and not used yet. A replayed greeting only displaces one of these. */
const MAX_OFFERS = 1024;
/** Most bytes that the reader of a session has not taken. As much as the longest request of the RPC. */
const MAX_UNREAD_BYTES = 256 * 1024;
/** Longest wait of the step `read`: ms. It is half of the terminal's time limit, and lower values cost more connections. */
const READ_MS = 10_000;
/** Longest time between two exchanges of a session, and from its offer to the first: ms. It covers three reads. */
const IDLE_MS = 30_000;
const EMPTY = new Uint8Array(0);

export class TerminalSession extends Duplex {
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** The next count of each step. */
  readonly #counts = [0, 0, 0, 0];
  readonly #idle = setTimeout(() => this.destroy(), IDLE_MS).unref();
  /** A write ends when the terminal fetches it, so a slow terminal causes backpressure on its streams. */
  #unsent: { readonly bytes: Uint8Array; done(): void } | undefined;
  /** Set while the step `read` waits. */
  #wake: (() => void) | undefined;
  /** When the last read has ended: ms. */
  #readAt = Number.NEGATIVE_INFINITY;

  constructor({ address, port }: Endpoint) {
    super({ readableHighWaterMark: MAX_UNREAD_BYTES });
    this.remoteAddress = address;
    this.remotePort = port;
  }

  /** A running command reads again as soon as a read has ended. */
  get isIdle(): boolean {
    return !this.#wake && performance.now() - this.#readAt > READ_MS;
  }

  async answer({ step, count, bytes }: ExchangeEvent): Promise<Reply> {
    if (count !== this.#counts[step] || (step === Step.read && this.#wake)) return "terminal-session";
    this.#counts[step] = count + 1;
    this.#idle.refresh();
    if (step === Step.read) return this.#fetch();
    if (step === Step.write && this.push(bytes)) return EMPTY;
    this.destroy();
    return step === Step.close ? EMPTY : "terminal-limit";
  }

  async #fetch(): Promise<Uint8Array | undefined> {
    if (!this.#unsent) {
      const timer = setTimeout(() => this.#wake?.(), READ_MS).unref();
      await new Promise<void>((resolve) => (this.#wake = resolve));
      this.#wake = undefined;
      clearTimeout(timer);
    }
    this.#readAt = performance.now();
    if (this.destroyed) return undefined;
    const unsent = this.#unsent;
    this.#unsent = undefined;
    unsent?.done();
    return unsent?.bytes ?? EMPTY;
  }

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.#unsent = { bytes: Buffer.concat(chunks.map(({ chunk }) => chunk)), done };
    this.#wake?.();
  }

  override _final(): void {
    this.destroy();
  }

  override _destroy(_: unknown, done: () => void): void {
    clearTimeout(this.#idle);
    this.#wake?.();
    done();
  }
}

export class Sessions {
  /** The time of each offer, by its id. */
  readonly #offers = new Map<string, number>();
  /** Oldest first. */
  readonly #open = new Map<string, TerminalSession>();
  readonly #serve: (session: TerminalSession) => void;

  constructor(serve: (session: TerminalSession) => void) {
    this.#serve = serve;
  }

  offer(): string {
    const id = randomBytes(SESSION_BYTES).toString("hex");
    setNewest(this.#offers, id, performance.now(), MAX_OFFERS);
    return id;
  }

  async answer(exchange: ExchangeEvent): Promise<Reply> {
    const id = Buffer.from(exchange.session).toString("hex");
    const open = this.#open.get(id);
    if (open) return open.answer(exchange);
    const offeredAt = this.#offers.get(id) ?? Number.NEGATIVE_INFINITY;
    this.#offers.delete(id);
    // The member may have ended the session first.
    if (exchange.step === Step.close) return undefined;
    if (performance.now() - offeredAt > IDLE_MS) return "terminal-session";
    if (this.#open.size >= MAX_SESSIONS && !this.#evictIdle()) return "terminal-limit";
    const session = new TerminalSession(exchange.from).on("close", () => this.#open.delete(id));
    this.#open.set(id, session);
    this.#serve(session);
    return session.answer(exchange);
  }

  close(): void {
    for (const session of this.#open.values()) session.destroy();
  }

  #evictIdle(): boolean {
    const [id, idle] = [...this.#open].find(([, session]) => session.isIdle) ?? [];
    idle?.destroy();
    return id !== undefined && this.#open.delete(id);
  }
}
