/**
 * The shared keys of an aged pool (docs/guides/replicated-state.md): a deleted key stays deleted, also if it had not arrived, a key that was not deleted stays, and a key that
 * expires frees its place. The checker tracks the versions that each process must know: from its own reads and writes, from its state
 * file, and from the members that it has met.
 */
import {
  type Checker,
  type Context,
  eldersOf,
  isCalmSince,
  isNotSynced,
  type Machine,
  type Process,
  type Violation,
  zoneOf,
} from "../checker.ts";
import { agedLimits, type Call, type Scope } from "../history.ts";

/** After this time in touch, a member knows all that another one knew: ms. */
const MEET_MS = 30_000;
/** A key may expire this much too late: ms. */
const LATE_MS = 1500;
const TOKEN_TTL_MS = 2000;
/** A token takes a place for this long, including the wait for the next collection: ms. */
const TOKEN_PLACE_MS = TOKEN_TTL_MS + agedLimits.maxDriftMs + 15_000;

/** The number of deletions that a pool remembers after their tombstones. */
const RECORDED_DELETIONS = 16_384;

/** A write or a deletion. Its times are those of `Context.wallNow`. */
interface Version {
  /** The place in the order of all versions, and the value of a write. */
  readonly id: number;
  readonly key: string;
  readonly at: number;
  /** The end of its value: `at` for a deletion, infinite without a time to live. */
  readonly until: number;
  /** The version that its writer held, and all that this one had replaced. */
  readonly replaced: readonly Version[];
  readonly writer: Process;
}

const isLasting = ({ until }: Version) => until === Number.POSITIVE_INFINITY;
const isDeletion = ({ at, until }: Version) => at === until;
/** Otherwise a pool may forget the version, and an earlier one that its writer never saw may return. */
const isFinal = (version: Version) => [version, ...version.replaced].some(isLasting);

export class OldKeyChecker implements Checker {
  readonly #run: Context;
  readonly #where: { readonly scope: Scope };
  readonly #versions: Version[] = [];
  /** The versions that each process must know, and since when. */
  readonly #known = new Map<Process, Map<Version, number>>();
  readonly #saved = new Map<Machine, readonly Version[]>();
  /** The awaited versions, which only a power cut may lose. */
  readonly #logged = new Map<Machine, readonly Version[]>();
  readonly #backups = new Map<Machine, readonly Version[]>();
  /** The ready members at the start of each process, and the versions that all of them knew. */
  readonly #owed = new Map<Process, { readonly elders: readonly Process[]; readonly versions: readonly Version[] }>();
  /** By the names of two processes: since when they are in touch. */
  readonly #metAt = new Map<string, number>();
  /** Versions with a time to live that a fast clock may have ended while no other member held them. */
  readonly #endedEverywhere = new Set<Version>();
  /** The versions that may have ended early on a machine, because its clock was ahead. */
  readonly #endedEarly = new Map<Machine, readonly Version[]>();
  /** The times at which tokens were written. */
  readonly #tokens: number[] = [];

  constructor(run: Context) {
    this.#run = run;
    this.#where = { scope: run.history.nodes[0]!.zone ? "all" : "zone" };
  }

