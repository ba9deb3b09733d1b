/**
 * Collects the messages after a saved position that the node's own subscription does not bring: from before its start, and from
 * this node's earlier processes. It only reads logs, here and at other members, so it delays no other subscription.
 */
import { concat, type SenderLog } from "../model/sender-log.ts";
import { recordBytes } from "../model/senders.ts";
import type { ChannelPosition, MissedMessages, ReceivedMessage } from "../model/types.ts";
import type { Cursor, Piece, Reply } from "../peers/call-messages.ts";
import { isSameProcess } from "../peers/messages.ts";
import { earlier, nextPiece } from "./pieces.ts";

export type BacklogEntry = ReceivedMessage | MissedMessages;
export type OnBacklog = (entries: BacklogEntry[]) => void;

/** Most bytes that one backlog takes. */
const maxBytes = 32 * 1024 * 1024;

export interface BacklogSource {
  readonly channel: string;
  readonly position: ChannelPosition;
  /** When the first subscription began, for senders that are not in `position`: ms. */
  readonly since: number;
  /** The logs that this node holds. */
  logs(): readonly SenderLog[];
  /** The members that may hold messages of a sender, the likeliest first. */
  holders(sender: string): readonly string[];
  /** The node's subscription brings the messages after this place. Undefined: no such place is known. */
  endOf(sender: string): Omit<Cursor, "sender" | "seq"> | undefined;
  recall(holder: string, after: Cursor, done: (reply: Reply | undefined) => void): void;
  readonly onEnd: OnBacklog;
}

/** Yields a question to a member, and continues with the reply. */
type Steps<T = void> = Generator<readonly [holder: string, after: Cursor], T, Reply | undefined>;

const noPlace = { generation: 0, index: 0, seq: 0 };

export class BacklogCollector {
  readonly #source: BacklogSource;
  readonly #entries: BacklogEntry[] = [];
  readonly #silent = new Set<string>();
  #space = maxBytes;

  constructor(source: BacklogSource) {
    this.#source = source;
  }

  /** @param heirs members that may hold messages of further senders */
  collect(senders: Iterable<string>, heirs: readonly string[]): void {
    const names = new Set(senders);
    function* list(heir: string): Steps {
      for (const name of (yield [heir, { sender: "", ...noPlace }])?.names ?? []) names.add(name);
    }
    this.#runAll(heirs.map(list), () => {
      const reads = Array.from(names, (name) => this.#read(name));
      this.#runAll(reads, () => this.#source.onEnd(this.#entries));
    });
  }

  #runAll(all: readonly Steps[], onEnd: () => void): void {
    let running = all.length;
    const advance = (steps: Steps, reply?: Reply): void => {
      const { done, value } = steps.next(reply);
      if (!done) this.#source.recall(...value, (next) => advance(steps, next));
      else if (--running === 0) onEnd();
    };
    if (running === 0) onEnd();
    for (const steps of all) advance(steps);
  }

  *#read(from: string): Steps {
    const { channel, position } = this.#source;
    const end = this.#source.endOf(from);
    let cursor: Cursor = { sender: from, ...(position.get(from) ?? noPlace) };
    let parts: Uint8Array[] = [];
    let missed = 0;
    while (this.#space > 0 && (!end || (cursor.generation - end.generation || cursor.index - end.index) < 0)) {
      const piece = yield* this.#next(cursor);
      if (!piece || (end && (piece.generation - end.generation || piece.index - end.index) > 0)) break;
      if (!continues(piece, cursor)) parts = [];
      missed += piece.missed;
      this.#space -= recordBytes;
      let { generation, index, seq } = piece;
      for (const record of piece.records) {
        index++;
        parts.push(record.bytes);
        this.#space -= record.bytes.length + recordBytes;
        if (!record.isEnd) continue;
        seq = record.seq;
        const message = { channel, from, generation, index, seq, missed, value: concat(parts) };
        this.#entries.push({ type: "channel-message", restarted: false, ordinal: 0, ...message });
        [parts, missed] = [[], 0];
      }
      cursor = { sender: from, generation, index, seq };
    }
    // The messages that have found no space are lost to this subscription.
    for (const { sender, generation, counted } of this.#space > 0 ? [] : this.#source.logs())
      if (sender === from && generation === cursor.generation && counted > cursor.seq) {
        missed += counted - cursor.seq;
        cursor = { ...cursor, seq: counted };
      }
    const { generation, seq } = cursor;
    if (missed > 0) this.#entries.push({ type: "channel-missed", channel, from, generation, seq, missed });
  }

  /** Asks one holder after the other, until a piece leaves no gap. */
  *#next(cursor: Cursor): Steps<Piece | undefined> {
    const source = this.#source;
    const asked = new Set<string>();
    let best = nextPiece(source.logs(), cursor, source.since, maxBytes);
    while (!best || !continues(best, cursor)) {
      const holder = source.holders(cursor.sender).find((name) => !asked.has(name) && !this.#silent.has(name));
      if (holder === undefined) break;
      const reply = yield [holder, cursor];
      (reply ? asked : this.#silent).add(holder);
      best = earlier(best, reply?.piece);
    }
    return best;
  }
}

function continues(piece: Piece, cursor: Cursor): boolean {
  return isSameProcess(piece.generation, cursor.generation) && piece.index === cursor.index;
}
