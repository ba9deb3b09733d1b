/**
 * Draws the history of a seed. Each seed leaves out some kinds of calls and faults, so that the others meet more often (Groce et al.,
 * "Swarm Testing", ISSTA 2012). A change of this file changes the meaning of the seeds in `seed-tiers.ts`.
 */
import { Dice } from "./dice.ts";
import { AGED_SEEDS, drawAgedHistory, drawSpareHistory, SPARE_SEEDS } from "./draw-aged.ts";
import { AGGREGATE_SEEDS, drawAggregateHistory } from "./draw-aggregates.ts";
import { CHAIN_SEEDS, drawChainHistory } from "./draw-chains.ts";
import { DISTANCE_SEEDS, drawDistantHistory } from "./draw-distance.ts";
import { drawEventHistory, EVENT_SEEDS } from "./draw-events.ts";
import { drawFirmwareHistory, FIRMWARE_SEEDS } from "./draw-firmware.ts";
import { drawLateSubscriberHistory, LATE_SUBSCRIBER_SEEDS } from "./draw-late-subscribers.ts";
import { drawMajorityHistory, MAJORITY_SEEDS } from "./draw-majority.ts";
import {
  drawLostSideHistory,
  drawNewcomerHistory,
  drawOwnerHistory,
  LOST_SIDE_SEEDS,
  NEWCOMER_SEEDS,
  OWNER_SEEDS,
} from "./draw-owners.ts";
import { drawPowerCutHistory, POWER_CUT_SEEDS } from "./draw-power-cuts.ts";
import { drawRecoveryHistory, RECOVERY_SEEDS } from "./draw-recovery.ts";
import { drawRepairHistory, REPAIR_SEEDS } from "./draw-repairs.ts";
import { drawReunionHistory, REUNION_SEEDS } from "./draw-reunions.ts";
import { drawShopHistory, SHOP_SEEDS } from "./draw-shop.ts";
import { drawStartHistory, START_SEEDS } from "./draw-starts.ts";
import { drawHistoryWithoutUdp, WITHOUT_UDP_SEEDS } from "./draw-without-udp.ts";
import { drawWriteHistory, WRITE_SEEDS } from "./draw-writes.ts";
import { drawZoneDeployHistory, ZONE_DEPLOY_SEEDS } from "./draw-zone-deploys.ts";
import { type DeviceSpec, type Ending, type History, type NodeSpec, RESET, type Scope, type Step } from "./history.ts";

/** Every seed that this number divides has guests, and measures memory. */
const GUEST_SEEDS = 40;
/** Every seed that leaves this remainder when divided by 4 uses only channels. */
const CHANNEL_SEEDS = 3;
/** Every seed that leaves this remainder when divided by 10 uses only rings and rate limits. */
const RING_SEEDS = 6;

/** The seeds from here up to `AGED_SEEDS` have 12 to 16 members, which use the paths of a large pool. */
export const LARGE_SEEDS = 500_000;

/** Draws steps, and the steps that end them if they are a fault. */
type Kind = () => { readonly now: readonly Step[]; readonly later?: readonly Step[] };

