/**
 * The table of replicated counters: a PN-counter (CRDT). For each generation of each writer it keeps the sums added and subtracted.
 * A deletion adds marks, which are tallies, too. `CounterRemainders` has the values that follow from both.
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
import { CounterError, type CounterErrorCode } from "./counter-errors.ts";
import { CounterGeneration, type GenerationDelta, generationId } from "./counter-generation.ts";
import { maxCounterNameBytes, maxWriterBytes } from "./counter-limits.ts";
import { instanceIdOf, markName, parseInstance, parseMark } from "./counter-names.ts";
import { CounterNumbers } from "./counter-numbers.ts";
import { CounterRemainders, type Instance, type InstanceKey } from "./counter-remainders.ts";
import { type Counts, noCounts, type Tally } from "./counter-tallies.ts";
import { GenerationBuckets } from "./generation-buckets.ts";
import { keepLatest, separateVersions } from "./tally-versions.ts";
import { UnloggedCounts } from "./unlogged-counts.ts";

const none: Tally = { ...noCounts, version: 0 };
const tooManyNames = "too many counters were created or deleted recently; try again in a few minutes";

/**
 * A table takes a sixteenth more from other members than its limits say. Members that fill the last places at the same time would
 * otherwise refuse each other's additions for ever.
 */
const withReserve = (limit: number) => limit + Math.floor(limit / 16);

export interface CounterLimits {
  /** Maximum number of existing counters. It limits no merge, because counts can arrive before their marks. Default 16,384. */
  readonly maxCounters: number;
  /** Maximum number of names of instances and marks. Default 1,048,576. */
  readonly maxNames: number;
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
  /** Whether a merge refuses the tallies of an instance, because the pool has dropped it. Default: none is void. */
  readonly isVoid?: (instance: InstanceKey) => boolean;
}

export interface Mark extends Counts {
  readonly name: string;
}

/**
 * Result of merging a delta. "news": it contained changes. "known": it contained none. "own": it contains more of this
 * process's own generation than the process has written, so another process uses the same generation, or the delta is
 * forged; it was merged, and this process continues under a new generation. Refused without effect: "gap": the delta
 * starts above the version held; "full": no space for the generation or a name.
 */
export type MergeOutcome = "news" | "known" | "gap" | "full" | "own";

export class CounterTable extends GenerationBuckets {
  readonly limits: CounterLimits;
  /** Name of this node. */
  readonly writer: string;
  #own: CounterGeneration;
  #ownIds: string[] = [];
  readonly remainders = new CounterRemainders();
  readonly unlogged: UnloggedCounts = new UnloggedCounts(this);
  readonly #isVoid: (instance: InstanceKey) => boolean;
  /** How often `drop` has removed instances. */
  dropCount = 0;
  /** How often a merge has restored a tally that this table lacked in spite of its generation's version. */
  repairs = 0;
  /** Number of tallies in all generations. */
  tallyCount = 0;
  /** How often tallies were removed that an earlier copy of the table could bring back. */
  erasures = 0;
  readonly #numbers = new CounterNumbers();
  /** By number of a name: the instance to which its tallies belong. */
  readonly #instances: (Instance | undefined)[] = [];
  /** By number of a name: `changes` when the name was added. A generation that has not changed since has no tally of it. */
  readonly #createdAt: number[] = [];

