/**
 * Replicated counters that every member can increment and decrement: a PN-counter (CRDT). For each generation of each
 * writer the table keeps the sums added and subtracted. The value of a counter is the sum over all generations. It is
 * exact once all changes have been received.
 *
 * A restarted process writes under a new generation. So it need not know its earlier counts, and late messages cannot
 * conflict with its new ones. Counts that a crashed process had neither sent nor saved are lost: see `save`.
 *
 * Every member may add to any counter under any writer's name, and an addition cannot be undone, so a forged tally
 * remains. But it cannot block a writer or make members disagree permanently. A writer that receives more of its own
 * generation than it has written continues under a new generation. Members that hold the same version of a generation
 * with different contents detect this, and both take the maximum.
 * Sources: Shapiro, Preguica, Baquero, Zawirski, "Conflict-free replicated data types", 2011; for the versions the
 * scuttlebutt protocol (van Renesse et al. 2008).
 */
import { utf8Length } from "@hearsay/wire";
import { CounterError } from "./counter-errors.ts";
import { CounterGeneration, type GenerationDelta, generationId } from "./counter-generation.ts";
import { maxWriterBytes } from "./counter-limits.ts";
import { parseInstance } from "./counter-names.ts";
import { CounterNumbers } from "./counter-numbers.ts";
import { decodeGenerations, encodeGenerations } from "./counter-snapshot.ts";
import type { Tally } from "./counter-tallies.ts";
import { GenerationBuckets } from "./generation-buckets.ts";
import { keepLatest, separateVersions } from "./tally-versions.ts";

const none: Tally = { plus: 0, minus: 0, version: 0 };
/** Maximum number of tallies in one piece of a saved file. */
const savedAtOnce = 4_096;

/**
 * A table takes a sixteenth more from other members than its limits say. Members that fill the last places at the same time would
 * otherwise refuse each other's additions for ever.
 */
const withReserve = (limit: number) => limit + Math.floor(limit / 16);

export interface CounterLimits {
  /** Maximum number of counters, 1 ... 65,535. Default 16,384. */
  readonly maxCounters: number;
  /** Maximum number of generations, compacted ones included. Default 1,048,576. */
  readonly maxGenerations: number;
}

export interface CounterOptions extends Partial<CounterLimits> {
  /** Name of this node, 1 ... 255 bytes. */
  readonly writer: string;
  /**
   * Generation of this process: an integer, 0 ... 2^53 - 1, that this node has never used before. Wall-clock ms times
   * 4,096 plus 12 random bits are suitable: then no generation repeats, even if the clock is set back.
   */
  readonly counterGeneration: number;
}

/**
 * Result of merging a delta. "news": it contained changes. "known": it contained none. "own": it contains more of this
 * process's own generation than the process has written, so another process uses the same generation, or the delta is
 * forged; it was merged, and this process continues under a new generation. Refused without effect: "gap": the delta
 * starts above the version held; "full": no space for the generation or the counter.
 */
export type MergeOutcome = "news" | "known" | "gap" | "full" | "own";

/** Tallies that a generation has lost to a drop. `content`: their part of its content hash; 0 for tallies that a merge has refused. */
export interface Removal {
  readonly id: string;
  readonly content: number;
}

/** Decides whether to repair a conflict: one version of a generation with different contents on two members. */
export interface ConflictJudge {
  /** @param names the void instances whose tallies were removed */
  onRemoved(removals: readonly Removal[], names: readonly string[]): void;
  /** A merge has restored a count that this table lacked in spite of its version. */
  onRepaired(): void;
  skipsRepair(id: string, theirContent: number): boolean;
}

export class CounterTable {
  readonly limits: CounterLimits;
  /** Name of this node. */
  readonly writer: string;
  #own: CounterGeneration;
  #ownNumber: number;
  #ownIds: string[] = [];
  readonly #generations = new GenerationBuckets();
  /** Whether an instance is refused from other members, because `drop` has removed it or would remove it. */
  isVoid: (name: string) => boolean = () => false;
  /** Whether an earlier copy of the table could bring back this void instance. */
  mayReturn: (name: string) => boolean = () => true;
  /** Undefined: each conflict is repaired at once. */
  judge: ConflictJudge | undefined;
  /** Called when the table is full. Returns whether it has dropped instances. */
  makeRoom: () => boolean = () => false;
  #dropCount = 0;
  #tallyCount = 0;
  /** How often counts were removed that an earlier copy of the table could bring back. */
  erasures = 0;
  readonly #numbers: CounterNumbers;
  /** Values by number of the counter. */
  readonly #totals: bigint[] = [];
  /** `changes` when each counter was created. A generation that has not changed since has no tally of it. */
  readonly #createdAt: number[] = [];