export function drawHistory(seed: number): History {
  if (seed > RECOVERY_SEEDS) return drawRecoveryHistory(seed);
  if (seed > AGGREGATE_SEEDS) return drawAggregateHistory(seed);
  if (seed > CHAIN_SEEDS) return drawChainHistory(seed);
  if (seed > SHOP_SEEDS) return drawShopHistory(seed);
  if (seed > WITHOUT_UDP_SEEDS) return drawHistoryWithoutUdp(seed, drawHistory);
  if (seed > START_SEEDS) return drawStartHistory(seed);
  if (seed > LATE_SUBSCRIBER_SEEDS) return drawLateSubscriberHistory(seed);
  if (seed > ZONE_DEPLOY_SEEDS) return drawZoneDeployHistory(seed);
  if (seed > POWER_CUT_SEEDS) return drawPowerCutHistory(seed);
  if (seed > DISTANCE_SEEDS) return drawDistantHistory(seed, drawHistory);
  if (seed > REPAIR_SEEDS) return drawRepairHistory(seed);
  if (seed > FIRMWARE_SEEDS) return drawFirmwareHistory(seed);
  if (seed > EVENT_SEEDS) return drawEventHistory(seed);
  if (seed > WRITE_SEEDS) return drawWriteHistory(seed);
  if (seed > MAJORITY_SEEDS) return drawMajorityHistory(seed);
  if (seed > REUNION_SEEDS) return drawReunionHistory(seed);
  if (seed > NEWCOMER_SEEDS) return drawNewcomerHistory(seed);
  if (seed > LOST_SIDE_SEEDS) return drawLostSideHistory(seed);
  if (seed > OWNER_SEEDS) return drawOwnerHistory(seed);
  if (seed > SPARE_SEEDS) return drawSpareHistory(seed);
  if (seed > AGED_SEEDS) return drawAgedHistory(seed);
  const history = { ...drawBaseHistory(seed), ...(seed > LARGE_SEEDS && { maxSmallPool: 8 }) };
  // Dice of its own leave the other draws of the seed as they are.
  const dice = new Dice(seed + 0.75);
  if (seed % GUEST_SEEDS === 0) return history;
  const steps = dice.chance(60) ? history.steps : withGreyFailures(dice, history);
  return { ...history, steps: withLastWrites(dice, { ...history, steps }) };
}

/** Lets a node repeat a write of the history just before its close or leave, so that only the handover can save that write. */
function withLastWrites(dice: Dice, { nodes, steps }: History): Step[] {
  const writes = steps.filter((step) => step.do === "set" || step.do === "add");
  return steps.flatMap((step): Step[] => {
    const isOrderly = step.do === "stop" && (step.by === "close" || step.by === "leave");
    if (!isOrderly || writes.length === 0 || !nodes.some(({ name }) => name === step.on)) return [step];
    return [{ ...dice.pick(writes), on: step.on }, { do: "wait", ms: 1 }, step];
  });
}

/** Adds faults under which members stay alive: slow turns, thin links and cut pairs. Each lasts for a part of the history. */
function withGreyFailures(dice: Dice, { nodes, steps }: History): Step[] {
  const names = nodes.map(({ name }) => name);
  const turns: Kind = () => {
    const slow = dice.some(names, dice.pick([0, 50, 100]));
    const set = (ms: number) => slow.map((on): Step => ({ do: "turn", on, ms }));
    return { now: set(dice.pick([30, 200, 800])), later: set(0) };
  };
  const thin: Kind = () => {
    const on = dice.pick(names);
    return { now: [{ do: "link", on, bytesPerSecond: dice.pick([16_000, 125_000]) }], later: [{ do: "link", on }] };
  };
  const cut: Kind = () => {
    const on = dice.pick(names);
    return { now: [{ do: "cut", on, from: dice.pick(names.filter((name) => name !== on)) }], later: [{ do: "heal" }] };
  };
  const all = [...steps];
  for (const kind of dice.some([turns, thin, cut], 45)) {
    const { now, later = [] } = kind();
    const begin = dice.below(Math.ceil(all.length / 2));
    all.splice(begin + 1 + dice.below(all.length), 0, ...later);
    all.splice(begin, 0, ...now);
  }
  return all;
}

