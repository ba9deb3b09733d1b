/** `createTestPool`: nodes with the public API, on a simulated network in virtual time. */

import { type Endpoint, Rng } from "@hearsay/core";
import type { Device } from "@hearsay/fleet/devices/node/device-api";
import { createDeviceOn } from "@hearsay/fleet/rollouts/node/devices/create-device";
import { badOption, NodeError, optionError } from "@hearsay/node/api/errors";
import { withCopiedKeys } from "@hearsay/node/keys/encryption-key";
import type { Binding } from "@hearsay/node/network/binding";
import { checkFlag } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import { checkNames, checkSetting } from "@hearsay/node/options/option-checks";
import { servesAtOnceKey, skipsDataWaitKey } from "@hearsay/node/options/options";
import { type Platform, seededPlatform } from "@hearsay/node/platform/platform";
import type { PoolMachine } from "@hearsay/node/port/serf-machine";
import { reconfigure } from "@hearsay/node/reconfigure";
import { addressOf, endpointOf } from "@hearsay/sim/pools/pool";
import { parseDuration } from "@hearsay/sim/scenario/syntax";
import { World } from "@hearsay/sim/world/world";
import type { HearsayNode, NodeOptions } from "../api.ts";
import { createNodeOn } from "../node.ts";
import type {
  TestDeviceOptions,
  TestDisk,
  TestLink,
  TestNodeOptions,
  TestPool,
  TestPoolOptions,
  TestStart,
  UnusableOption,
} from "./api.ts";
import { MemoryDisk } from "./memory-disk.ts";
import { watchedDisk } from "./real-disk.ts";
import { SimulatedDriver, type SimulatedWorld } from "./simulated-driver.ts";
import { SimulatedHost } from "./simulated-host.ts";
import { nextTurn, VirtualTime } from "./virtual-time.ts";

/** Number of nodes that a node knows as seeds. */
const SEEDS = 3;
/** Devices have the addresses of nodes from this number on. */
const FIRST_DEVICE = 10_000;
/** Longest virtual time in which all nodes of a new pool must know each other: ms. */
const START_MS = 60_000;
/**
 * Virtual time for which a new pool runs before a test gets it: ms. The watchers of a member connect within 0.1 s. With `hostGraceMs`,
 * each watcher has the first keepalive within 1.2 s. Until then, only probes detect a failure. The time is a multiple of the default probe
 * interval, so that a test begins at the same point of the probes' cycle as the pool did.
 */
const SETTLE_MS = 2000;
/** Time for each of the two phases at the end of a slow turn, first sockets and then timers: ms. */
const PHASE_MS = 0.001;

const unusable: readonly string[] = [
  "bind",
  "advertise",
  "seeds",
  "lazySeeds",
  "isolate",
  "signal",
] satisfies UnusableOption[];
const needDisk: readonly string[] = [
  "keyringFile",
  "snapshotPath",
  "rejoinAfterLeave",
  "stateFile",
  "identityFile",
  "stateSaveIntervalMs",
  "disk",
];

/** By this key the swarm, which uses the built package, lowers `MeshOptions.maxSmallPool`. */
const smallPoolKey = Symbol.for("hearsay.maxSmallPool");
/** By this key the swarm replaces `SETTLE_MS`, so that its faults also meet a pool that has not settled. */
const settleKey = Symbol.for("hearsay.settleMs");

/**
 * Starts a pool in memory. Its members know each other, are ready, and detect a crash as quickly as in a pool that has run for long.
 * Holds no socket, timer or thread.
 * @throws NodeError BAD_OPTION, and the errors of `createNode`
 * @example
 * const pool = await createTestPool(3);
 * pool.crash(2);
 * await pool.until(() => pool.nodes[0].alive().length === 1);
 */