  /** Throws CounterError "counter-writer". */
  constructor({ writer, counterGeneration, maxCounters = 16_384, maxGenerations = 2 ** 20 }: CounterOptions) {
    const bytes = utf8Length(writer);
    if (bytes < 1 || bytes > maxWriterBytes)
      throw new CounterError(
        "counter-writer",
        `the writer name must be 1 to ${maxWriterBytes} bytes long, received ${bytes} bytes`,
      );
    if (!Number.isSafeInteger(counterGeneration) || counterGeneration < 0)
      throw new CounterError(
        "counter-writer",
        `the writer's generation must be an integer from 0 to 2^53 - 1, received ${counterGeneration}`,
      );
    this.limits = { maxCounters: Math.min(maxCounters, 0xffff), maxGenerations };
    this.#numbers = new CounterNumbers(withReserve(this.limits.maxCounters));
    this.writer = writer;
    this.#ownNumber = counterGeneration;
    this.#own = this.#admit(generationId(writer, counterGeneration), writer);
    this.#own.number = counterGeneration;
    this.#ownIds.push(this.#own.id);
  }

  /**
   * Id of the generation under which this process writes. It changes when another process has written under it: see
   * `MergeOutcome`.
   */
  get ownId(): string {
    return this.#own.id;
  }

  /** Ids of the generations in the table under which this process has written, the current one last. */
  get ownIds(): readonly string[] {
    return this.#ownIds;
  }

  /**
   * Adds an integer; a negative one subtracts. Throws CounterError "counter-name", "counter-amount", "counter-overflow"
   * or "counters-full".
   */
  add(counter: string, amount: number): void {
    if (!Number.isSafeInteger(amount))
      throw new CounterError(
        "counter-amount",
        `cannot add ${amount} to "${counter}": the amount must be a safe integer`,
      );
    const hasRoom = () => this.has(counter) || this.size < this.limits.maxCounters;
    if (!hasRoom() && !(this.makeRoom() && hasRoom()))
      throw new CounterError(
        "counters-full",
        `cannot create counter "${parseInstance(counter).counter}": the limit of ${this.limits.maxCounters} counters has been reached`,
      );
    const number = this.#numberOf(counter);
    if (amount === 0) return;
    const tally = this.#own.tallies.get(number) ?? none;
    const side = amount < 0 ? "minus" : "plus";
    const sum = tally[side] + Math.abs(amount);
    if (!Number.isSafeInteger(sum))
      throw new CounterError(
        "counter-overflow",
        `cannot add ${amount} to "${parseInstance(counter).counter}": this process's total would exceed 2^53 - 1`,
      );
    const before = this.#own.checksum();
    this.#own.version++;
    this.#put(this.#own, number, { ...tally, [side]: sum, version: this.#own.version });
    this.#generations.onChange(this.#own, before);
    this.#totals[number]! += BigInt(amount);
  }

  /** Value as far as known here, exact at any size. 0 for an unknown counter. */
  value(counter: string): bigint {
    return this.#totals[this.#numbers.find(counter) ?? -1] ?? 0n;
  }

  /** Names of all instances in the table, in the order of their numbers. */
  names(): readonly string[] {
    return this.#numbers.names();
  }

  /** Names of the instances of one counter. */
  instancesOf(counter: string): readonly string[] {
    return this.#numbers.instancesOf(counter);
  }

  /** Number of instances in the table. */
  get size(): number {
    return this.#numbers.size;
  }

  /** Number of instances that expire after this time: wall-clock ms. */
  countUnexpired(wallMs: number): number {
    return this.#numbers.countUnexpired(wallMs);
  }

  /** See `CounterNumbers.countDuplicates`. */
  countDuplicates(wallMs: number): number {
    return this.#numbers.countDuplicates(wallMs);
  }

  /** Number of tallies in all generations. */
  get tallyCount(): number {
    return this.#tallyCount;
  }

