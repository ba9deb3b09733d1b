/** A log of recently written keys, with the stamp and the time of each write. */
import { Fifo } from "@hearsay/core";
import type { Mark } from "@hearsay/mesh/model/ahead";
import { compareStamps, type Stamp } from "../codec/hlc.ts";

/** Bounds the memory for one writer. The promise covers about 1,000 writes, and rewrites of a key leave further notes. */
const maxNotes = 4096;

export interface Note extends Mark, Stamp {
  readonly key: string;
}

export class KeyNotes {
  readonly #recentMs: number;
  readonly #all = new Fifo<Note>();
  /** The latest note of each key. */
  readonly #byKey = new Map<string, Note>();
  #last: Note | undefined;

  /** @param recentMs how long a note counts */
  constructor(recentMs: number) {
    this.#recentMs = recentMs;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** A write that arrives again keeps its note, so that two members do not pass it back and forth. */
  add(key: string, { ms, count }: Stamp, at: number): void {
    const note = { key, ms, count, at: Math.max(at, this.#last?.at ?? at) };
    const known = this.#byKey.get(key);
    if (known && compareStamps(known, note) === 0) return;
    this.#all.push(note);
    this.#byKey.set(key, note);
    this.#last = note;
    if (this.#all.length > maxNotes) this.#dropOldest();
  }

  latest(now: number): Note | undefined {
    return this.#ifRecent(this.#last, now);
  }

  find(key: string, now: number): Note | undefined {
    return this.#ifRecent(this.#byKey.get(key), now);
  }

  /** The recent notes that follow a note: one for each key, the latest first. */
  after(carried: Note | undefined, now: number): Note[] {
    const notes = this.#all.after((note) => note === carried || !this.#ifRecent(note, now));
    return notes.filter((note) => this.#byKey.get(note.key) === note).reverse();
  }

  sweep(now: number): void {
    while (!this.isEmpty && !this.#ifRecent(this.#all.first, now)) this.#dropOldest();
  }

  #ifRecent(note: Note | undefined, now: number): Note | undefined {
    return note && note.at >= now - this.#recentMs ? note : undefined;
  }

  #dropOldest(): void {
    const note = this.#all.shift()!;
    if (this.#byKey.get(note.key) === note) this.#byKey.delete(note.key);
  }
}