  onStart(process: Process): void {
    this.#known.set(process, new Map());
    for (const file of [this.#saved, this.#logged]) this.#learn(process, file.get(process.machine) ?? []);
    const elders = eldersOf(this.#run, process);
    const versions = this.#versions.filter((one) => elders.every((elder) => this.#known.get(elder)!.has(one)));
    if (this.#where.scope === "zone" && elders.some((elder) => this.#run.reaches(process, elder, true)))
      this.#owed.set(process, { elders, versions });
  }

  onReady(process: Process): void {
    const owed = this.#owed.get(process);
    if (!owed || owed.elders.some(({ ending }) => ending)) return;
    if (isCalmSince(this.#run, process.startedAt) || !isNotSynced(process)) this.#learn(process, owed.versions);
  }

  onCall(call: Call, process: Process): void {
    const run = this.#run;
    const { api, machine } = process;
    if (call.do === "save" && machine.spec.hasStateFile) {
      const known = [...this.#known.get(process)!.keys()];
      void run.call(process, "saveState", api.saveState()).then((result) => result && this.#saved.set(machine, known));
    }
    if (machine.clockOffsetMs !== 0) return;
    if (call.do === "tokens") this.#writeTokens(process, call.count, call.deletes);
    if (call.do === "logouts") void run.call(process, "logouts", this.#overflowRecord(process));
    if (call.do !== "put" && call.do !== "remove") return;
    const { key } = call;
    const [held, at, id] = [this.#read(process, key), run.wallNow, this.#versions.length];
    // The order of two writes within a millisecond is unknown.
    if (this.#versionsOf(key).some((one) => one.at + 2 > at)) return;
    const ttl = call.do === "put" ? call.ttl : 0;
    const version = {
      id,
      key,
      at,
      until: at + (ttl ?? Number.POSITIVE_INFINITY),
      replaced: held ? [held, ...held.replaced] : [],
      writer: process,
    };
    this.#versions.push(version);
    const writing =
      call.do === "put"
        ? api.shared.set(key, id, { ...this.#where, ...(ttl && { ttl }) })
        : api.shared.delete(key, this.#where);
    void run.call<unknown>(process, `${call.do} ${key}=${id}`, writing, this.#refusals()).then((result) => {
      if (!result) return;
      this.#learn(process, [version]);
      if (machine.spec.hasStateFile) this.#logged.set(machine, [...(this.#logged.get(machine) ?? []), version]);
    });
  }

  onEnd(process: Process, ended: Promise<boolean>): void {
    const run = this.#run;
    const { machine, ending } = process;
    const [known, since] = [[...this.#known.get(process)!.keys()], run.pool.now()];
    const heir = run.nodes.length === 1 && eldersOf(run, process).find((other) => run.reaches(process, other, true));
    if (ending === "power-cut") this.#logged.delete(machine);
    void ended.then((isOrderly) => {
      if (isOrderly && machine.spec.hasStateFile) this.#saved.set(machine, known);
      if (isOrderly && ending === "leave" && heir && run.nodes.length === 1 && isCalmSince(run, since))
        this.#learn(heir, known);
    });
  }

  onFiles(step: "back-up" | "restore", machine: Machine): void {
    const [from, to] = step === "back-up" ? [this.#saved, this.#backups] : [this.#backups, this.#saved];
    to.set(machine, from.get(machine) ?? []);
    if (step === "restore") this.#logged.delete(machine);
  }

  check(): void {
    const { nodes, pool } = this.#run;
    for (const process of nodes) {
      for (const other of zoneOf(nodes, process)) if (other !== process) this.#meet(process, other);
      if (process.machine.clockOffsetMs !== 0) this.#forgetExpiring(process);
      else if (process.machine.pausedUntil <= pool.now()) for (const key of this.#keys) this.#checkKey(process, key);
    }
  }

  *unmet(): Iterable<Violation> {
    const { nodes } = this.#run;
    for (const key of this.#keys) {
      const ids = nodes.map((process) => this.#read(process, key)?.id);
      if (new Set(ids).size > 1)
        yield { kind: "old keys: differ", text: nodes.map(({ name }, i) => `${name} has ${key}=${ids[i]}`).join(", ") };
    }
  }

  #checkKey(process: Process, key: string): void {
    const run = this.#run;
    const now = run.wallNow;
    const versions = this.#versionsOf(key);
    const known = versions.filter((one) => this.#known.get(process)!.has(one));
    const held = this.#read(process, key);
    if (held) {
      const has = `${process.name} has ${key}=${held.id}`;
      // Only the caller remembers the deletion of a key that had not arrived.
      const isRemembered = (one: Version) =>
        isDeletion(one) && one.replaced.length === 0 && one.writer === process && one === known.at(-1);
      const later = known.find(
        (one) => one.id > held.id && (isFinal(one) || one.replaced.includes(held) || isRemembered(one)),
      );
      if (later && isDeletion(later))
        run.report("old keys: deleted key returns", `${has} after the deletion ${later.id}`);
      else if (later) run.report("old keys: replaced value returns", `${has} after the write ${later.id}`);
      if (held.until + LATE_MS < now) run.report("old keys: ttl", `${has} ${now - held.until} ms after its end`);
      this.#learn(process, [held]);
      return;
    }
    const last = known.at(-1);
    if (!last || this.#endedEarly.get(process.machine)?.some((one) => one.key === key && one.id > last.id)) return;
    const causes = versions.filter(
      (one) => one.id >= last.id && (one.until <= now + 1 || this.#endedEverywhere.has(one)),
    );
    if (causes.length === 0)
      run.report("old keys: lost", `${process.name} lacks ${key}=${last.id}, which no member has deleted`);
    else if (causes.length === 1 && !this.#endedEverywhere.has(causes[0]!)) this.#learn(process, causes);
  }

  #meet(process: Process, other: Process): void {
    const run = this.#run;
    const [pair, now] = [`${process.name} ${other.name}`, run.pool.now()];
    const haveRightClocks = process.machine.clockOffsetMs === 0 && other.machine.clockOffsetMs === 0;
    const isInTouch = haveRightClocks && run.reaches(process, other) && run.reaches(other, process);
    if (!isInTouch || !this.#metAt.has(pair)) this.#metAt.set(pair, now);
    for (const [version, since] of this.#known.get(other)!)
      if (Math.max(since, this.#metAt.get(pair)!) + MEET_MS < now) this.#learn(process, [version]);
  }

  /** A clock that is ahead ends times to live early. Only other members can bring these versions back. */
  #forgetExpiring(process: Process): void {
    const { machine } = process;
    const stays = (version: Version) => isLasting(version) || (isDeletion(version) && isFinal(version));
    const known = this.#known.get(process)!;
    const expiring = this.#versions.filter((version) => !stays(version));
    this.#endedEarly.set(machine, expiring);
    for (const version of expiring) known.delete(version);
    for (const file of [this.#saved, this.#logged]) file.set(machine, file.get(machine)?.filter(stays) ?? []);
    for (const version of expiring)
      if (!this.#run.nodes.some((other) => this.#known.get(other)!.has(version))) this.#endedEverywhere.add(version);
  }

  #writeTokens(process: Process, count: number, deletes = false): void {
    const { shared } = process.api;
    for (let i = 0; i < count; i++) {
      const key = `token/${this.#tokens.push(this.#run.wallNow)}`;
      const writing = shared.set(key, true, { ...this.#where, ttl: TOKEN_TTL_MS });
      void this.#run.call(
        process,
        `token ${key}`,
        writing.then(() => deletes && shared.delete(key, this.#where)),
        this.#refusals(),
      );
    }
  }

  async #overflowRecord({ api: { shared } }: Process): Promise<void> {
    const keys = Array.from({ length: RECORDED_DELETIONS }, (_, i) => `session/${i}`);
    await Promise.all(keys.flatMap((key) => [shared.set(key, true, this.#where), shared.delete(key, this.#where)]));
  }

  /** The codes with which a write may reject now. */
  #refusals(): string[] {
    const tokens = this.#tokens.filter((at) => at + TOKEN_PLACE_MS > this.#run.wallNow);
    return tokens.length + this.#keys.size > agedLimits.maxSharedKeys ? ["TOO_MANY_KEYS"] : [];
  }

  #learn(process: Process, versions: readonly Version[]): void {
    const known = this.#known.get(process)!;
    for (const version of versions) if (!known.has(version)) known.set(version, this.#run.pool.now());
  }

  #read({ api }: Process, key: string): Version | undefined {
    return this.#versions[api.shared.get<number>(key, this.#where) ?? -1];
  }

  #versionsOf(key: string): Version[] {
    return this.#versions.filter((version) => version.key === key);
  }

  get #keys(): Set<string> {
    return new Set(this.#versions.map(({ key }) => key));
  }
}