  /** Throws CounterError "counter-writer". */
  constructor(options: CounterOptions) {
    super();
    const { writer, counterGeneration, maxCounters = 16_384, maxNames = 2 ** 20, maxGenerations = 2 ** 20 } = options;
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
    this.limits = { maxCounters, maxNames, maxGenerations };
    this.#isVoid = options.isVoid ?? (() => false);
    this.writer = writer;
    this.#own = this.#admitOwn(counterGeneration);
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
   * Adds an integer to an instance; a negative one subtracts. Throws CounterError "counter-name", "counter-amount", "counter-overflow"
   * or "counters-full".
   */
  add(name: string, amount: number): void {
    const refusal = (code: CounterErrorCode, why: string) =>
      new CounterError(code, `cannot add ${amount} to "${parseInstance(name).counter}": ${why}`);
    if (!Number.isSafeInteger(amount)) throw refusal("counter-amount", "the amount must be a safe integer");
    if (amount === 0) return;
    if (!this.has(name)) {
      const bytes = utf8Length(name);
      if (bytes < 1 || bytes > maxCounterNameBytes)
        throw refusal(
          "counter-name",
          `the name must be 1 to ${maxCounterNameBytes} bytes long, received ${bytes} bytes`,
        );
      if (this.size >= this.limits.maxNames) throw refusal("counters-full", tooManyNames);
    }
    const tally = this.#tallyOf(this.#own, name);
    const side = amount < 0 ? "minus" : "plus";
    const sum = tally[side] + Math.abs(amount);
    if (!Number.isSafeInteger(sum)) throw refusal("counter-overflow", "this process's total would exceed 2^53 - 1");
    this.#write(name, { ...tally, [side]: sum });
  }

  /** The marks for all tallies of an instance that have a remainder. */
  marksFor(instance: Instance): Mark[] {
    const number = this.#numbers.find(instance.name)!;
    return this.changedSince(this.#createdAt[number]!).flatMap(({ id, tallies }) => {
      const { plus, minus } = tallies.get(number) ?? none;
      return instance.hasRemainder(id, { plus, minus }) ? { name: markName(instance, id), plus, minus } : [];
    });
  }

  /** Writes the marks of a counter's deletion. Throws CounterError "counters-full". */
  mark(counter: string, marks: readonly Mark[]): void {
    // Deletions may use the reserve, because they are the remedy for a full table.
    if (this.size + marks.length > withReserve(this.limits.maxNames))
      throw new CounterError("counters-full", `cannot delete counter "${counter}": ${tooManyNames}`);
    for (const mark of marks)
      if (!this.isVoid(mark.name)) this.#write(mark.name, highest(this.#tallyOf(this.#own, mark.name), mark));
  }

  /** Value of an instance as far as known here, exact at any size. 0 for an unknown one. */
  value(name: string): bigint {
    return this.instanceOf(name)?.value ?? 0n;
  }

  /** The instance to which the tallies of this name belong. */
  instanceOf(name: string): Instance | undefined {
    const number = this.#numbers.find(name);
    return number === undefined ? undefined : this.#instances[number];
  }

  /** See `CounterOptions.isVoid`. */
  isVoid(name: string): boolean {
    return this.#isVoid(this.instanceOf(name) ?? { id: instanceIdOf(name), ...parseInstance(name) });
  }

  /** Names of all instances and marks, in the order of their numbers. */
  names(): readonly string[] {
    return this.#numbers.names();
  }

  /** Number of names. */
  get size(): number {
    return this.#numbers.size;
  }

  has(name: string): boolean {
    return this.#numbers.find(name) !== undefined;
  }

