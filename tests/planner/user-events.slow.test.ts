/** The planner's time for a user event, compared with the real broadcast tree in virtual time. */
import { type PlanInputs, planInputs } from "@hearsay/sim";
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { latencySigma } from "@hearsay/sim/world/latency";
import { expect, test } from "vitest";
import { userEventGroup } from "../../packages/sim/src/plan/user-events.ts";

const senders = 9;

/** The median time until all members have an event: ms. */
function measure({ nodes, zones, config, latencyMs, zoneLatencyMs }: PlanInputs): number {
  const places = Array.from({ length: zones }, (_, zone) => zone);
  const medianMs = places.map((from) => places.map((to) => (from === to ? latencyMs : zoneLatencyMs)));
  const pool = new ExtendedPool({
    seed: 1,
    config,
    size: nodes,
    fidelity: "objects",
    zoneOf: (index) => index % zones,
    network: { latency: { kind: "zones", medianMs, sigma: latencySigma } },
  });
  const { world } = pool;
  const members = Array.from({ length: nodes }, (_, index) => ({ tags: { zone: `zone-${index % zones}` } }));
  Array.from(pool.converge(members));
  const times = pool.nodes.slice(0, senders).map((sender) => {
    const sentAt = world.now;
    const delays: number[] = [];
    world.onEvent = (_node, event, now) => {
      if (event.type === "user-event") delays.push(now - sentAt);
    };
    world.act(sender, (machine, now) => machine.userEvent("deploy", new Uint8Array(8), false, now));
    world.run(1000);
    expect(delays).toHaveLength(nodes);
    return Math.max(...delays);
  });
  return times.sort((a, b) => a - b)[senders >> 1]!;
}

test.each([
  ["slow gossip", planInputs(16, { config: { gossipIntervalMs: 1000, gossipNodes: 1 } })],
  ["100 members", planInputs(100)],
  ["long links", planInputs(30, { profile: "wan" })],
  ["zones", planInputs(48, { zones: 8 })],
])("with %s, an event takes the planned time within a factor of two", (_, inputs) => {
  const plannedMs = userEventGroup(inputs).figures[0]!.value!;
  const ratio = measure(inputs) / plannedMs;
  expect(ratio).toBeGreaterThan(1 / 2);
  expect(ratio).toBeLessThan(2);
});