/** The history of a seed without `withGreyFailures`. */
export function drawBaseHistory(seed: number): History {
  const dice = new Dice(seed);
  const isLarge = seed > LARGE_SEEDS;
  if (!isLarge && seed % 4 === CHANNEL_SEEDS) return drawChannelHistory(seed, dice);
  if (seed % 10 === RING_SEEDS) return drawRingHistory(seed, dice);
  const zones = !isLarge && dice.chance(30) ? ["eu", "us"] : [];
  const count = isLarge ? largeCount(dice) : zones.length > 0 ? 4 + dice.below(2) : 3 + dice.below(2);
  const devices = Array.from(
    { length: dice.pick([0, 0, 1, 2]) },
    (_, i): DeviceSpec => ({ name: `d${i}`, power: dice.pick(["mains", "battery"]) }),
  );
  const stateFiles = dice.pick([0, 50, 100]);
  const node = (name: string, i: number, isGuest = false): NodeSpec => ({
    name,
    ...(zones.length > 0 && { zone: zones[i % 2]! }),
    ...(dice.chance(stateFiles) && { hasStateFile: true }),
    // Even places are in the first zone, which has all devices.
    ...(devices.length > 0 && !isGuest && (i === 0 || (i === 2 && dice.chance(70))) && { isGateway: true }),
    ...(dice.chance(75) && { subscribes: true }),
    ...(dice.chance(80) && { installs: true }),
    ...(isGuest && { isGuest }),
  });
  const residents = Array.from({ length: count }, (_, i) => node(`n${i}`, i));
  const pool = {
    seed,
    ...(dice.chance(35) && { signedClaims: dice.pick(["observe", "enforce", "enforce"]) }),
    ...(dice.chance(15) && { isEncrypted: true }),
    ...(dice.chance(25) && { keptMessages: 4 }),
    // Dice of its own leave the other draws of the seed as they are.
    ...(new Dice(seed + 0.5).chance(30) && { hostGraceMs: 500 }),
  };
  if (seed % GUEST_SEEDS === 0) {
    const guests = Array.from({ length: 6 }, (_, i) => node(`g${i}`, 0, true));
    return { ...pool, nodes: [...residents, ...guests], devices, steps: visits(dice, residents, guests) };
  }
  const nodes = dice.chance(25) ? [...residents, node("g0", dice.below(2), true)] : residents;
  const calls = dice.some(Object.values(callsOf(dice, nodes, devices)), 65);
  const faults = dice.some(Object.values(faultsOf(dice, nodes, devices)), 45);
  const steps = mix(dice, 10 + dice.below(15), calls, faults);
  if (nodes !== residents) steps.splice(dice.below(steps.length), 0, { do: "start", on: "g0" });
  const requested = withRequests(new Dice(-seed), nodes, steps);
  return { ...pool, nodes, devices, steps: withRings(new Dice(seed + 0.25), nodes, requested) };
}

const largeCount = (dice: Dice) => 12 + dice.below(5);

/** A rolling deploy, with hits and requests while the owners change. Half of these histories have other faults, too. */
function drawRingHistory(seed: number, dice: Dice): History {
  const nodes = Array.from(
    { length: seed > LARGE_SEEDS ? largeCount(dice) : 3 + dice.below(3) },
    (_, i): NodeSpec => ({ name: `n${i}`, ...(i > 1 && dice.chance(20) && { lacksStore: true }) }),
  );
  const traffic = () => [0, 1].flatMap(() => ringTraffic(dice, nodes));
  const deploy: Kind = () => {
    const on = dice.pick(nodes).name;
    const drain: Step[] = dice.chance(40) ? [{ do: "drain", on }, ...traffic()] : [];
    return {
      now: [...drain, { do: "stop", on, by: "leave" }, ...traffic(), { do: "wait", ms: 3000 }],
      later: [{ do: "start", on }, ...traffic()],
    };
  };
  const { disk: _, ...others } = faultsOf(dice, nodes, []);
  const faults = dice.chance(50) ? [deploy] : [deploy, ...dice.some(Object.values(others), 45)];
  return { seed, nodes, devices: [], steps: mix(dice, 12 + dice.below(12), [() => ({ now: traffic() })], faults) };
}

function ringTraffic(dice: Dice, nodes: readonly NodeSpec[]): Step[] {
  const on = dice.pick(nodes).name;
  const call: Step = dice.chance(65)
    ? { do: "hit", on, count: dice.pick([1, 1, 3]) }
    : { do: "ask-owners", on, ms: dice.pick([0, 0, 500, 12_000]) };
  return [call, { do: "wait", ms: dice.pick([0, 1, 5, 30, 300]) }];
}

