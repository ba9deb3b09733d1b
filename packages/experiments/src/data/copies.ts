/**
 * The cost and speed of user events in pools of Hearsay nodes, with gossip for all members and with the broadcast tree: copies that
 * each member receives, bytes that it sends, and the times until all members know. Single events after a quiet time, and a burst of
 * one member.
 */

import { SerfError } from "@hearsay/serf";
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { advance, type Experiment, type Progress, type Settings } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import type { Packet } from "@hearsay/sim/world/fidelity";
import { lanLatency } from "@hearsay/sim/world/latency";
import { ObjectPacket } from "@hearsay/sim/world/object-codec";
import { duration, groups, range, shortfall, withLargest } from "../tools/phrases.ts";
import { median, seconds, worst } from "../tools/quantile.ts";
import { runSeed, SettingReader } from "../tools/read-settings.ts";

export const copies: Experiment = {
  name: "copies",
  summary: "copies, bytes and times of user events, with gossip and with the broadcast tree",
  settings: [
    { name: "nodes", help: "pool sizes", kind: "list", whole: true, default: "30,300", min: 2, max: 10_000 },
    { name: "loss", help: "shares of packets lost", kind: "list", default: "0,0.05", min: 0, max: 0.5 },
    { name: "serf", help: "share of members that are Serf agents", kind: "share", default: 0, min: 0, max: 1 },
    { name: "events", help: "single events, one after another", kind: "integer", default: 20, min: 1, max: 10_000 },
    { name: "burst", help: "events of one member at once", kind: "integer", default: 500, min: 0, max: 100_000 },
    { name: "payloadBytes", help: "size of an event's payload", kind: "integer", default: 100, min: 8, max: 400 },
  ],
  run,
};

/** Time for a single event: ms. Gossip is silent again after that. */
const eventMs = 1500;
/** Time for the traffic of the pool's start to end, also under packet loss: ms. */
const settleMs = 20_000;
/** Measured time without events: ms. */
const restMs = 5000;
const longestBurstMs = 120_000;
/** Begins the payload of an event. These bytes occur in no other message. */
const marker = [0xf7, 0xf8, 0xf7];

interface Outcome {
  /** Per event and member. */
  readonly copies: number;
  readonly packets: number;
  readonly bytes: number;
  readonly halfMs: readonly number[];
  readonly allMs: readonly number[];
  readonly missing: number;
  readonly burst: { readonly ms: number | undefined; readonly copies: number; readonly bytes: number };
}

function* run(report: Report, settings: Settings): Generator<Progress, void, void> {
  const read = new SettingReader(copies, settings);
  const table = report.table("copies", "User events: cost per member, and delivery time", [
    { key: "nodes", title: "nodes" },
    { key: "loss", title: "loss, %", digits: 1 },
    { key: "way", title: "method" },
    { key: "copies", title: "copies per node", digits: 2 },
    { key: "packets", title: "packets per node", digits: 1 },
    { key: "bytes", title: "bytes per node", digits: 0 },
    { key: "halfMs", title: "50 %, ms", digits: 1 },
    { key: "allMs", title: "100 %, ms", digits: 1 },
    { key: "worstMs", title: "100 %, worst, ms", digits: 1 },
    { key: "missing", title: "not received" },
    { key: "burstS", title: "burst, s", digits: 2 },
    { key: "burstCopies", title: "burst, copies per node", digits: 2 },
    { key: "burstBytes", title: "burst, bytes per node and event", digits: 0 },
  ]);
  report.notes.push(
    `Costs are those of one event, without the traffic at rest. Burst: ${read.number("burst")} events of one member as fast as it ` +
      "accepts them, until all members have all of them.",
  );
  const rows = read
    .list("nodes")
    .flatMap((nodes) =>
      read.list("loss").flatMap((loss) => (["gossip", "tree"] as const).map((way) => ({ nodes, loss, way }))),
    );
  for (const [i, { nodes, loss, way }] of rows.entries()) {
    const doing = `${nodes} nodes, ${way}, ${100 * loss} % loss`;
    const outcome = yield* measure(read, report.seed, nodes, loss, way === "tree", (share) => ({
      share: (i + share) / rows.length,
      doing,
    }));
    table.rows.push({
      nodes,
      loss: 100 * loss,
      way,
      copies: outcome.copies,
      packets: outcome.packets,
      bytes: outcome.bytes,
      halfMs: median(outcome.halfMs),
      allMs: median(outcome.allMs),
      worstMs: worst(outcome.allMs),
      missing: outcome.missing,
      burstS: seconds(outcome.burst.ms ?? null),
      burstCopies: outcome.burst.copies,
      burstBytes: outcome.burst.bytes,
    });
  }
  report.conclusions.push(...conclusions(table.rows));
}

