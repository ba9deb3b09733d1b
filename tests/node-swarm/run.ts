/** Runs a history in a test pool: makes its calls and faults, ends all faults, and waits until the checkers are satisfied. */
import { createHash } from "node:crypto";
import type { Device, HearsayNode, Logger } from "hearsay";
import { type ScheduledJob, schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { type ExpressStore, expressStore } from "hearsay/rate-limit";
import type { TestLink, TestNodeOptions, TestPool } from "hearsay/testing";
import { createTestPool } from "hearsay/testing";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { counterHistory } from "../counter-history.ts";
import type { OwnerLibrary } from "../owner-model/program.ts";
import { type Checker, type Context, type Machine, type Process, RECOVERY_MS, type Violation } from "./checker.ts";
import { AggregateChecker } from "./checkers/aggregates.ts";
import { CHAIN_MS, ChainChecker } from "./checkers/chains.ts";
import { ChannelChecker } from "./checkers/channels.ts";
import { EventChecker } from "./checkers/events.ts";
import { FileChecker } from "./checkers/files.ts";
import { FirmwareChecker } from "./checkers/firmware.ts";
import { GrowthChecker } from "./checkers/growth.ts";
import { IdleServerChecker } from "./checkers/idle-servers.ts";
import { LeaveChecker } from "./checkers/leaves.ts";
import { ListenerChecker } from "./checkers/listeners.ts";
import { MalformedChecker } from "./checkers/malformed.ts";
import { MemberChecker } from "./checkers/members.ts";
import { FORGET_MS, forgetful, MemoryChecker } from "./checkers/memory.ts";
import { OldCounterChecker } from "./checkers/old-counters.ts";
import { OldKeyChecker } from "./checkers/old-keys.ts";
import { OwnKeyChecker } from "./checkers/own-keys.ts";
import { OwnerChecker } from "./checkers/owners.ts";
import { RateLimitChecker } from "./checkers/rate-limits.ts";
import { RecoveryChecker } from "./checkers/recovery.ts";
import { RepairChecker } from "./checkers/repairs.ts";
import { RequestChecker } from "./checkers/requests.ts";
import { RestChecker } from "./checkers/rest.ts";
import { RestartChecker } from "./checkers/restarts.ts";
import { RingChecker } from "./checkers/rings.ts";
import { RolloutChecker } from "./checkers/rollouts.ts";
import { ORDER_MS, SampleChecker } from "./checkers/samples.ts";
import { SharedDataChecker } from "./checkers/shared-data.ts";
import { StartChecker } from "./checkers/starts.ts";
import { SteadyWriteChecker, WRITE_MS } from "./checkers/steady-writes.ts";
import { agedLimits, type Ending, type Fault, type History, has, type Step } from "./history.ts";
import { missingReports, type OperatorState, operatorStates } from "./operator-states.ts";

/** Longest time between two checks: ms. */
const CHECK_MS = 1000;
/** Shortest usual time between two checks of the recovery: ms. */
const SETTLE_MS = 2000;
/** Replaces `RECOVERY_MS` in a federation. A bridge that was replaced leaves after a minute, and wrong news of zones lasts up to four. */
const ZONES_RECOVERY_MS = 360_000;
/** Longest wait of the step `await`. A node whose seeds do not run never becomes ready. */
const AWAIT_MS = 90_000;
const STATE_FILE = "/data/state";
const IDENTITY_FILE = "/data/identity.json";

export interface RunOptions {
  /** Changes each new node before the checkers get it, in order to plant a bug. */
  readonly plant?: (node: HearsayNode) => void;
  /** The same for each new rate limit store. */
  readonly plantInStore?: (store: ExpressStore, node: HearsayNode) => void;
  /** Replaces `createCache` or `schedule`, likewise. */
  readonly library?: Partial<OwnerLibrary>;
  /** Receives the steps, the results of calls, and the nodes' logs. */
  readonly trace?: (line: string) => void;
}

export interface Outcome {
  /** The first violation of each kind. */
  readonly violations: readonly Violation[];
  /** Hash of the times and results of all calls, and of the nodes' packet counts. */
  readonly digest: string;
  readonly virtualMs: number;
}

export const runHistory = (history: History, options: RunOptions = {}): Promise<Outcome> =>
  new Run(history, options).play();

class Run implements Context {
  readonly history: History;
  readonly library: OwnerLibrary;
  readonly jobs: ScheduledJob[] = [];
  pool!: TestPool;
  nodes: Process[] = [];
  devices: Process<Device>[] = [];
  readonly started: Process[] = [];
  isOrderly = true;
  disturbedAt = 0;
  readonly #options: RunOptions;
  readonly #machines = new Map<string, Machine>();
  readonly #checkers: readonly Checker[];
  readonly #violations = new Map<string, Violation>();
  readonly #remedied = new Set<OperatorState>();
  readonly #digest = createHash("sha256");
  /** The calls that have not settled. */
  readonly #calls = new Set<{ readonly text: string }>();
  /** Machines that start, leave or close. For the latter two, the function kills the process. */
  readonly #busy = new Map<Machine, (() => void) | undefined>();
  readonly #starts = new Map<Machine, number>();
  #sleepers: { readonly until: number; readonly wake: () => void }[] = [];
  #beganAt = 0;
  /** The machines on one side of the partition. */
  #side: readonly string[] = [];
  readonly #badLinks = new Map<Machine, TestLink>();
  #cuts: (readonly Machine[])[] = [];
  readonly #backups = new Map<Machine, Map<string, Uint8Array>>();
  #downtimeMs = 0;
  /** The number of the next new node in the pool. */
  #nextPlace = 0;

  constructor(history: History, options: RunOptions) {
    this.history = history;
    this.#options = options;
    const library = { createCache, schedule, ...options.library };
    this.library = {
      ...library,
      schedule: (...args) => {
        const job = library.schedule(...args);
        this.jobs.push(job);
        return job;
      },
    };
    const fresh = () => ({ warnings: [], pausedUntil: 0, turnMs: 0, slowUntil: 0, clockOffsetMs: 0, fullUntil: 0 });
    for (const spec of history.nodes) this.#machines.set(spec.name, { name: spec.name, spec, ...fresh() });
    const zone = history.nodes.find(({ isGateway }) => isGateway)?.zone;
    for (const device of history.devices) {
      const { name } = device;
      this.#machines.set(name, { name, spec: { name, ...(zone && { zone }) }, device, ...fresh() });
    }
    const usual = [
      OwnKeyChecker,
      SharedDataChecker,
      ChannelChecker,
      FileChecker,
      RolloutChecker,
      RequestChecker,
      RingChecker,
      RateLimitChecker,
      RestartChecker,
      MemoryChecker,
      ...(history.age ? [OldCounterChecker, OldKeyChecker, ListenerChecker] : []),
    ];
    const only =
      (history.owners && OwnerChecker) ??
      (history.firmware && FirmwareChecker) ??
      (history.writes && SteadyWriteChecker) ??
      (history.starts && StartChecker) ??
      (history.repairs && RepairChecker) ??
      (history.hasOnlyAggregates && AggregateChecker) ??
      (history.hasOnlyChains && ChainChecker) ??
      (history.hasOnlyEvents && EventChecker);
    const several =
      (history.servers && [IdleServerChecker, OldKeyChecker]) ??
      (history.shop && [SampleChecker, GrowthChecker]) ??
      usual;
    // The last leave ends the pool's rest, so `LeaveChecker` follows `RestChecker`.
    const always = [RecoveryChecker, MalformedChecker, RestChecker, LeaveChecker];
    this.#checkers = [MemberChecker, ...(only ? [only] : several), ...always].map((Kind) => new Kind(this));
  }

  async play(): Promise<Outcome> {
    const { seed, steps, lacksUdp } = this.history;
    const residents = [...this.#machines.values()].filter(({ spec, device }) => !device && !spec.isGuest);
    this.pool = await createTestPool({
      seed,
      ...{ [Symbol.for("hearsay.maxSmallPool")]: this.history.maxSmallPool, [Symbol.for("hearsay.settleMs")]: 0 },
      disk: "memory",
      nodes: (lacksUdp ? residents.slice(0, 1) : residents).map((one) => this.#optionsOf(one)),
    });
    if (lacksUdp) await this.#joinWithoutUdp(residents.slice(1));
    this.#beganAt = this.pool.now();
    for (const machine of residents) this.#setClock(this.#nextPlace++, machine);
    try {
      for (const [i, machine] of residents.entries()) this.#onStart(machine, this.pool.nodes[i]!, this.#beganAt);
      for (const machine of this.#machines.values()) if (machine.device) this.#start(machine);
      // Bridges connect the zones, and members learn who takes part in roll-outs.
      await this.#wait(3000);
      for (const step of steps) await this.take(step);
      await this.#heal();
      for (const checker of this.#checkers) checker.onHealed?.();
      await this.#settle();
      for (const checker of this.#checkers) if (this.#violations.size === 0) await checker.afterRecovery?.();
      for (const checker of this.#checkers) checker.onFinish?.();
      this.note(`packets: ${this.nodes.map(({ api }) => api.stats().packetsSent)}`);
    } catch (error) {
      this.report("exception", error instanceof Error ? `${error.stack}` : String(error));
    }
    const outcome = {
      violations: [...this.#violations.values()],
      digest: this.#digest.copy().digest("hex"),
      virtualMs: this.pool.now() - this.#beganAt,
    };
    for (const process of [...this.nodes, ...this.devices]) process.ending = "close";
    await this.pool.close();
    return outcome;
  }

  async #joinWithoutUdp(machines: readonly Machine[]): Promise<void> {
    const { pool } = this;
    // Unlike `setLink`, the filter outlasts `heal`, and covers machines that do not exist yet.
    (pool as MemoryPool).world.network.filter = (from, to) => from === to;
    for (const machine of machines) await pool.add(this.#optionsOf(machine));
    await pool.until(Promise.all(pool.nodes.map((node) => node.ready())));
  }

  get wallNow(): number {
    return this.pool.now() + this.#downtimeMs;
  }

  createStore(node: HearsayNode, options: { timeoutMs?: number }): ExpressStore {
    const store = expressStore(node, options);
    this.#options.plantInStore?.(store, node);
    return store;
  }

  report(kind: string, text: string): void {
    if (this.#violations.has(kind)) return;
    this.#violations.set(kind, { kind, text: `at ${this.#time}: ${text}` });
    this.#options.trace?.(`${this.#time} VIOLATION ${kind}: ${text}`);
  }

  reaches(from: Process, to: Process, allowsThinLinks = false): boolean {
    const isUndisturbed = (machine: Machine) =>
      this.#side.includes(machine.name) === this.#side.includes(from.machine.name) &&
      (!this.#badLinks.has(machine) || (allowsThinLinks && "bytesPerSecond" in this.#badLinks.get(machine)!)) &&
      machine.pausedUntil <= this.pool.now();
    // The way to another zone can lead through any machine.
    if (from.machine.spec.zone !== to.machine.spec.zone)
      return this.#cuts.length === 0 && [...this.#machines.values()].every(isUndisturbed);
    const isAlive = from.api.members().some(({ name, status }) => name === to.machine.name && status === "alive");
    const isCut =
      from.machine !== to.machine &&
      this.#cuts.some((pair) => pair.includes(from.machine) && pair.includes(to.machine));
    return isAlive && !isCut && isUndisturbed(from.machine) && isUndisturbed(to.machine);
  }

  note(text: string): void {
    const line = `${this.#time} ${text}`;
    this.#digest.update(line);
    this.#options.trace?.(line);
  }

  async call<T>(
    process: Process<unknown>,
    what: string,
    promise: Promise<T>,
    codes: readonly string[] = [],
    since = this.pool.now(),
  ) {
    const call = { text: `${process.name} ${what}` };
    this.#calls.add(call);
    try {
      const value = await promise;
      this.note(`${call.text}: resolved`);
      return { value };
    } catch (error) {
      const { code = "" } = error as { code?: string };
      this.note(`${call.text}: ${code}`);
      this.#options.trace?.(`  ${error}`);
      const isStorage = process.machine.fullUntil >= since && ["STATE_FILE", "FILE_STORAGE"].includes(code);
      const isExpected =
        codes.includes(code) || isStorage || (process.ending && ["CLOSED", "LEFT", "ABORTED"].includes(code));
      if (!isExpected) this.report(`calls: ${what.split(" ")[0]} rejects`, `${call.text}: ${code} ${error}`);
      return undefined;
    } finally {
      this.#calls.delete(call);
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((wake) => this.#sleepers.push({ until: this.pool.now() + ms, wake }));
  }

  get #time(): string {
    return `${(((this.pool?.now() ?? 0) - this.#beganAt) / 1000).toFixed(3)} s`;
  }

  #optionsOf(machine: Machine): TestNodeOptions {
    const { name, zone, hasStateFile, isGateway, formerProcesses } = machine.spec;
    const { signedClaims, keptMessages, hostGraceMs, age, servers, shop } = this.history;
    const short = shop || has(this.history, "measure") || (age ?? servers)?.isForgetful ? forgetful : undefined;
    return {
      name,
      ...this.#commonOptions(machine),
      ...short,
      ...(zone && { tags: { zone }, levels: { bridges: 1 } }),
      ...(hasStateFile && { stateFile: STATE_FILE }),
      ...(age && !age.hasDefaultLimits && { state: { ...short?.state, ...agedLimits } }),
      // The tombstone of a key with a `ttl` lasts this long.
      ...(shop && { state: { ...forgetful.state, maxDriftMs: agedLimits.maxDriftMs } }),
      ...(age && formerProcesses && { disk: { [`${STATE_FILE}.log`]: counterHistory(formerProcesses, age.counters) } }),
      ...(isGateway && { devices: true }),
      ...(signedClaims && { signedClaims, identityFile: IDENTITY_FILE }),
      ...(hostGraceMs && { hostGraceMs }),
      ...(keptMessages && { channels: { ...short?.channels, maxMessages: keptMessages } }),
    };
  }

  #commonOptions(machine: Machine) {
    const { trace } = this.#options;
    const log = (level: string) => (_: object, message: string) => {
      if (level === "warn" || level === "error") machine.warnings.push(message);
      trace?.(`${this.#time}   ${machine.name} ${level}: ${message}`);
    };
    const logger: Logger = { trace() {}, debug() {}, info: log("info"), warn: log("warn"), error: log("error") };
    return {
      logger,
      files: { folder: "/data/files" },
      ...(this.history.isEncrypted && { keys: [new Uint8Array(16)] }),
    };
  }

  async take(step: Step): Promise<void> {
    if (step.do === "wait") return this.#wait(step.ms);
    this.note(JSON.stringify(step));
    if (["partition", "link", "cut", "pause", "turn"].includes(step.do) || (step.do === "stop" && step.by !== "leave"))
      this.isOrderly = false;
    if (isFault(step) || step.do === "partition" || step.do === "heal")
      for (const checker of this.#checkers) checker.onFault?.(step);
    if (step.do === "heal") {
      this.#endCuts();
    } else if (step.do === "partition") {
      this.#side = step.side;
      const places = step.side.map((name) => this.#machines.get(name)?.place);
      this.pool.partition(places.filter((place) => typeof place === "number"));
    } else if (step.do === "measure") {
      await this.#heal();
      await this.#wait(FORGET_MS);
      for (const checker of this.#checkers) checker.measure?.();
    } else if (step.do === "end-period") for (const checker of this.#checkers) checker.onPeriodEnd?.();
    else if (step.do === "downtime") await this.#passDowntime(step.ms);
    else {
      const machine = this.#machines.get(step.on);
      if (!machine) return;
      if (isFault(step)) this.#disturb(step, machine);
      else if (step.do === "await")
        await this.#waitWhile(
          () => this.#busy.has(machine) || this.nodes.some((one) => one.machine === machine && !one.readyAt),
          AWAIT_MS,
        );
      else if (step.do === "back-up" || step.do === "restore") this.#copyFiles(step.do, machine);
      else if (step.do === "lose-identity") this.#loseIdentity(machine);
      else if (machine.pausedUntil <= this.pool.now()) {
        const node = this.nodes.find((one) => one.machine === machine);
        const device = this.devices.find((one) => one.machine === machine);
        for (const checker of this.#checkers) {
          if (node) checker.onCall?.(step, node);
          if (device) checker.onDeviceCall?.(step, device);
        }
      }
    }
    await this.#wait(0);
  }

  async #wait(ms: number): Promise<void> {
    const end = this.pool.now() + ms;
    const { writes, shop, hasOnlyChains } = this.history;
    const checkMs = (writes && WRITE_MS) ?? (shop && ORDER_MS) ?? (hasOnlyChains && CHAIN_MS) ?? CHECK_MS;
    do {
      await this.pool.advance(Math.min(end - this.pool.now(), checkMs));
      const now = this.pool.now();
      if (this.#isDisturbed) this.disturbedAt = now;
      for (const { until, wake } of this.#sleepers) if (until <= now) wake();
      this.#sleepers = this.#sleepers.filter(({ until }) => until > now);
      for (const checker of this.#checkers) checker.check?.();
    } while (this.pool.now() < end);
  }

  async #waitWhile(condition: () => boolean, limitMs: number): Promise<void> {
    for (const end = this.pool.now() + limitMs; condition() && this.pool.now() < end; ) await this.#wait(250);
  }

  get #isDisturbed(): boolean {
    return (
      this.#side.length + this.#cuts.length > 0 ||
      [...this.#badLinks.values()].some((link) => !link.bytesPerSecond) ||
      this.nodes.some(({ machine }) => machine.pausedUntil > this.pool.now())
    );
  }

  async #passDowntime(ms: number): Promise<void> {
    await this.#waitWhile(() => this.#busy.size > 0, AWAIT_MS);
    for (const kill of this.#busy.values()) kill?.();
    for (const { machine } of this.nodes) this.#stop(machine, machine.place!, "crash");
    this.#downtimeMs += ms;
    for (const machine of this.#machines.values())
      this.#disturb({ do: "clock", on: machine.name, offsetMs: 0 }, machine);
  }

  #copyFiles(step: "back-up" | "restore", machine: Machine): void {
    if (machine.place === undefined || this.#busy.has(machine) || this.#processOn(machine)) return;
    const disk = this.pool.disk(machine.place);
    const paths = disk.paths().filter((path) => path.startsWith(STATE_FILE));
    if (step === "back-up") this.#backups.set(machine, new Map(paths.map((path) => [path, disk.read(path)!])));
    else {
      for (const path of paths) disk.remove(path);
      for (const [path, content] of this.#backups.get(machine) ?? []) disk.write(path, content);
    }
    for (const checker of this.#checkers) checker.onFiles?.(step, machine);
  }

  #loseIdentity(machine: Machine): void {
    if (machine.place === undefined || this.#busy.has(machine) || this.#processOn(machine)) return;
    this.pool.disk(machine.place).remove(IDENTITY_FILE);
    machine.hasLostIdentity = true;
  }

  #disturb(fault: Fault, machine: Machine): void {
    const { pool } = this;
    const { place } = machine;
    if (fault.do === "stop" && fault.isFinal) machine.isRetired = true;
    if (fault.do === "start") this.#start(machine, fault.wait);
    else if (place === undefined) return;
    else if (fault.do === "stop") this.#stop(machine, place, fault.by, fault.timeoutMs);
    else if (fault.do === "clock") {
      this.#setClock(place, machine, fault.offsetMs);
      machine.clockOffsetMs = fault.offsetMs;
    } else if (fault.do === "link") {
      const { do: _, on: __, ...link } = fault;
      if (Object.keys(link).length > 0) this.#badLinks.set(machine, link);
      else this.#badLinks.delete(machine);
      this.#applyLink(machine);
    } else if (fault.do === "cut") {
      const other = this.#machines.get(fault.from);
      if (typeof place !== "number" || typeof other?.place !== "number") return;
      pool.cut(place, other.place);
      this.#cuts.push([machine, other]);
    } else if (fault.do === "turn") {
      if (typeof place === "number") pool.setTurn(place, fault.ms);
      if (fault.ms > 0) machine.turnMs = fault.ms;
      machine.slowUntil =
        fault.ms > 0 ? Number.POSITIVE_INFINITY : Math.min(machine.slowUntil, pool.now() + machine.turnMs + 1);
    } else if (fault.do === "disk") {
      pool.disk(place).isFull = fault.isFull;
      machine.fullUntil = fault.isFull ? Number.POSITIVE_INFINITY : Math.min(machine.fullUntil, pool.now());
    } else if (this.#processOn(machine) && machine.pausedUntil <= pool.now()) {
      pool.pause(place, fault.ms);
      machine.pausedUntil = pool.now() + fault.ms + 1;
    }
  }

  #setClock(place: number | Device, { spec }: Machine, faultMs = 0): void {
    this.pool.setClock(place, this.#downtimeMs + (spec.clockOffsetMs ?? 0) + faultMs);
  }

  #applyLink(machine: Machine): void {
    const { place, spec } = machine;
    if (typeof place === "number")
      this.pool.setLink(place, { ...this.#badLinks.get(machine), delayMs: spec.delayMs ?? 0 });
  }

  /** Ends the partition and all cuts. */
  #endCuts(): void {
    this.#side = [];
    this.#cuts = [];
    this.pool.heal();
    for (const machine of this.#machines.values()) this.#applyLink(machine);
  }

  #processOn(machine: Machine): Process<HearsayNode | Device> | undefined {
    return [...this.nodes, ...this.devices].find((one) => one.machine === machine);
  }

  /** Does not wait for the start, so that the next steps can disturb it. */
  #start(machine: Machine, wait = true): void {
    if (machine.isRetired) return;
    this.#busy.get(machine)?.();
    if (this.#busy.has(machine) || this.#processOn(machine)) return;
    const { pool } = this;
    const { place, device } = machine;
    const startedAt = pool.now();
    const boot = async () => {
      if (device) {
        const rollouts = Object.assign({}, ...this.#checkers.map((checker) => checker.rolloutsOf?.(machine)));
        const options = { ...device, ...this.#commonOptions(machine), periodMs: 8000, awakeMs: 3000, rollouts };
        const api = await pool.until(pool.addDevice(options));
        const process = { name: this.#nameOn(machine), machine, api, startedAt };
        machine.place = api;
        this.devices.push(process);
        for (const checker of this.#checkers) checker.onDeviceStart?.(process);
      } else {
        const booting =
          typeof place === "number" ? pool.restart(place, { wait }) : pool.add(this.#optionsOf(machine), { wait });
        if (place === undefined) this.#setClock(this.#nextPlace++, machine);
        this.#onStart(machine, await booting, startedAt);
      }
    };
    machine.warnings = [];
    this.#busy.set(machine, undefined);
    void boot()
      .catch((error) => {
        this.note(`${machine.name} does not start: ${error.code}`);
        const isExplained = machine.fullUntil >= startedAt && /_FILE$|^FILE_STORAGE$/.test(error.code);
        if (!isExplained) this.report("calls: start rejects", `${machine.name}: ${error.stack}`);
      })
      .finally(() => this.#busy.delete(machine));
  }

  #nameOn(machine: Machine): string {
    this.#starts.set(machine, (this.#starts.get(machine) ?? 0) + 1);
    return `${machine.name}#${this.#starts.get(machine)}`;
  }

  #onStart(machine: Machine, api: HearsayNode, startedAt: number): void {
    const process: Process = { name: this.#nameOn(machine), machine, api, startedAt };
    machine.place = this.pool.nodes.indexOf(api);
    if (machine.spec.delayMs) this.#applyLink(machine);
    this.note(`${process.name} has started`);
    this.#options.plant?.(api);
    api.on("error", (error) => this.report("exception", `${process.name}: ${error.stack}\n${error.cause}`));
    this.nodes.push(process);
    this.started.push(process);
    for (const checker of this.#checkers) checker.onStart?.(process);
    // `ready()` polls, which would take most of the CPU time while the node is refused. `MemberChecker` demands its readiness.
    if (machine.hasLostIdentity) return;
    void this.call(process, "ready", api.ready()).then((result) => {
      if (!result || process.ending) return;
      process.readyAt = this.pool.now();
      for (const checker of this.#checkers) checker.onReady?.(process);
    });
  }

  #stop(machine: Machine, place: number | Device, by: Ending, timeoutMs?: number): void {
    const process = this.#processOn(machine);
    if (!process) return;
    const node = this.nodes.find((one) => one === process);
    // A paused process can only be killed.
    const ending = by !== "power-cut" && machine.pausedUntil > this.pool.now() ? "crash" : by;
    process.ending = ending;
    process.leaveTimeoutMs = timeoutMs;
    machine.pausedUntil = 0;
    this.nodes = this.nodes.filter((one) => one !== process);
    this.devices = this.devices.filter((one) => one !== process);
    let end = (_: boolean) => {};
    const ended = new Promise<boolean>((resolve) => {
      end = resolve;
    });
    if (node) for (const checker of this.#checkers) checker.onEnd?.(node, ended);
    const kill = () => {
      if (node) for (const checker of this.#checkers) checker.onKill?.(node);
      this.isOrderly = false;
      this.disturbedAt = this.pool.now();
      end(false);
      this.#busy.delete(machine);
      this.pool.crash(place, ending === "power-cut" ? { powerCut: true } : {});
    };
    if (ending === "crash" || ending === "power-cut") kill();
    else {
      this.#busy.set(machine, kill);
      void this.call(
        process,
        ending,
        node && ending === "leave" ? node.api.leave(timeoutMs ? { timeoutMs } : {}) : process.api.close(),
      ).then((result) => {
        end(result !== undefined);
        if (this.#busy.get(machine) === kill) this.#busy.delete(machine);
      });
    }
  }

  /** Ends all faults, and starts the machines that are neither guests nor retired. */
  async #heal(): Promise<void> {
    this.note("all faults end");
    const machines = [...this.#machines.values()];
    this.#badLinks.clear();
    this.#endCuts();
    for (const machine of machines) {
      const on = machine.name;
      this.#disturb({ do: "disk", on, isFull: false }, machine);
      this.#disturb({ do: "clock", on, offsetMs: 0 }, machine);
      this.#disturb({ do: "turn", on, ms: 0 }, machine);
    }
    const isBusy = () =>
      this.#busy.size > 0 ||
      machines.some(({ pausedUntil, slowUntil }) => Math.max(pausedUntil, slowUntil) > this.pool.now());
    await this.#waitWhile(isBusy, 60_000);
    for (const machine of machines) if (!machine.spec.isGuest) this.#start(machine);
    await this.#waitWhile(isBusy, 60_000);
  }

  /** Waits until all checkers are satisfied at the same time, or have lost their patience. An operator's remedy restarts the wait. */
  async #settle(): Promise<void> {
    const { pool } = this;
    let healedAt = pool.now();
    const calls: Checker = {
      unmet: () => [...this.#calls].map(({ text }) => ({ kind: `calls: ${text.split(" ")[1]} never settles`, text })),
    };
    const waiting = new Set([...this.#checkers, calls]);
    const usualPatienceMs = this.history.nodes[0]!.zone ? ZONES_RECOVERY_MS : RECOVERY_MS;
    for (let waitMs = SETTLE_MS; ; ) {
      await this.#wait(waitMs);
      const unmet = await this.#firstUnmet(waiting);
      if (!unmet) return;
      const { checker, violation } = unmet;
      const elapsedMs = pool.now() - healedAt;
      const leftMs = Math.max(0, (checker.patienceMs ?? usualPatienceMs) - elapsedMs);
      waitMs = Math.min(leftMs, SETTLE_MS + Math.floor(elapsedMs / 10));
      if (leftMs > 0) continue;
      if (await this.#callOperator(violation)) healedAt = pool.now();
      else {
        this.report(violation.kind, violation.text);
        waiting.delete(checker);
      }
    }
  }

  async #firstUnmet(checkers: Iterable<Checker>) {
    const first = async (checker: Checker) => {
      for await (const violation of checker.unmet?.() ?? []) return violation;
      return undefined;
    };
    for (const checker of checkers) {
      const violation = await this.pool.until(first(checker));
      if (violation) return { checker, violation };
    }
    return undefined;
  }

  /** Resolves to whether a state that needs an operator explains the violation. That state has then got its remedy. */
  async #callOperator({ kind }: Violation): Promise<boolean> {
    const state = operatorStates.find(
      (one) => !this.#remedied.has(one) && one.excuses.test(kind) && one.reporters(this).length > 0,
    );
    if (!state) return false;
    for (const missing of missingReports(this, state)) this.report(missing.kind, missing.text);
    this.note(`an operator remedies ${state.code}`);
    this.#remedied.add(state);
    await this.pool.until(state.remedy(this));
    return true;
  }
}

const isFault = (step: Step): step is Fault =>
  ["stop", "start", "pause", "clock", "disk", "link", "cut", "turn"].includes(step.do);