export async function createTestPool(options: number | TestPoolOptions): Promise<TestPool> {
  const {
    nodes,
    seed = 1,
    advanceTimers,
    disk = "real",
    [smallPoolKey]: maxSmallPool,
    [settleKey]: settleMs = SETTLE_MS,
  }: TestPoolOptions & { [smallPoolKey]?: number; [settleKey]?: number } = callOptions(
    "createTestPool",
    typeof options === "object" ? options : { nodes: options },
    ["nodes", "seed", "advanceTimers", "disk"],
  );
  const isCount = typeof nodes === "number" && Number.isInteger(nodes) && nodes > 0;
  if (!isCount && !Array.isArray(nodes)) throw badOption("nodes", "must be a node count or an array of node options");
  if (disk !== "real" && disk !== "memory") throw optionError("disk", disk, 'must be "real" or "memory"');
  const pool = new MemoryPool(seed, advanceTimers, disk === "memory", maxSmallPool);
  await pool.start(isCount ? new Array<TestNodeOptions>(nodes).fill({}) : (nodes as readonly TestNodeOptions[]));
  if (settleMs > 0) await pool.settle(settleMs);
  return pool;
}

export class MemoryPool implements TestPool {
  readonly nodes: HearsayNode[] = [];
  readonly world: SimulatedWorld;
  readonly #time: VirtualTime;
  readonly #platform: ReturnType<typeof seededPlatform>;
  readonly #hasDisks: boolean;
  readonly #options: TestNodeOptions[] = [];
  /** The machines of the nodes, by number. */
  readonly #hosts: SimulatedHost[] = [];
  /** The machines with a faulty link. */
  readonly #byAddress = new Map<string, SimulatedHost>();
  readonly #devices = new Map<Device, SimulatedHost>();
  readonly #turnOffsets: Rng;
  #deviceCount = 0;
  #isClosed = false;

  /** @param maxSmallPool see `MeshOptions.maxSmallPool` */
  constructor(seed: number, advanceTimers: TestPoolOptions["advanceTimers"], hasDisks: boolean, maxSmallPool?: number) {
    this.world = new World({ seed });
    this.#time = new VirtualTime(this.world, advanceTimers);
    this.#hasDisks = hasDisks;
    this.#turnOffsets = new Rng(seed).fork("turns");
    const keys = new Rng(seed).fork("keys");
    const losses = new Rng(seed).fork("losses");
    // A key that follows from the seed must not reach the real disk.
    const randomBytes = (length: number) => Uint8Array.from({ length }, () => keys.below(256));
    const virtualTime = { isOver: () => this.#isClosed, passUntil: (work: Promise<unknown>) => this.until(work, "1h") };
    this.#platform = {
      ...seededPlatform(seed),
      disk: watchedDisk,
      ...(hasDisks && { randomBytes }),
      maxSmallPool,
      virtualTime,
    };
    const passes = ({ address }: Endpoint, bytes: number) =>
      this.#byAddress.get(address)?.passes(bytes, () => losses.float()) ?? true;
    this.world.network.filter = (from, to, bytes) => passes(from.endpoint, bytes) && passes(to.endpoint, bytes);
  }