function conclusions(rows: readonly Row[]): string[] {
  return [
    ...groups(withLargest(rows, "nodes"), "way").map(
      ([way, some]) =>
        `With the method "${way}", the median event takes ${duration(some, "allMs", "ms")} to reach ${range(some, "nodes")} nodes at ${range(some, "loss")} % loss, ` +
        `and each node receives ${range(some, "copies")} copies.`,
    ),
    ...shortfall(rows, "missing", `Deliveries still missing after ${eventMs / 1000} s`),
  ];
}

function* measure(
  read: SettingReader,
  seed: number,
  nodes: number,
  loss: number,
  usesTree: boolean,
  progress: (share: number) => Progress,
): Generator<Progress, Outcome, void> {
  const serfs = Math.round(nodes * read.number("serf"));
  const sent = { packets: 0, bytes: 0, copies: 0 };
  const pool = new ExtendedPool({
    seed: runSeed(seed, `copies ${nodes} ${loss}`),
    size: nodes,
    fidelity: "objects",
    network: { latency: lanLatency, loss },
    machine: (options) => ({ ...options, evidencePerMember: 0 }),
    extensions: (name) => (Number(name.slice("node-".length)) < serfs ? undefined : { usesTree }),
  });
  const { world } = pool;
  pool.addConverged(nodes);
  world.onRoute = (_from, _to, packet, _sentAt, arrivesAt) => {
    if (arrivesAt !== undefined) sent.copies += eventsIn(packet);
  };
  world.onPacket = (_from, _to, _packet, bytes) => {
    sent.packets++;
    sent.bytes += bytes;
  };
  yield* advance(world, settleMs, (share) => progress(0.1 * share));
  const before = { ...sent };
  yield* advance(world, restMs, (share) => progress(0.1 + 0.1 * share));
  const atRest = { packets: (sent.packets - before.packets) / restMs, bytes: (sent.bytes - before.bytes) / restMs };

  const payload = new Uint8Array(read.number("payloadBytes"));
  payload.set(marker);
  const events = read.number("events");
  const halfMs: number[] = [];
  const allMs: number[] = [];
  let missing = 0;
  let start = { ...sent };
  for (let i = 0; i < events; i++) {
    const startedAt = world.now;
    const times: number[] = [];
    world.onEvent = (_node, event, now) => {
      if (event.type === "user-event" && event.name === `${i}`) times.push(now - startedAt);
    };
    world.act(pool.nodes[(i * 7) % nodes]!, (machine, now) => machine.userEvent(`${i}`, payload, false, now));
    yield* advance(world, eventMs, (share) => progress(0.2 + (0.4 * (i + share)) / events));
    missing += nodes - times.length;
    halfMs.push(times[(nodes >> 1) - 1] ?? Number.NaN);
    if (times.length === nodes) allMs.push(times.at(-1)!);
  }
  const per = events * nodes;
  const single = {
    copies: (sent.copies - start.copies) / per,
    packets: (sent.packets - start.packets - atRest.packets * events * eventMs) / per,
    bytes: (sent.bytes - start.bytes - atRest.bytes * events * eventMs) / per,
  };

  start = { ...sent };
  const burst = read.number("burst");
  const startedAt = world.now;
  let left = burst;
  let received = 0;
  let lastAt = startedAt;
  world.onEvent = (_node, event, now) => {
    if (event.type !== "user-event" || event.name !== "burst") return;
    received++;
    lastAt = now;
  };
  while (received < burst * nodes && world.now < startedAt + longestBurstMs) {
    world.act(pool.nodes[nodes - 1]!, (machine, now) => {
      for (; left > 0; left--) {
        new DataView(payload.buffer).setUint32(marker.length, left);
        if (!accepts(() => machine.userEvent("burst", payload, false, now))) break;
      }
    });
    world.run(10);
    yield progress(0.6 + 0.4 * (received / (burst * nodes)));
  }
  const burstMs = received === burst * nodes ? lastAt - startedAt : undefined;
  yield* advance(world, eventMs, () => progress(1));
  const lasted = world.now - startedAt;
  return {
    ...single,
    halfMs,
    allMs,
    missing,
    burst: {
      ms: burstMs,
      copies: (sent.copies - start.copies) / (burst * nodes),
      bytes: (sent.bytes - start.bytes - atRest.bytes * lasted) / (burst * nodes),
    },
  };
}

/** Whether the node's queue of outgoing events has space for the event. */
function accepts(send: () => unknown): boolean {
  try {
    send();
    return true;
  } catch (error) {
    if (error instanceof SerfError && error.code === "event-queue-full") return false;
    throw error;
  }
}

/** Number of measured user events in a packet. */
function eventsIn(packet: Packet): number {
  if (!(packet instanceof ObjectPacket)) return 0;
  let count = 0;
  for (const message of packet.messages) {
    if (message.type !== 8) continue;
    const { payload } = message;
    for (let at = payload.indexOf(marker[0]!); at >= 0; at = payload.indexOf(marker[0]!, at + marker.length)) {
      if (marker.every((byte, i) => payload[at + i] === byte)) count++;
    }
  }
  return count;
}
