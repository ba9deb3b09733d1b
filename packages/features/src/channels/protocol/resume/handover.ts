/** A leaving member transfers the messages that no other member has to one member that stays, its heir. */
import { recordBytes } from "../common/senders.ts";
import type { Reply } from "../peers/call-messages.ts";
import type { Calls } from "../peers/calls.ts";
import { logBytes } from "./archive.ts";
import { keepsOf, type Span } from "./pieces.ts";

/** An heir that is silent for this time is replaced, if another member is left: ms. */
const silentMs = 500;

export class Handover {
  readonly #calls: Calls;
  readonly #packetBytes: number;
  readonly #candidates: () => readonly string[];
  readonly #tried = new Set<string>();
  readonly #spans: readonly Span[];
  #heir: { readonly name: string; readonly patienceMs: number | undefined; open: number } | undefined;

  constructor(
    calls: Calls,
    packetBytes: number,
    spans: readonly Span[],
    candidates: () => readonly string[],
    now: number,
  ) {
    this.#calls = calls;
    this.#packetBytes = packetBytes;
    this.#spans = spans;
    this.#candidates = candidates;
    this.#choose(now);
  }

  /** Whether the heir has confirmed all pieces, or no member takes them. */
  get isOver(): boolean {
    return !this.#heir?.open;
  }

  /** The spans that the heir has confirmed. */
  get confirmed(): readonly Span[] {
    return this.#heir?.open === 0 ? this.#spans : [];
  }

  #choose(now: number): void {
    const [name, next] = this.#candidates().filter((candidate) => !this.#tried.has(candidate));
    this.#heir = name === undefined ? undefined : { name, patienceMs: next ? silentMs : undefined, open: 0 };
    for (const span of this.#spans) this.#send(span, now);
  }

  #send(span: Span, now: number): void {
    const heir = this.#heir;
    if (!heir) return;
    const done = (reply: Reply | undefined, at: number) => {
      heir.open--;
      if (heir !== this.#heir || reply?.isRefused === false) return;
      this.#tried.add(heir.name);
      this.#choose(at);
    };
    for (const make of keepsOf(span, true, this.#packetBytes)) {
      heir.open++;
      this.#calls.add(heir.name, { make, done, patienceMs: heir.patienceMs }, now);
    }
  }
}

/** Shortens spans to the newest messages that fit into a share, and puts the newest span first. An emptied span shows its loss. */
export function newestOf(spans: readonly Span[], share: number): Span[] {
  const messages = spans.flatMap(messagesOf).sort((a, b) => b.at - a.at || b.after - a.after);
  const starts = new Map<Span, number>();
  let space = share;
  for (const { span, after, bytes } of messages) {
    const start = starts.get(span) ?? span.upTo;
    space -= bytes + (starts.has(span) ? 0 : logBytes);
    starts.set(span, space >= 0 ? Math.min(start, after) : start);
  }
  return Array.from(starts, ([span, after]) => ({ ...span, after })).slice(0, share / logBytes);
}

function messagesOf(span: Span) {
  const messages = [];
  let after = Math.max(span.after, span.log.first - 1);
  for (let index = after + 1, bytes = 0; index <= span.upTo; index++) {
    const record = span.log.record(index)!;
    bytes += record.bytes.length + recordBytes;
    if (!record.isEnd) continue;
    messages.push({ span, after, bytes, at: record.at });
    [after, bytes] = [index, 0];
  }
  return messages;
}