  /** The remainders of a writer in an instance, without compacted generations. */
  contribution(writer: string, name: string): bigint {
    const instance = this.instanceOf(name);
    if (instance === undefined) return 0n;
    return this.of(writer).reduce((sum, one) => sum + instance.remainder(one.id, this.#tallyOf(one, name)), 0n);
  }

  get compactedGenerations(): number {
    return [...this.all()].filter(({ compacted }) => compacted).length;
  }

  /**
   * Compacts the generations of a writer that is not expected to return: they lose its name and take less memory. Their counts
   * remain, and stay correct even if the writer returns. The generation of this process is never compacted. Returns the number
   * of generations compacted.
   */
  compact(writer: string): number {
    const ended = this.of(writer).filter((one) => one !== this.#own);
    for (const one of ended) this.compactGeneration(one);
    return ended.length;
  }

  /**
   * Removes instances with their marks, and generations that have no tallies left. All members have to do this at about the same
   * time, since their checksums differ in the meantime. Returns the number of instances removed.
   * @param wallMs an instance that has expired by this time cannot return from an earlier copy
   */
  drop(isGone: (instance: Instance) => boolean, wallMs = 0): number {
    const gone = new Set([...this.remainders.instances.values()].filter(isGone));
    if (gone.size === 0) return 0;
    this.dropCount++;
    if ([...gone].some(({ end }) => end > wallMs)) this.erasures++;
    const numbers = [...this.#instances.keys()].filter((number) => gone.has(this.#instances[number]!));
    const createdAt = numbers.reduce((first, number) => Math.min(first, this.#createdAt[number]!), this.changes);
    const holders = this.changedSince(createdAt);
    const dropped = new Set(numbers);
    for (const holder of holders) this.#dropFrom(holder, dropped);
    this.deleteGenerations(holders.filter(({ tallies }) => tallies.size === 0));
    for (const instance of gone) this.remainders.remove(instance);
    for (const number of numbers) this.#instances[number] = undefined;
    this.#numbers.remove(numbers);
    return gone.size;
  }

  /** The sum of `checksums`. */
  summary(): number {
    return this.checksums().reduce((all, one) => (all + one) >>> 0, 0);
  }

  /** Version held of a generation. 0: unknown. */
  versionOf(id: string): number {
    return this.generation(id)?.version ?? 0;
  }

  /** Hash of a generation's tallies, to compare copies of the same version. */
  contentOf(id: string): number {
    return this.generation(id)?.content ?? 0;
  }

  /**
   * Changes of a generation above version `from`, oldest first. Undefined if there are none. `to` is the version that
   * the result reaches.
   * @param most maximum number of tallies
   */
  deltaOf(id: string, from: number, most = Number.POSITIVE_INFINITY): GenerationDelta | undefined {
    const counterGeneration = this.generation(id);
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
    const known = this.generation(delta.id);
    if (!known && tallies.length === 0) return "known";
    if (delta.from > (known?.version ?? 0)) return "gap";
    if (!known && this.generations >= withReserve(this.limits.maxGenerations)) return "full";
    // Merge all tallies or none: if one were omitted while the version rose, it would never be sent again.
    const fresh = new Set(unknown.filter((name) => !refused.has(name)));
    if (this.size + fresh.size > withReserve(this.limits.maxNames)) return "full";
    const own = this.#own;
    const ownContent = own.content;
    const counterGeneration = known ?? this.#admit(delta.id, delta.writer);
    if (!this.#mergeTallies(counterGeneration, delta)) return "known";
    if (!known) counterGeneration.tallies.trim();
    if (counterGeneration !== own) return "news";
    this.#startGeneration(ownContent);
    return "own";
  }

  /** Whether merging a delta would change anything. */
  raises({ id, to, tallies }: GenerationDelta): boolean {
    const known = this.generation(id);
    if (known === undefined || to > known.version) return true;
    return tallies.some((tally) => this.isRaisedBy(id, tally));
  }

  /** Whether merging a tally would change the counts of a generation. */
  isRaisedBy(id: string, { counter, plus, minus }: GenerationDelta["tallies"][number]): boolean {
    const number = this.#numbers.find(counter);
    if (number === undefined) return !this.isVoid(counter);
    const tally = this.generation(id)?.tallies.get(number) ?? none;
    return plus > tally.plus || minus > tally.minus;
  }

  /** Replaces the contents and the writer of a generation. Its proofs remain. */
  replace(delta: GenerationDelta): void {
    const former = this.generation(delta.id);
    const proofs = former?.proofs;
    if (former !== undefined) {
      const before = former.checksum();
      for (const { counter } of former.tallies.all()) this.#put(former, counter, none);
      this.onChange(former, before);
      this.tallyCount -= former.tallies.size;
      this.deleteGenerations([former]);
      this.erasures++;
    }
    this.merge(delta);
    const present = this.generation(delta.id);
    if (present === undefined || former === undefined) return;
    present.proofs = proofs;
    present.replacements = former.replacements + 1;
  }

  /** All generations as deltas, to be merged one by one. */
  *deltas(): Generator<GenerationDelta> {
    for (const { id } of this.all()) {
      const delta = this.deltaOf(id, 0);
      if (delta) yield delta;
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
      const held = counterGeneration.tallies.get(number) ?? none;
      const isVersionNew = received.version > latest;
      // Known counts with a version that this node has passed are no news: a peer's `keepLatest` has raised that version.
      if (received.plus <= held.plus && received.minus <= held.minus && !isVersionNew) continue;
      if (isVersionNew) latest = received.version;
      else mayShareVersion = true;
      if (received.version <= counterGeneration.version && !this.isVoid(received.counter)) this.repairs++;
      this.#put(counterGeneration, number, {
        ...highest(held, received),
        version: Math.max(held.version, received.version),
      });
      grew = true;
    }
    counterGeneration.version = Math.max(counterGeneration.version, to);
    // If the latest tally belongs to a void counter, it is missing here. Finding the latest remaining one takes a pass
    // over all tallies.
    if (latest !== counterGeneration.version) keepLatest(counterGeneration);
    if (mayShareVersion) separateVersions(counterGeneration);
    if (grew) this.onChange(counterGeneration, before);
    return grew;
  }

  /** Replaces a tally of this process. */
  #write(name: string, { plus, minus }: Counts): void {
    const number = this.#numberOf(name);
    const before = this.#own.checksum();
    this.unlogged.onWrite(name, this.#own.tallies.get(number) ?? none);
    this.#put(this.#own, number, { plus, minus, version: ++this.#own.version });
    this.onChange(this.#own, before);
  }

  #put(counterGeneration: CounterGeneration, number: number, tally: Tally): void {
    const before = counterGeneration.tallies.get(number);
    if (before === undefined) this.tallyCount++;
    counterGeneration.put(number, this.#numbers.hashes[number]!, tally);
    const instance = this.#instances[number]!;
    const mark = parseMark(this.#numbers.nameOf(number));
    if (mark === undefined) this.remainders.onCounts(instance, counterGeneration.id, before ?? none, tally);
    // `replace` withdraws a mark, which may have been the highest.
    else if (tally === none) this.#setMark(instance, mark.generationId, this.#highestOf(number));
    else this.#setMark(instance, mark.generationId, highest(instance.markOf(mark.generationId), tally));
  }

  #setMark(instance: Instance, generationId: string | undefined, mark: Counts): void {
    if (generationId === undefined) instance.deletedAt = mark.plus;
    else
      this.remainders.onMark(instance, generationId, this.#tallyOf(this.generation(generationId), instance.name), mark);
  }

  /** The highest counts that any generation has under a name. */
  #highestOf(number: number): Counts {
    const holders = this.changedSince(this.#createdAt[number]!);
    return holders.reduce((most, { tallies }) => highest(most, tallies.get(number) ?? none), noCounts);
  }

  #tallyOf(counterGeneration: CounterGeneration | undefined, name: string): Tally {
    return counterGeneration?.tallies.get(this.#numbers.find(name) ?? -1) ?? none;
  }

  #dropFrom(counterGeneration: CounterGeneration, gone: ReadonlySet<number>): void {
    const before = counterGeneration.checksum();
    const { size } = counterGeneration.tallies;
    counterGeneration.remove(gone, this.#numbers.hashes);
    if (counterGeneration.tallies.size === size) return;
    this.tallyCount -= size - counterGeneration.tallies.size;
    keepLatest(counterGeneration);
    this.onChange(counterGeneration, before);
    if (counterGeneration.tallies.size > 0) return;
    if (counterGeneration === this.#own) this.#startGeneration(counterGeneration.version);
    this.#ownIds = this.#ownIds.filter((id) => id !== counterGeneration.id);
  }

  /**
   * Starts a new generation for this process. Its number is not simply the next one: two processes that used the same
   * generation must not choose the same again. The step depends on the contents, which differed, or the conflict would
   * not have been detected.
   */
  #startGeneration(content: number): void {
    const step = 1 + (content % 1_000_003);
    let number = this.#own.number!;
    // A generation that exists already may be forged, with a version that leaves no room for changes.
    do number = (number + step) % Number.MAX_SAFE_INTEGER;
    while (this.generation(generationId(this.writer, number)));
    this.#own = this.#admitOwn(number);
  }

  #admitOwn(number: number): CounterGeneration {
    const own = this.#admit(generationId(this.writer, number), this.writer);
    own.number = number;
    this.#ownIds.push(own.id);
    return own;
  }

  #admit(id: string, writer: string): CounterGeneration {
    const counterGeneration = new CounterGeneration(id, writer);
    this.addGeneration(counterGeneration);
    return counterGeneration;
  }

  /** Number of a name, which is added if it is new. The caller has checked the limit. */
  #numberOf(name: string): number {
    const known = this.#numbers.find(name);
    if (known !== undefined) return known;
    const number = this.#numbers.add(name);
    this.#instances[number] = this.remainders.onName(name);
    this.#createdAt[number] = this.changes;
    return number;
  }
}

function highest(a: Counts, b: Counts): Counts {
  return { plus: Math.max(a.plus, b.plus), minus: Math.max(a.minus, b.minus) };
}