/** Adds hits, requests to owners and drains, most of them just before a fault. */
function withRings(dice: Dice, nodes: readonly NodeSpec[], steps: readonly Step[]): readonly Step[] {
  if (dice.chance(60)) return steps;
  return steps.flatMap((step): Step[] => {
    if (!dice.chance(disturbsCalls(step) ? 70 : 15)) return [step];
    return dice.chance(12) ? [{ do: "drain", on: dice.pick(nodes).name }, step] : [...ringTraffic(dice, nodes), step];
  });
}

const disturbsCalls = (step: Step) => ["stop", "start", "pause", "partition", "link"].includes(step.do);

/** One or two senders that restart often, and subscriptions that begin late, end and resume. */
function drawChannelHistory(seed: number, dice: Dice): History {
  const zones = dice.chance(15) ? ["eu", "us"] : [];
  const nodes = Array.from(
    { length: 4 + dice.below(2) },
    (_, i): NodeSpec => ({
      name: `n${i}`,
      ...(zones.length > 0 && { zone: zones[i % 2]! }),
      // The second node retains the messages that late subscribers must not get.
      ...(dice.chance(i === 1 ? 90 : 25) && { subscribes: true }),
      ...(dice.chance(40) && { resumes: true }),
    }),
  );
  const scope: Scope = zones.length > 0 ? "all" : "zone";
  const senders = dice.chance(60) ? ["n0"] : ["n0", "n2"];
  const node = () => dice.pick(nodes).name;
  const publish = (on = dice.pick(senders)): Step => {
    // The larger messages consist of many records.
    const [count, bytes] = dice.pick([
      [1, 0],
      [3, 0],
      [12, 200],
      [40, 200],
      [3, 2000],
      [6, 5000],
      [1, 40_000],
    ]);
    return { do: "publish", on, scope, count, bytes };
  };
  const subscribe = (): Step => ({ do: "subscribe", on: node(), scope });
  const restart: Kind = () => {
    const on = dice.pick(senders);
    const stop: Step = { do: "stop", on, by: dice.pick(["crash", "crash", "power-cut", "leave"]) };
    const wait = (ms: number): Step => ({ do: "wait", ms });
    return {
      now: [stop, wait(dice.pick([0, 300, 3000])), { do: "start", on }, wait(dice.pick([300, 1000])), publish(on)],
    };
  };
  const resume: Kind = () => {
    const on = node();
    return { now: [{ do: "unsubscribe", on, scope }], later: [{ do: "subscribe", on, scope, resumes: true }] };
  };
  // The sender cannot name the start of a subscription that begins behind a partition.
  const subscribeAlone: Kind = () => {
    const on = node();
    const partition: Step = { do: "partition", side: [dice.chance(70) ? on : dice.pick(senders)] };
    return {
      now: [partition, { do: "subscribe", on, scope }, { do: "wait", ms: 4000 }, publish()],
      later: [{ do: "heal" }],
    };
  };
  const usual: Kind[] = [() => ({ now: [publish()] }), () => ({ now: [subscribe()] })];
  const calls = [...usual, ...dice.some([...usual, restart, restart, resume, subscribeAlone], 65)];
  const { disk: _, ...faults } = faultsOf(dice, nodes, []);
  const steps = mix(dice, 12 + dice.below(12), calls, [restart, ...dice.some(Object.values(faults), 25)]);
  return { seed, ...(dice.chance(35) && { keptMessages: 4 }), nodes, devices: [], steps: [publish(), ...steps] };
}

