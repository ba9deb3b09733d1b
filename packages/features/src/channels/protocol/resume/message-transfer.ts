/**
 * A leaving member transfers the messages that no other member has to a member that stays, its heir. The positions of all logs go first,
 * so that the messages which do not arrive count as missed. If the heir refuses or is silent, a further heir gets everything, too.
 */
import type { Transfer } from "@hearsay/mesh/model/extension";
import { type Silences, stopSilenceTimeoutMs } from "@hearsay/mesh/peers/silences";
import type { SenderLog } from "../model/sender-log.ts";
import type { Reply } from "../peers/call-messages.ts";
import type { Calls } from "../peers/calls.ts";
import { logBytes } from "./archive.ts";
import { type KeepCall, messagesOf, type Span } from "./pieces.ts";

interface MessageTransferHost {
  readonly calls: Calls;
  readonly silences: Silences;
  /** Most bytes that an heir takes. */
  readonly share: number;
  /** The members that stay, the best heir first. */
  candidates(): readonly string[];
  stays(name: string): boolean;
  /** Whether no other member stays or may return. */
  isLast(): boolean;
  keepsFor(span: Span): KeepCall[];
}

interface Heir {
  readonly name: string;
  openCalls: number;
  confirmedMessages: number;
  /** Whether the heir has refused a call, or has ended before its reply. */
  hasFailed: boolean;
}

const hasAll = ({ openCalls, hasFailed }: Heir) => openCalls === 0 && !hasFailed;

export class MessageTransfer implements Transfer {
  progressAt = Number.NEGATIVE_INFINITY;
  readonly #host: MessageTransferHost;
  #heirs: Heir[] = [];
  readonly #spans = new Map<SenderLog, Span[]>();
  /** Number of messages in the spans, and number of messages that have not fitted into the share. */
  #messages = 0;
  #omitted = 0;
  /** Bytes that further spans may take. */
  #space: number;

  constructor(host: MessageTransferHost) {
    this.#host = host;
    // The messages that are published during the leave find space beside a full share.
    this.#space = host.share * (9 / 8);
  }

  /** Adds the records of these spans that are not part of the transfer yet. */
  add(spans: readonly Span[], now: number): void {
    const fresh = spans.flatMap((span) => this.#freshPartOf(span) ?? []);
    const chosen = newestOf(fresh, Math.min(this.#host.share, this.#space));
    this.#space -= chosen.flatMap(messagesOf).reduce((sum, { bytes }) => sum + bytes, chosen.length * logBytes);
    this.#messages += countOf(chosen);
    this.#omitted += countOf(fresh) - countOf(chosen);
    for (const span of chosen) this.#spans.set(span.log, [...(this.#spans.get(span.log) ?? []), span]);
    for (const heir of this.#heirs) if (!heir.hasFailed) this.#send(heir, chosen, now);
    this.review(now);
  }

  /** A member has failed or restarted, so its confirmations and refusals are void. */
  forget(name: string): void {
    this.#heirs = this.#heirs.filter((heir) => heir.name !== name);
  }

  review(now: number): "moving" | "stuck" | "over" {
    const { silences, candidates, stays } = this.#host;
    const isSafe = this.#heirs.some((heir) => hasAll(heir) && !silences.isSilent(heir.name, now));
    if (this.#spans.size === 0 || isSafe) return "over";
    const busy = this.#heirs.filter(({ name, openCalls }) => openCalls > 0 && stays(name));
    // A further heir costs only traffic, so it is chosen before the stop gives the first one up.
    const isPrompt = (name: string) => silences.silentMs(name, now) < stopSilenceTimeoutMs / 2;
    if (busy.some(({ name, hasFailed }) => !hasFailed && isPrompt(name))) return "moving";
    const untried = candidates().filter((name) => !this.#heirs.some((heir) => heir.name === name));
    // A node that is cut off must not queue its messages for every member.
    const name = untried.find(isPrompt) ?? (busy.length === 0 ? untried[0] : undefined);
    if (name !== undefined) {
      const heir = { name, openCalls: 0, confirmedMessages: 0, hasFailed: false };
      this.#heirs.push(heir);
      this.#send(heir, [...this.#spans.values()].flat(), now);
    }
    if (name !== undefined || busy.some((heir) => !silences.isSilent(heir.name, now))) return "moving";
    return busy.length > 0 ? "stuck" : "over";
  }

  /** For each log: its last records, as far as an heir has confirmed them. */
  get confirmedTails(): Span[] {
    return Array.from(this.#isDone ? this.#spans : [], ([log, spans]) => {
      const after = spans.reduceRight(
        (from, span) => (span.upTo >= from ? Math.min(from, span.after) : from),
        log.last,
      );
      return { ...spans[0]!, after, upTo: log.last };
    });
  }

  get leftBehind(): string | undefined {
    const confirmed = Math.max(0, ...this.#heirs.map(({ confirmedMessages }) => confirmedMessages));
    const count = this.#omitted + (this.#isDone ? 0 : this.#messages - confirmed);
    if (count === 0 || this.#host.isLast()) return undefined;
    const advice = this.#omitted > 0 ? ` (raise channels.maxTotalBytes to keep ${this.#omitted} of them)` : "";
    return `${count} retained channel messages${advice}`;
  }

  get #isDone(): boolean {
    return this.#heirs.some(hasAll);
  }

  #freshPartOf(span: Span): Span | undefined {
    let { after } = span;
    for (const { omittedAfter = 0, upTo } of this.#spans.get(span.log) ?? [])
      if (omittedAfter <= after) after = Math.max(after, upTo);
    return after < span.upTo ? { ...span, after } : undefined;
  }

  #send(heir: Heir, spans: readonly Span[], now: number): void {
    const { calls, keepsFor, share } = this.#host;
    // Positions take memory, too.
    const keeps = spans.slice(0, share / logBytes).map((span) => keepsFor(span));
    const positions = keeps.map((ofSpan) => ofSpan.shift()!);
    for (const { make, messages } of [...positions, ...keeps.flat()]) {
      const done = (reply: Reply | undefined, at: number) => {
        heir.openCalls--;
        if (!reply || reply.isRefused) heir.hasFailed = true;
        else heir.confirmedMessages += messages;
        if (reply) this.progressAt = at;
      };
      heir.openCalls++;
      calls.add(heir.name, { make, done, silenceTimeoutMs: Number.POSITIVE_INFINITY }, now);
    }
  }
}

/** Shortens spans to the newest messages that fit into a share, and puts the newest span first. An empty span shows its loss. */
function newestOf(spans: readonly Span[], share: number): Span[] {
  const messages = spans.flatMap(messagesOf).sort((a, b) => b.at - a.at || b.after - a.after);
  const starts = new Map<Span, number>();
  let space = share;
  for (const { span, after, bytes } of messages) {
    const start = starts.get(span) ?? span.upTo;
    space -= bytes + (starts.has(span) ? 0 : logBytes);
    starts.set(span, space >= 0 ? Math.min(start, after) : start);
  }
  for (const span of spans) if (span.log.isEmpty && span.log.marks) starts.set(span, span.upTo);
  return Array.from(starts, ([span, after]) => ({ ...span, after, omittedAfter: span.after }));
}

function countOf(spans: readonly Span[]): number {
  return spans.reduce((sum, span) => sum + messagesOf(span).length, 0);
}
