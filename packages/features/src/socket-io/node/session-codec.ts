/** The encoding of sessions that move to another server. */

import { decode, encode, MiB, malformed, type Positions } from "./messages.ts";
import type { LoggedEvent, Session } from "./sessions.ts";

/** Most bytes of one session's events and data in a move. */
export const SESSION_BYTES = 8 * MiB;
/** Bytes that an event counts in addition to its text, and for each session that logs it. */
const EVENT_COST_BYTES = 64;
const REFERENCE_BYTES = 8;
const MAX_REFERENCES = (2 * SESSION_BYTES) / REFERENCE_BYTES;

/** Times are by the holder's clock. */
interface MovedSession {
  nsp: string;
  sid: string;
  pid: string;
  since: number;
  storedAt: number;
  /** The encoded rooms and data. */
  state: Uint8Array;
  floor: string | undefined;
  /** Indexes into the table of events. An entry -n stands for the n indexes after the previous one. */
  events: number[];
  /** The positions that differ from `Release.positions`. */
  positions: Positions;
}

export interface Release {
  sessions: MovedSession[];
  /** The table of events, from the index `first` on. Earlier moves have carried the others. */
  events: [offset: string, bytes: Uint8Array][];
  first: number;
  positions: Positions;
  /** The ids of the servers that cannot return, and of the servers whose calls the holder still expects. */
  ended: string[];
  living: string[];
  /** The number of requested sessions that this move deals with. The others did not fit. */
  handled: number;
}

/** Writes sessions for one taker, and each of their events once. */
export class SessionWriter {
  /** The taker's id of the table. */
  readonly table: number;
  eventCount = 0;
  readonly #indexes = new WeakMap<LoggedEvent, number>();

  constructor(table: number) {
    this.table = table;
  }

  /** Adds a session to the release, with the newest events that fit. Returns the added bytes. */
  write(release: Release, session: Session, rooms: string[], positions: Positions): number {
    const { nsp, sid, pid, since, storedAt } = session;
    const state = Buffer.from(encode([rooms, session.data]), "latin1");
    let bytes = state.length;
    const lastOmitted = session.events.findLastIndex((event) => {
      if (event.text === undefined) return true;
      bytes += REFERENCE_BYTES + (this.#indexes.has(event) ? 0 : event.text.length + EVENT_COST_BYTES);
      return bytes > SESSION_BYTES;
    });
    const floor = session.events[lastOmitted]?.offset ?? session.floor;
    const events = toRuns(session.events.slice(lastOmitted + 1).map((event) => this.#indexOf(event, release)));
    release.sessions.push({ nsp, sid, pid, since, storedAt, state, floor, events, positions });
    return bytes + positions.length * EVENT_COST_BYTES;
  }

  #indexOf(event: LoggedEvent, release: Release): number {
    if (!this.#indexes.has(event)) {
      this.#indexes.set(event, this.eventCount++);
      release.events.push([event.offset, Buffer.from(event.text!, "latin1")]);
    }
    return this.#indexes.get(event)!;
  }
}

/** Reads the releases of one `SessionWriter`, none of which may be lost. */
export class SessionReader {
  readonly table: number;
  bytes = 0;
  readonly #events: LoggedEvent[] = [];

  constructor(table: number) {
    this.table = table;
  }

  /** @throws if the release is malformed */
  read({ sessions, events, first, positions }: Release, now: number) {
    if (first !== 0 && first !== this.#events.length) throw malformed();
    this.#events.length = first;
    for (const [offset, bytes] of events) {
      if (typeof offset !== "string") throw malformed();
      this.#events.push({ offset, text: textOf(bytes), at: now, bytes: 0 });
      this.bytes += offset.length + bytes.length + EVENT_COST_BYTES;
    }
    let references = 0;
    return sessions.map((moved) => {
      const [rooms, data] = decode(textOf(moved.state)) as [string[], unknown];
      const hasTexts = [moved.nsp, moved.sid, moved.pid].every((text) => typeof text === "string");
      if (!hasTexts || !Array.isArray(rooms) || !Number.isFinite(moved.since + moved.storedAt)) throw malformed();
      const logged: LoggedEvent[] = [];
      let index = Number.NaN;
      for (const entry of moved.events) {
        if (!Number.isInteger(entry)) throw malformed();
        if (entry >= 0) index = entry - 1;
        for (let left = Math.max(1, -entry); left > 0; left--) {
          const event = this.#events[++index];
          if (!event || ++references > MAX_REFERENCES) throw malformed();
          logged.push(event);
        }
      }
      return { ...moved, rooms, data, events: logged, positions: new Map([...positions, ...moved.positions]) };
    });
  }
}

function toRuns(indexes: readonly number[]): number[] {
  const runs: number[] = [];
  for (const [i, index] of indexes.entries()) {
    if (indexes[i - 1] !== index - 1) runs.push(index);
    else runs.push(runs.at(-1)! < 0 ? runs.pop()! - 1 : -1);
  }
  return runs;
}

function textOf(bytes: unknown): string {
  if (!Buffer.isBuffer(bytes)) throw malformed();
  return bytes.toString("latin1");
}