  /** The part of a generation's content hash that the instances which pass the test contribute. */
  contentOfSome(id: string, test: (name: string) => boolean): number {
    const isChosen = (number: number) => test(this.#numbers.nameOf(number));
    return this.#generations.get(id)?.contentOfSome(isChosen, this.#numbers.hashes) ?? 0;
  }

  /** Whether this process has added to an instance. */
  hasOwnTally(name: string): boolean {
    const number = this.#numbers.find(name) ?? -1;
    return this.#ownIds.some((id) => this.#generations.get(id)?.tallies.get(number) !== undefined);
  }

  has(counter: string): boolean {
    return this.#numbers.find(counter) !== undefined;
  }

  /** Whether the table has no counters. */
  get isEmpty(): boolean {
    return this.#numbers.size === 0;
  }

  /** Contribution of a writer to a counter, without compacted generations. */
  contribution(writer: string, counter: string): bigint {
    const number = this.#numbers.find(counter) ?? -1;
    let sum = 0n;
    for (const counterGeneration of this.#generations.of(writer)) {
      const tally = counterGeneration.tallies.get(number);
      if (tally) sum += BigInt(tally.plus) - BigInt(tally.minus);
    }
    return sum;
  }

  /** How often `drop` has removed counters. */
  get dropCount(): number {
    return this.#dropCount;
  }

  /** A generation, read-only but for its proofs. */
  generation(id: string): CounterGeneration | undefined {
    return this.#generations.get(id);
  }

  /** Grows with each change of a generation's version or tallies. */
  get changes(): number {
    return this.#generations.changes;
  }

  /** The generations that have changed since `changes` had this value, the latest first. */
  changedSince(changes: number): readonly CounterGeneration[] {
    return this.#generations.changedSince(changes);
  }

  get generations(): number {
    return this.#generations.size;
  }

  get compactedGenerations(): number {
    let count = 0;
    for (const counterGeneration of this.#generations.all()) if (counterGeneration.compacted) count++;
    return count;
  }

  /**
   * Compacts the generations of a writer that is not expected to return: they lose its name and take less memory. Their counts
   * remain, and stay correct even if the writer returns. The generation of this process is never compacted. Returns the number
   * of generations compacted.
   */
  compact(writer: string): number {
    const ended = this.#generations.of(writer).filter((one) => one !== this.#own);
    for (const one of ended) this.#generations.compact(one);
    return ended.length;
  }

  /**
   * Removes void instances, and generations that have no tallies left. All members have to do this at about the same
   * time, since their checksums differ in the meantime. Returns the number of instances removed.
   */
  drop(): number {
    const gone = this.names().filter((name) => this.isVoid(name));
    if (gone.length === 0) return 0;
    this.#dropCount++;
    const numbers = new Set(gone.map((name) => this.#numbers.find(name)!));
    if (gone.some(this.mayReturn)) this.erasures++;
    const createdAt = [...numbers].reduce((first, number) => Math.min(first, this.#createdAt[number]!), this.changes);
    const holders = this.changedSince(createdAt);
    const removals = holders.flatMap((one) => this.#dropFrom(one, numbers) ?? []);
    this.judge?.onRemoved(removals, gone);
    this.#generations.delete(holders.filter(({ tallies }) => tallies.size === 0));
    for (const number of numbers) this.#numbers.remove(number);
    return gone.length;
  }

  /**
   * Checksum of each bucket over ids, versions and contents. Equal checksums mean equal tables, except with a
   * probability of 2^-32 each.
   */
  checksums(): Uint32Array {
    return this.#generations.checksums();
  }

  /** The sum of `checksums`. */
  summary(): number {
    return this.checksums().reduce((all, one) => (all + one) >>> 0, 0);
  }

  /** Sorted ids of a bucket. Borrowed until the next change. */
  idsOf(bucket: number): readonly string[] {
    return this.#generations.idsOf(bucket);
  }

  /** Version held of a generation. 0: unknown. */
  versionOf(id: string): number {
    return this.#generations.get(id)?.version ?? 0;
  }

  /** Hash of a generation's tallies, to compare copies of the same version. */
  contentOf(id: string): number {
    return this.#generations.get(id)?.content ?? 0;
  }

  /**
   * Changes of a generation above version `from`, oldest first. Undefined if there are none. `to` is the version that
   * the result reaches.
   * @param most maximum number of tallies
   */
  deltaOf(id: string, from: number, most = Number.POSITIVE_INFINITY): GenerationDelta | undefined {
    const counterGeneration = this.#generations.get(id);
    if (!counterGeneration || counterGeneration.version <= from) return undefined;
    const found = counterGeneration.tallies.since(from, most);
    const tallies = found.map((tally) => ({ ...tally, counter: this.#numbers.nameOf(tally.counter) }));
    const to = found.length < most ? counterGeneration.version : found.at(-1)!.version;
    return { id, writer: counterGeneration.writer, from, to, tallies };
  }

  /** Merges a delta from another member. Merging is idempotent and independent of the order. */
  merge(received: GenerationDelta): MergeOutcome {
    const unknown = received.tallies.map(({ counter }) => counter).filter((name) => !this.has(name));
    const refused = new Set(unknown.filter((name) => this.isVoid(name)));
    const tallies = received.tallies.filter(({ counter }) => !refused.has(counter));
    const delta = { ...received, tallies };
    const known = this.#generations.get(delta.id);
    if (delta.from > (known?.version ?? 0)) return "gap";
    if (!known && this.#generations.size >= withReserve(this.limits.maxGenerations)) return "full";
    // Merge all tallies or none: if one were omitted while the version rose, it would never be sent again.
    const fresh = new Set(unknown.filter((name) => !refused.has(name)));
    if (this.size + fresh.size > this.limits.maxCounters && this.makeRoom()) return this.merge(received);
    if (this.size + fresh.size > withReserve(this.limits.maxCounters)) return "full";
    if (!known && tallies.length === 0) return "known";
    const own = this.#own;
    const ownContent = own.content;
    const counterGeneration = known ?? this.#admit(delta.id, delta.writer);
    if (refused.size > 0) this.judge?.onRemoved([{ id: delta.id, content: 0 }], [...refused]);
    if (!this.#mergeTallies(counterGeneration, delta)) return "known";
    if (!known) counterGeneration.tallies.trim();
    if (counterGeneration !== own) return "news";
    this.#startGeneration(ownContent);
    return "own";
  }

  /** Whether merging a delta would change anything. */
  raises({ id, to, tallies }: GenerationDelta): boolean {
    const known = this.#generations.get(id);
    if (known === undefined || to > known.version) return true;
    return tallies.some((tally) => this.isRaisedBy(id, tally));
  }

  /** Whether merging a tally would change the counts of a generation. */
  isRaisedBy(id: string, { counter, plus, minus }: GenerationDelta["tallies"][number]): boolean {
    const number = this.#numbers.find(counter);
    if (number === undefined) return !this.isVoid(counter);
    const tally = this.#generations.get(id)?.tallies.get(number) ?? none;
    return plus > tally.plus || minus > tally.minus;
  }

  /** Replaces the contents and the writer of a generation. Its proofs remain. */
  replace(delta: GenerationDelta): void {
    const former = this.#generations.get(delta.id);
    const proofs = former?.proofs;
    if (former !== undefined) {
      for (const { counter, plus, minus } of former.tallies.all())
        this.#totals[counter]! += BigInt(minus) - BigInt(plus);
      this.#tallyCount -= former.tallies.size;
      this.#generations.delete([former]);
      this.erasures++;
    }
    this.merge(delta);
    const present = this.#generations.get(delta.id);
    if (present === undefined || former === undefined) return;
    present.proofs = proofs;
    present.replacements = former.replacements + 1;
  }

  /**
   * All generations as deltas, to be merged one by one.
   * @param most maximum number of tallies in each
   */
  *deltas(most = Number.POSITIVE_INFINITY): Generator<GenerationDelta> {
    for (const { id } of this.#generations.all()) yield* this.#pieces(id, most);
  }

  /**
   * Encodes the table for a file.
   * @param scope "own": only generations written under this node's name, by this process and earlier ones, unless they
   * are compacted. A process must save these before it acknowledges an addition that has to survive a crash. The others
   * can be fetched from peers again.
   */
  save(scope: "all" | "own" = "all"): Uint8Array {
    const generations = [...this.#generations.all()].filter(({ writer }) => scope === "all" || writer === this.writer);
    return encodeGenerations(generations.flatMap(({ id }) => [...this.#pieces(id, savedAtOnce)]));
  }

  /**
   * Merges a saved table. This process must use a new generation, since the saved ones belong to earlier processes.
   * Returns the number of pieces refused because the table is full. Throws CounterError "counter-snapshot", without
   * effect, if the bytes are not a result of `save`.
   */
  restore(bytes: Uint8Array): { readonly refused: number } {
    let refused = 0;
    for (const delta of decodeGenerations(bytes)) {
      const outcome = this.merge(delta);
      if (outcome === "full" || outcome === "gap") refused++;
    }
    return { refused };
  }

  *#pieces(id: string, most: number): Generator<GenerationDelta> {
    for (let from = 0; ; ) {
      const delta = this.deltaOf(id, from, most);
      if (!delta) return;
      yield delta;
      from = delta.to;
    }
  }

  /** Merges tallies by taking the maximum. Returns whether anything changed. The caller has checked the limits. */
  #mergeTallies(counterGeneration: CounterGeneration, { to, tallies }: GenerationDelta): boolean {
    const before = counterGeneration.checksum();
    let grew = to > counterGeneration.version;
    let latest = counterGeneration.version;
    let mayShareVersion = false;
    for (const received of tallies) {
      const number = this.#numberOf(received.counter);
      const { plus, minus, version } = counterGeneration.tallies.get(number) ?? none;
      const isVersionNew = received.version > latest;
      // Known counts with a version that this node has passed are no news: a peer's `keepLatest` has raised that version.
      if (received.plus <= plus && received.minus <= minus && !isVersionNew) continue;
      if (isVersionNew) latest = received.version;
      else mayShareVersion = true;
      if (received.version <= counterGeneration.version && !this.isVoid(received.counter)) this.judge?.onRepaired();
      const most = {
        plus: Math.max(plus, received.plus),
        minus: Math.max(minus, received.minus),
        version: Math.max(version, received.version),
      };
      this.#put(counterGeneration, number, most);
      this.#totals[number]! += BigInt(most.plus - plus - (most.minus - minus));
      grew = true;
    }
    counterGeneration.version = Math.max(counterGeneration.version, to);
    // If the latest tally belongs to a void counter, it is missing here. Finding the latest remaining one takes a pass
    // over all tallies.
    if (latest !== counterGeneration.version) keepLatest(counterGeneration);
    if (mayShareVersion) separateVersions(counterGeneration);
    if (grew) this.#generations.onChange(counterGeneration, before);
    return grew;
  }

  #put(counterGeneration: CounterGeneration, number: number, tally: Tally): void {
    const { size } = counterGeneration.tallies;
    counterGeneration.put(number, this.#numbers.hashes[number]!, tally);
    this.#tallyCount += counterGeneration.tallies.size - size;
  }

  #dropFrom(counterGeneration: CounterGeneration, gone: ReadonlySet<number>): Removal | undefined {
    const before = counterGeneration.checksum();
    const { id, content } = counterGeneration;
    const { size } = counterGeneration.tallies;
    counterGeneration.remove(gone, this.#numbers.hashes);
    if (counterGeneration.tallies.size === size) return undefined;
    this.#tallyCount -= size - counterGeneration.tallies.size;
    keepLatest(counterGeneration);
    this.#generations.onChange(counterGeneration, before);
    if (counterGeneration.tallies.size === 0) {
      if (counterGeneration === this.#own) this.#startGeneration(counterGeneration.version);
      this.#ownIds = this.#ownIds.filter((one) => one !== id);
    }
    return { id, content: (content - counterGeneration.content) >>> 0 };
  }

  /**
   * Starts a new generation for this process. Its number is not simply the next one: two processes that used the same
   * generation must not choose the same again. The step depends on the contents, which differed, or the conflict would
   * not have been detected.
   */
  #startGeneration(content: number): void {
    const step = 1 + (content % 1_000_003);
    let id: string;
    // A generation that exists already may be forged, with a version that leaves no room for changes.
    do {
      this.#ownNumber = (this.#ownNumber + step) % Number.MAX_SAFE_INTEGER;
      id = generationId(this.writer, this.#ownNumber);
    } while (this.#generations.get(id));
    this.#own = this.#admit(id, this.writer);
    this.#own.number = this.#ownNumber;
    this.#ownIds.push(id);
  }

  #admit(id: string, writer: string): CounterGeneration {
    const counterGeneration = new CounterGeneration(id, writer);
    this.#generations.add(counterGeneration);
    return counterGeneration;
  }

  /** Number of a counter, which is added if it is new. The caller has checked the limit. Throws on an invalid name. */
  #numberOf(counter: string): number {
    const known = this.#numbers.find(counter);
    if (known !== undefined) return known;
    const number = this.#numbers.findOrAdd(counter)!;
    this.#totals[number] = 0n;
    this.#createdAt[number] = this.changes;
    return number;
  }
}
