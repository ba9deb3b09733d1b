/** The failure detector of one node, which hears what the test wants. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { HeartbeatWatch } from "../../../detectors/protocol/phi/heartbeat-watch.ts";
import { ReplicatedState } from "../replicated-state.ts";
import { forged } from "../testing/forge.ts";
import { endpointOf, nameOf, wallStartMs } from "../testing/net.ts";

const members = [1, 2, 3, 4, 5];

function setUp() {
  const config = { heartbeatIntervalMs: 1000 };
  const state = new ReplicatedState({ name: nameOf(0), generation: 1, rng: new Rng(1), config });
  const watch = new HeartbeatWatch(state);
  watch.start(0, wallStartMs);
  for (const i of members) watch.setPeer(nameOf(i), endpointOf(i), "alive", 0);
  const receive = (parts: Parameters<typeof forged>[0], now: number) => {
    watch.handlePacket(endpointOf(1), forged({ rumour: true, ...parts }), now);
    while (watch.pollEvent());
  };
  const deltas = members.map((i) => ({
    owner: nameOf(i),
    generation: 1,
    from: 0,
    to: 0,
    lastGcVersion: 0,
    writes: [],
  }));
  receive({ deltas }, 0);
  const suspected: string[] = [];
  /** Each second, all but the silent members send a heartbeat. Timers fire at their latest time. */
  const run = (from: number, to: number, silent: readonly number[] = []) => {
    for (let now = from; now <= to; now += 50) {
      if (now % 1000 === 0) {
        const heard = members.filter((i) => !silent.includes(i));
        const heartbeats = heard.map((i) => ({ owner: nameOf(i), generation: 1, heartbeat: now / 1000 + 1 }));
        receive({ heartbeats }, now);
      }
      if (watch.latestDeadline(0) <= now) watch.handleTimeout(now);
      for (const change of watch.sweep(now)) suspected.push(`${change.suspected ? "" : "not "}${change.name}`);
    }
    return suspected.splice(0);
  };
  return { state, watch, run };
}

test("a silent member is suspected until it is heard again, or known to be dead", () => {
  const { watch, run } = setUp();
  expect(run(0, 60_000)).toEqual([]);
  expect(run(60_050, 160_000, [4, 5])).toEqual([nameOf(4), nameOf(5)]);
  watch.updatePeer({ name: nameOf(5), endpoint: endpointOf(5), alive: false }, 160_000);
  expect([watch.inspect(nameOf(5), 160_000), watch.phi(nameOf(4), 160_000) > 8]).toEqual([undefined, true]);
  // The heartbeats of a dead member change nothing.
  expect(run(160_050, 165_000)).toEqual([`not ${nameOf(4)}`]);
  expect(watch.inspect(nameOf(5), 165_000)).toBeUndefined();
});

test("no member is suspected when heartbeats are not needed any more", () => {
  const { watch, run } = setUp();
  run(0, 60_000);
  run(60_050, 160_000, [5]);
  watch.setHeartbeatsNeeded(false, 160_000);
  expect([watch.inspect(nameOf(1), 160_000), watch.phi(nameOf(5), 160_000)]).toEqual([undefined, 0]);
  expect(run(160_050, 300_000, members)).toEqual([]);
});

test("after a pause of this process, silence counts from its end", () => {
  const { watch, run } = setUp();
  run(0, 60_000);
  expect(run(90_000, 95_000, [5])).toEqual([]);
  expect(watch.inspect(nameOf(5), 95_000)!.silentMs).toBeLessThan(6000);
  expect(run(95_050, 200_000, [5])).toEqual([nameOf(5)]);
});