/** Most requests come just before a fault, so that it meets them under way. */
function withRequests(dice: Dice, nodes: readonly NodeSpec[], steps: readonly Step[]): readonly Step[] {
  if (dice.chance(50)) return steps;
  return steps.flatMap((step): Step[] => {
    if (!dice.chance(disturbsCalls(step) ? 70 : 15)) return [step];
    const [on, to] = [dice.pick(nodes).name, dice.pick(nodes).name];
    const size = {
      count: dice.pick([1, 3]),
      bytes: dice.pick([0, 0, 2000, 100_000]),
      ms: dice.pick([0, 0, 500, 12_000]),
    };
    return [{ do: "request", on, to, ...size }, { do: "wait", ms: dice.pick([0, 1, 30]) }, step];
  });
}

/** Calls and faults, with pauses between them. A fault ends some steps later, or with the history. */
function mix(dice: Dice, count: number, calls: readonly Kind[], faults: readonly Kind[], longestMs = 9000): Step[] {
  const steps: Step[] = [];
  const endings: Step[][] = Array.from({ length: count }, () => []);
  for (let i = 0; i < count; i++) {
    const { now, later } = dice.pick(dice.chance(30) ? faults : calls)();
    if (later) endings[i + dice.pick([0, 1, 2, 4, 8])]?.push(...later);
    steps.push(...now);
    const ms = dice.pick([0, 0, 1, 30, 300, 1000, longestMs / 3, longestMs]);
    if (ms > 0) steps.push({ do: "wait", ms });
    steps.push(...endings[i]!);
  }
  return steps;
}

/** Three rounds in which two guests come and go. Only guests have faults, and the pool's data does not grow. */
function visits(dice: Dice, residents: readonly NodeSpec[], guests: readonly NodeSpec[]): Step[] {
  const on = residents[0]!.name;
  const steps: Step[] = [
    { do: "publish-file", on, file: "f0", scope: "zone", bytes: 2000 },
    { do: "roll-out", on, version: "v1", hasFile: true },
    // Otherwise each guest would install the version, and leave a shared key about that: up to 512 for a roll-out.
    { do: "wait", ms: 5000 },
    { do: "command", on, command: "stop" },
  ];
  // A channel's first message fills its table of subscribers, which would look like growth in a later round.
  for (const scope of residents[0]!.zone ? (["zone", "all"] as const) : (["zone"] as const))
    steps.push({ do: "publish", on, scope, count: 1, bytes: 0 });
  for (let round = 0; round < 3; round++) {
    const pair = guests.slice(2 * round, 2 * round + 2);
    const { own } = callsOf(dice, pair, []);
    const { messages } = callsOf(dice, [residents[0]!, ...pair], []);
    const { restart, pause, partition, loss } = faultsOf(dice, pair, []);
    for (const { name } of pair) steps.push({ do: "start", on: name }, { do: "wait", ms: 1000 });
    steps.push({ do: "add", on, counter: "a", scope: "zone" });
    for (const { name } of pair)
      steps.push({ do: "fetch", on: name, file: "f0" }, { do: "set", on: name, key: "a", scope: "zone", bytes: 0 });
    steps.push(...mix(dice, 8, [own, messages], [restart, pause, partition, loss], 3000), { do: "wait", ms: 4000 });
    steps.push({ do: "stop", on: pair[0]!.name, by: "leave" }, { do: "stop", on: pair[1]!.name, by: "crash" });
    steps.push({ do: "measure" });
  }
  return steps;
}