  async start(nodes: readonly TestNodeOptions[]): Promise<void> {
    for (const options of nodes) this.#enter(options);
    for (const index of nodes.keys()) await this.#boot(index, { isFounder: true });
    // Without seeds, a node is the first member of its pool. Otherwise all would wait a second for a ready member.
    const firsts = [...nodes.keys()].filter((index) => this.#zoneMates(index)[0] === index);
    for (const index of firsts) await this.#setSeeds(index, []);
    const joins = this.nodes.flatMap((node, i) => {
      const [first] = this.#zoneMates(i);
      return first === i ? [] : node.join([targetOf(first!)]);
    });
    await this.until(Promise.all(joins));
    const isComplete = () => this.nodes.every((node, i) => node.alive().length === this.#zoneMates(i).length - 1);
    const isReady = () => isComplete() && this.nodes.every((node) => node.health().ready);
    if (!(await this.#time.advance(START_MS, isReady)))
      throw new NodeError(
        "TIMED_OUT",
        "the nodes failed to discover each other; use the same label, keys and profile on all nodes",
      );
    for (const index of firsts) await this.#setSeeds(index, this.#seedsFor(index));
    // A lone node is ready before any time has passed, and still waits for the turn after its start.
    await this.until(Promise.all(this.nodes.map((node) => node.ready())));
  }

  async settle(ms: number): Promise<void> {
    await this.#time.advance(ms);
    // A node takes its quickest round trip for a member's distance, and the test has not set the delays of its links yet.
    for (const { machine } of this.world.nodes) (machine as PoolMachine).swim.forgetRoundTrips();
  }

  now(): number {
    return this.#time.wallNow();
  }

  async advance(duration: number | string): Promise<void> {
    await this.#time.advance(msOf("duration", duration));
  }

  until(condition: () => boolean, limit?: number | string): Promise<void>;
  until<T>(promise: PromiseLike<T>, limit?: number | string): Promise<T>;
  async until<T>(what: (() => boolean) | PromiseLike<T>, limit: number | string = "1m"): Promise<T | undefined> {
    const limitMs = msOf("limit", limit);
    const promise = typeof what === "function" ? undefined : what;
    let isSettled = false;
    const settle = () => {
      isSettled = true;
    };
    promise?.then(settle, settle);
    if (await this.#time.advance(limitMs, typeof what === "function" ? what : () => isSettled)) return promise;
    const problem = promise ? "the promise has not settled" : "the condition is still false";
    throw new NodeError("TIMED_OUT", `${problem} after ${limitMs / 1000} s of virtual time`);
  }

  partition(...groups: readonly (readonly number[])[]): void {
    this.world.partition(...groups.map((group) => group.flatMap((index) => this.#placesOf(this.#hostOf(index)))));
  }

  cut(a: number, b: number): void {
    const [one, other] = [this.#placeOf(a), this.#placeOf(b)];
    if (a === b) throw optionError("node", b, "must differ from the node at the other end of the link");
    this.world.network.cut(one, other);
    this.world.network.cut(other, one);
  }

  heal(): void {
    this.world.heal();
    this.#byAddress.clear();
  }

  setLink(node: number, link: TestLink): void {
    const host = this.#hostOf(node);
    const {
      mtu = 68,
      loss = 0,
      bytesPerSecond = 1000,
      delayMs = 0,
    } = checkNames("link", link, ["mtu", "blocksUdp", "loss", "bytesPerSecond", "delayMs"]);
    checkSetting("link.mtu", mtu, [68, 65_535, true]);
    checkSetting("link.loss", loss, [0, 1]);
    checkSetting("link.bytesPerSecond", bytesPerSecond, [1000, Number.MAX_SAFE_INTEGER]);
    checkSetting("link.delayMs", delayMs, [0, 60_000]);
    const distance = link.delayMs ? { delayMs: link.delayMs, streamLoss: link.loss ?? 0 } : undefined;
    this.world.network.setDistance(this.#placeOf(node), distance);
    this.world.network.setBandwidth(this.#placeOf(node), link.bytesPerSecond);
    host.link = { ...link };
    this.#byAddress.set(endpointOf(node).address, host);
  }

  pause(node: number | Device, duration: number | string): void {
    const host = this.#hostOf(node);
    const ms = msOf("duration", duration);
    host.pausedUntil = Math.max(host.pausedUntil, this.world.now + ms);
    for (const place of this.#placesOf(host)) {
      this.world.stall(place, ms);
      this.world.block(place, ms);
    }
  }

  setTurn(node: number, duration: number | string): void {
    const host = this.#hostOf(node);
    const ms = msOf("duration", duration);
    if (ms > 0 && ms < 1) throw optionError("duration", duration, "must be 0 or at least 1 ms");
    host.turnMs = ms;
    if (!host.isInSlowTurn) this.#beginTurn(host, ms * (1 - this.#turnOffsets.float()));
  }

  setClock(node: number | Device, offset: number | string): void {
    const isBehind = String(offset).startsWith("-");
    const ms = msOf("offset", !isBehind ? offset : typeof offset === "string" ? offset.slice(1) : -offset);
    this.#hostOf(node).clockOffsetMs = Math.round(isBehind ? -ms : ms);
    if (ms > 0) this.#time.isCommon = false;
  }

  disk(node: number | Device): TestDisk {
    const { disk } = this.#hostOf(node);
    if (disk) return disk;
    throw new NodeError("UNSUPPORTED", 'this pool uses the real disk; pass disk: "memory" to createTestPool');
  }

  crash(node: number | Device, options?: { readonly powerCut?: boolean }): void {
    const { powerCut = false } = callOptions("crash", options, ["powerCut"]);
    checkFlag("powerCut", powerCut);
    const host = this.#hostOf(node);
    for (const place of this.#placesOf(host)) this.world.crash(place, { host: powerCut });
    host.kill();
    if (powerCut) host.disk?.cutPower();
  }

  async restart(node: number, start?: TestStart): Promise<HearsayNode> {
    const wait = waitOf("restart", start);
    this.crash(node);
    // The new process must begin later than the old one, by whole milliseconds.
    await this.#time.advance(1);
    return this.until(this.#boot(node, { wait }));
  }

  async add(options: TestNodeOptions = {}, start?: TestStart): Promise<HearsayNode> {
    const wait = waitOf("add", start);
    return this.until(this.#boot(this.#enter(options), { wait }));
  }

  async addDevice(options: TestDeviceOptions = {}): Promise<Device> {
    const index = FIRST_DEVICE + this.#deviceCount++;
    const { name = `device-${index - FIRST_DEVICE}` } = options;
    const earlier = [...this.#devices].findLast(([device]) => device.name === name)?.[1];
    const host = new SimulatedHost(index, this.#time, earlier?.disk ?? this.#newDisk());
    host.clockOffsetMs = earlier?.clockOffsetMs ?? 0;
    const gateways = [...this.#options.keys()].filter((node) => this.#options[node]!.devices);
    const process = host.boot(this.#platform, options.logger);
    const device = await createDeviceOn(
      { ...process.platform, bind: async () => this.#binding(index, endpointOf(0).port) },
      { ...options, ...process.options, name, seeds: gateways.map(targetOf) },
    );
    this.#devices.set(device, host);
    return device;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#devices.keys()].map((device) => device.close()));
    const closed = Promise.all(this.nodes.map((node) => node.close()));
    // A node closes only after its leave, which takes virtual time. The last line reports a failure of `closed`.
    if (!(await Promise.race([closed, nextTurn()]))) await this.until(closed).catch(() => {});
    // Ends the nodes that are still starting.
    for (const host of this.#hosts) host.kill();
    await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Checks and keeps the options of a new node. Returns its number. */
  #enter(options: TestNodeOptions): number {
    const index = this.#options.length;
    for (const [option, value] of Object.entries(options)) {
      if (value === undefined) continue;
      if (!this.#hasDisks && needDisk.includes(option))
        throw badOption(`nodes[${index}].${option}`, 'requires createTestPool({ disk: "memory" })');
      if (unusable.includes(option)) throw badOption(`nodes[${index}].${option}`, "is not supported in a test pool");
    }
    const { name = `node-${index}`, disk: files = {}, ...others } = options;
    if (this.#options.some((other) => other.name === name))
      throw optionError(`nodes[${index}].name`, name, "must be unique in the pool");
    const disk = this.#newDisk();
    for (const [path, content] of Object.entries(files)) disk?.write(path, content);
    this.#options.push(withCopiedKeys({ ...others, name }));
    this.#hosts.push(new SimulatedHost(index, this.#time, disk));
    return index;
  }

  #beginTurn(host: SimulatedHost, ms: number): void {
    const { world } = this;
    host.isInSlowTurn = ms > 0;
    if (ms === 0) return;
    host.pausedUntil = Math.max(host.pausedUntil, world.now + ms + PHASE_MS);
    for (const place of this.#placesOf(host)) {
      world.block(place, ms);
      world.holdTimers(place, ms + PHASE_MS);
    }
    world.at(world.now + ms + 2 * PHASE_MS, () => this.#beginTurn(host, host.turnMs));
  }

  #newDisk(): MemoryDisk | undefined {
    return this.#hasDisks ? new MemoryDisk(() => this.now()) : undefined;
  }

  async #setSeeds(index: number, seeds: string[]): Promise<void> {
    await reconfigure(this.nodes[index]!, { ...this.#options[index], ...this.#levelsFor(index), seeds });
  }

  async #boot(index: number, { isFounder = false, wait = true }): Promise<HearsayNode> {
    const process = this.#hosts[index]!.boot(this.#platform, this.#options[index]!.logger);
    const bind: Platform["bind"] = async ({ bindPort }) => this.#binding(index, bindPort);
    const platform = { ...process.platform, bind };
    const node = await createNodeOn(platform, {
      ...this.#options[index],
      ...this.#levelsFor(index),
      bind: "0.0.0.0:7946",
      advertise: targetOf(index),
      seeds: this.#seedsFor(index),
      lazySeeds: isFounder,
      ...{ [servesAtOnceKey]: isFounder, [skipsDataWaitKey]: !wait },
      ...process.options,
    });
    this.nodes[index] = node;
    return node;
  }

  /** Numbers of the nodes in the pool of this one, itself included: all nodes, or with `levels` the nodes of its zone. */
  #zoneMates(index: number): number[] {
    const zoneOf = ({ levels, tags }: TestNodeOptions) => levels && tags?.zone;
    const zone = zoneOf(this.#options[index]!);
    return [...this.#options.keys()].filter((other) => zoneOf(this.#options[other]!) === zone);
  }

  /** The first node of each zone is a seed of the others. */
  #levelsFor(index: number): Pick<NodeOptions, "levels"> {
    const { levels } = this.#options[index]!;
    if (!levels) return {};
    const seeds = [...this.#options.keys()].filter((other) => this.#zoneMates(other)[0] === other);
    return { levels: { ...levels, seeds: seeds.map((seed) => endpointOf(seed).address) } };
  }

  /** The addresses of other nodes, running ones first. */
  #seedsFor(index: number): string[] {
    const isDown = (other: number) => Number(this.world.find(endpointOf(other))?.alive !== true);
    const others = this.#zoneMates(index).filter((other) => other !== index);
    return others
      .sort((a, b) => isDown(a) - isDown(b))
      .slice(0, SEEDS)
      .map(targetOf);
  }

  /** @param port the port of the pool, or of a bridge for other zones */
  #binding(index: number, port: number): Binding {
    const endpoint = { ...endpointOf(index), port };
    return {
      ...endpoint,
      addr: addressOf(index),
      // A wildcard address with a given advertised one: the node does not look at the interfaces of this machine.
      bound: { address: "0.0.0.0", port: endpoint.port, family: 4 },
      listeningAddresses: () => [endpoint.address],
      drive: (options) => new SimulatedDriver(this.world, this.#time, endpoint, options),
      keepProcess: () => {},
      close: async () => {},
    };
  }

  #hostOf(node: number | Device): SimulatedHost {
    const host = typeof node === "number" ? this.#hosts[node] : this.#devices.get(node);
    if (host) return host;
    throw optionError("node", node, `must be an index from 0 to ${this.nodes.length - 1}`);
  }

  #placeOf(node: number) {
    return this.#placesOf(this.#hostOf(node))[0]!;
  }

  /** The node, and its member in the pool of the bridges if it has one. */
  #placesOf({ index }: SimulatedHost) {
    const { address } = endpointOf(index);
    return this.world.nodes.filter(({ endpoint }) => endpoint.address === address);
  }
}

function waitOf(method: string, start: TestStart | undefined): boolean {
  const { wait = true } = callOptions(method, start, ["wait"]);
  checkFlag("wait", wait);
  return wait;
}

function targetOf(index: number): string {
  const { address, port } = endpointOf(index);
  return `${address}:${port}`;
}

function msOf(option: string, duration: number | string): number {
  const ms = typeof duration === "string" ? parseDuration(duration) : duration;
  if (typeof ms === "number" && ms >= 0 && ms < Number.POSITIVE_INFINITY) return ms;
  throw optionError(option, duration, 'must be a number of milliseconds or a string such as "10s"');
}
