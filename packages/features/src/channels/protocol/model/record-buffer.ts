/**
 * The records of a log by their index, with holes for the records that are missing. The objects of a record take about 300 bytes,
 * so a long log packs its short records into pages.
 */
import type { ChannelRecord } from "../peers/messages.ts";

export interface Stored extends ChannelRecord {
  /** When it was published, or later: ms. */
  readonly at: number;
  /** Payload bytes of the log before this record. Set when all earlier records have arrived. */
  offset: number;
}

/** A record without its payload. A check needs no more, and so creates no view of a page. */
export type Head = Readonly<Omit<Stored, "bytes">>;

const offsetAfter = ({ offset, bytes }: Stored): number => offset + bytes.length;

/** A page has at least this many records, and fewer than twice as many. */
const pageRecords = 32;
/** Records with a higher mean length would gain little from the copy: bytes. */
const maxMeanBytes = 512;

/** Consecutive records in one block. A page is never changed or reused, because readers and sockets may hold views of it. */
class Page {
  readonly #first: number;
  readonly #bytes: Uint8Array;
  /** For each record: twice its `offset` plus `isEnd`, its `at`, and its `seq`. Then twice the offset after the last record. */
  readonly #numbers: number[];

  /** @param first index of the first record */
  constructor(first: number, records: readonly Stored[]) {
    const start = records[0]!.offset;
    const end = offsetAfter(records.at(-1)!);
    this.#first = first;
    this.#bytes = new Uint8Array(end - start);
    this.#numbers = new Array<number>(3 * records.length + 1);
    let i = 0;
    for (const { seq, isEnd, bytes, at, offset } of records) {
      this.#bytes.set(bytes, offset - start);
      this.#numbers[i++] = 2 * offset + Number(isEnd);
      this.#numbers[i++] = at;
      this.#numbers[i++] = seq;
    }
    this.#numbers[i] = 2 * end;
  }

  #offsetOf(index: number): number {
    return Math.floor(this.#numbers[3 * (index - this.#first)]! / 2);
  }

  lengthOf(index: number): number {
    return this.#offsetOf(index + 1) - this.#offsetOf(index);
  }

  head(index: number): Head {
    const i = 3 * (index - this.#first);
    const offset = this.#offsetOf(index);
    // The array holds doubles. Without `trunc`, V8 would box `seq` in all records and messages, and compile their code again.
    const seq = Math.trunc(this.#numbers[i + 2]!);
    return { offset, isEnd: this.#numbers[i]! > 2 * offset, at: this.#numbers[i + 1]!, seq };
  }

  /** The record, with a view of the page as its payload. */
  record(index: number): Stored {
    const { seq, isEnd, at, offset } = this.head(index);
    const start = offset - this.#offsetOf(this.#first);
    // With the fields in the order of `SenderLog.add`, V8 would store `seq` and `offset` as boxed doubles in all records.
    return { bytes: this.#bytes.subarray(start, start + this.lengthOf(index)), seq, isEnd, at, offset };
  }

  /** The record, with a payload that does not keep the page alive. */
  copy(index: number): Stored {
    const record = this.record(index);
    return { ...record, bytes: record.bytes.slice() };
  }
}

export class RecordBuffer {
  /** From the index `#base` on. A page stands in the slot of each of its records. */
  #slots: (Stored | Page | undefined)[] = [];
  #base: number;
  #first: number;
  /** `pack` continues at this index. */
  #packFrom: number;
  #size = 0;
  #bytes = 0;

  constructor(first: number) {
    this.#base = this.#first = this.#packFrom = first;
  }

  /** The records before this index are dropped. */
  get first(): number {
    return this.#first;
  }

  /** Number of records held. */
  get size(): number {
    return this.#size;
  }

  /** Payload bytes held. */
  get bytes(): number {
    return this.#bytes;
  }

  get(index: number): Stored | undefined {
    const slot = index >= this.#first ? this.#slots[index - this.#base] : undefined;
    return slot instanceof Page ? slot.record(index) : slot;
  }

  head(index: number): Head | undefined {
    const slot = index >= this.#first ? this.#slots[index - this.#base] : undefined;
    return slot instanceof Page ? slot.head(index) : slot;
  }

  /** Fills a hole, or appends a record. */
  set(index: number, record: Stored): void {
    const at = index - this.#base;
    while (this.#slots.length < at) this.#slots.push(undefined);
    // An array that grows by itself reserves 16 further slots, which a quiet channel never uses.
    if (at === this.#slots.length && at < 2) this.#slots = this.#slots.concat(record);
    else this.#slots[at] = record;
    this.#size++;
    this.#bytes += record.bytes.length;
  }

  /** Drops the records up to this index, which is at least `first`. */
  dropTo(last: number): void {
    const end = Math.min(last + 1, this.#base + this.#slots.length);
    for (let index = this.#first; index < end; index++) {
      const slot = this.#slots[index - this.#base];
      if (!slot) continue;
      this.#size--;
      this.#bytes -= slot instanceof Page ? slot.lengthOf(index) : slot.bytes.length;
      this.#slots[index - this.#base] = undefined;
    }
    this.#first = last + 1;
    this.#packFrom = Math.max(this.#packFrom, this.#first);
    if (2 * (this.#first - this.#base) < this.#slots.length) return;
    this.#slots = this.#slots.slice(this.#first - this.#base);
    this.#base = this.#first;
  }

  /**
   * Packs the records up to this index, which must have their offsets. A short log holds no page, because the dropped records
   * of a page could take more memory than the page saves.
   */
  pack(last: number): void {
    if (this.#size < pageRecords && this.#slots[this.#first - this.#base] instanceof Page)
      this.#slots = this.#slots.map((slot, i) => (slot instanceof Page ? slot.copy(this.#base + i) : slot));
    if (this.#size < 2 * pageRecords || last + 1 - this.#packFrom < pageRecords) return;
    // All of these records are packed, or none. They may share a frame, which a single remaining record would keep alive.
    const records = this.#slots.slice(this.#packFrom - this.#base, last + 1 - this.#base) as Stored[];
    const isShort = offsetAfter(records.at(-1)!) - records[0]!.offset <= records.length * maxMeanBytes;
    if (isShort) this.#writePages(this.#packFrom, records);
    this.#packFrom = last + 1;
  }

  #writePages(first: number, records: readonly Stored[]): void {
    const at = first - this.#base;
    for (let from = 0; from < records.length; ) {
      const to = records.length - from < 2 * pageRecords ? records.length : from + pageRecords;
      this.#slots.fill(new Page(first + from, records.slice(from, to)), at + from, at + to);
      from = to;
    }
  }
}