function callsOf(dice: Dice, nodes: readonly NodeSpec[], devices: readonly DeviceSpec[]) {
  const node = () => dice.pick(nodes).name;
  const scope = (): Scope => (nodes[0]!.zone && dice.chance(60) ? "all" : "zone");
  const key = () => dice.pick(["a", "a", "b", "c"]);
  // Small, more than a small MTU, more than a packet, more than the threshold for TCP.
  const bytes = () => dice.pick([0, 0, 0, 0, 1200, 2000, 10_000]);
  const one = (step: Step) => ({ now: [step] });
  let files = 0;
  let versions = 0;
  return {
    own: () => {
      if (dice.chance(25)) return one({ do: "delete-own", on: node(), key: key() });
      return one({ do: "set-own", on: node(), key: key(), bytes: bytes(), ...(dice.chance(25) && { ttl: 5000 }) });
    },
    shared: () => {
      if (dice.chance(15)) return one({ do: "save", on: node() });
      const where = { on: node(), key: key(), scope: scope() };
      return one(dice.chance(25) ? { do: "delete", ...where } : { do: "set", ...where, bytes: bytes() });
    },
    counters: () => {
      if (dice.chance(10)) return one({ do: "save", on: node() });
      const where = { on: node(), scope: scope() };
      return one(
        dice.chance(12) ? { do: "reset", ...where } : { do: "add", ...where, counter: dice.pick(["a", "a", RESET]) },
      );
    },
    messages: () => one({ do: "publish", on: node(), scope: scope(), count: dice.pick([1, 1, 3, 12]), bytes: bytes() }),
    files: () => {
      if (files > 0 && dice.chance(70))
        return one({ do: "fetch", on: dice.pick([...nodes, ...devices]).name, file: `f${dice.below(files)}` });
      // The largest file has two chunks.
      const size = dice.pick([1, 3000, 3000, 270_000]);
      return one({ do: "publish-file", on: node(), file: `f${files++}`, scope: scope(), bytes: size });
    },
    rollouts: () => {
      if (versions > 0 && dice.chance(40))
        return one({ do: "command", on: node(), command: dice.pick(["pause", "resume", "resume", "stop", "back"]) });
      const version = `v${++versions}${dice.pick(["", "", "", "-sick", "-broken"])}`;
      return one({ do: "roll-out", on: node(), version, hasFile: dice.chance(40) });
    },
  } satisfies Record<string, Kind>;
}

function faultsOf(dice: Dice, nodes: readonly NodeSpec[], devices: readonly DeviceSpec[]) {
  const any = () => dice.pick([...nodes, ...devices]).name;
  const stop = (endings: readonly Ending[]): ReturnType<Kind> => {
    const on = any();
    return { now: [{ do: "stop", on, by: dice.pick(endings) }], later: [{ do: "start", on }] };
  };
  const link = (trouble: { loss?: number; mtu?: number; blocksUdp?: boolean }): ReturnType<Kind> => {
    const on = dice.pick(nodes).name;
    return { now: [{ do: "link", on, ...trouble }], later: [{ do: "link", on }] };
  };
  return {
    restart: () => stop(["crash", "crash", "power-cut", "close"]),
    leave: () => stop(["leave"]),
    // Most machines end at the same moment.
    outage: () => {
      const names = dice.some([...nodes, ...devices], 75).map(({ name }) => name);
      const by = dice.pick(["crash", "power-cut", "leave"]);
      return { now: names.map((on) => ({ do: "stop", on, by })), later: names.map((on) => ({ do: "start", on })) };
    },
    pause: () => ({ now: [{ do: "pause", on: any(), ms: dice.pick([300, 2000, 12_000]) }] }),
    partition: () => {
      const side = dice.some(nodes, 40).map(({ name }) => name);
      return { now: [{ do: "partition", side }], later: [{ do: "heal" }] };
    },
    loss: () => link({ loss: dice.pick([0.1, 0.3, 0.6]) }),
    mtu: () => link({ mtu: dice.pick([576, 1280]) }),
    udp: () => link({ blocksUdp: true }),
    clock: () => {
      const on = any();
      // The largest offset exceeds `maxDriftMs`.
      const offsetMs = dice.pick([1, -1]) * dice.pick([2000, 100_000, 330_000]);
      return { now: [{ do: "clock", on, offsetMs }], later: [{ do: "clock", on, offsetMs: 0 }] };
    },
    disk: () => {
      const on = any();
      return { now: [{ do: "disk", on, isFull: true }], later: [{ do: "disk", on, isFull: false }] };
    },
  } satisfies Record<string, Kind>;
}
