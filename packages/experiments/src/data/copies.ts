/**
 * The cost and speed of user events in pools of Hearsay nodes, with gossip for all members and with the broadcast tree: copies that
 * each member receives, bytes that it sends, and the times until all members know. Single events after a quiet time, and a burst of
 * one member.
 */

import { SerfError } from "@hearsay/serf";
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { advance, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import type { Packet } from "@hearsay/sim/world/fidelity";
import { lanLatency } from "@hearsay/sim/world/latency";
import { ObjectPacket } from "@hearsay/sim/world/object-codec";
import { duration, groups, range, shortfall, withLargest } from "../tools/phrases.ts";
import { seconds } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { sendEvents } from "../tools/user-events.ts";

const declared = {
  nodes: setting.integers("pool sizes", "30,300", [2, 10_000]),
  loss: setting.list("shares of packets lost", "0,0.05", [0, 0.5]),
  serf: setting.share("share of members that are Serf agents", 0, [0, 1]),
  events: setting.integer("single events, one after another", 20, [1, 10_000]),
  burst: setting.integer("events of one member at once", 500, [0, 100_000]),
  payloadBytes: setting.integer("size of an event's payload", 100, [8, 400]),
};

type Values = ValuesOf<typeof declared>;

export const copies = defineExperiment({
  name: "copies",
  summary: "copies, bytes and times of user events, with gossip and with the broadcast tree",
  settings: declared,
  run,
});

/** Time for a single event: ms. Gossip is silent again after that. */
const eventMs = 1500;
/** Time for the traffic of the pool's start to end, also under packet loss: ms. */
const settleMs = 20_000;
/** Measured time without events: ms. */
const restMs = 5000;
const longestBurstMs = 120_000;
/** Begins the payload of an event. These bytes occur in no other message. */
const marker = [0xf7, 0xf8, 0xf7];

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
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
    `Costs are those of one event, without the traffic at rest. Burst: ${settings.burst} events of one member as fast as it ` +
      "accepts them, until all members have all of them.",
  );
  const rows = settings.nodes.flatMap((nodes) =>
    settings.loss.flatMap((loss) => (["gossip", "tree"] as const).map((way) => ({ nodes, loss, way }))),
  );
  const tracker = new Tracker(rows.length);
  const lengthMs = settleMs + restMs + (settings.events + 1) * eventMs;
  for (const { nodes, loss, way } of rows) {
    const doing = `${nodes} nodes, ${way}, ${100 * loss} % loss`;
    const steps = measure(settings, report.seed, nodes, loss, way === "tree");
    table.rows.push({ nodes, loss: 100 * loss, way, ...(yield* tracker.follow(doing, steps, lengthMs)) });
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

function* measure(settings: Values, seed: number, nodes: number, loss: number, usesTree: boolean): Steps<Row> {
  const serfs = Math.round(nodes * settings.serf);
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
  yield* advance(world, settleMs);
  const before = { ...sent };
  yield* advance(world, restMs);
  const atRest = { packets: (sent.packets - before.packets) / restMs, bytes: (sent.bytes - before.bytes) / restMs };

  const payload = new Uint8Array(settings.payloadBytes);
  payload.set(marker);
  const { events } = settings;
  let start = { ...sent };
  const times = yield* sendEvents(pool, events, payload, eventMs);
  const per = events * nodes;
  const single = {
    copies: (sent.copies - start.copies) / per,
    packets: (sent.packets - start.packets - atRest.packets * events * eventMs) / per,
    bytes: (sent.bytes - start.bytes - atRest.bytes * events * eventMs) / per,
  };

  start = { ...sent };
  const { burst } = settings;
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
    yield 10;
  }
  const burstMs = received === burst * nodes ? lastAt - startedAt : null;
  yield* advance(world, eventMs);
  const lasted = world.now - startedAt;
  return {
    ...single,
    ...times,
    burstS: seconds(burstMs),
    burstCopies: (sent.copies - start.copies) / (burst * nodes),
    burstBytes: (sent.bytes - start.bytes - atRest.bytes * lasted) / (burst * nodes),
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
