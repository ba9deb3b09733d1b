/** Data of all zones within one zone: how a leaving member hands them over. Several zones are in `sim/src/wide-state.full.test.ts`. */
import { Rng } from "@hearsay/core";
import type { ChannelEvent } from "@hearsay/features/channels/protocol/channels";
import { channelsIn, dataIn, type WideData } from "@hearsay/fleet/levels/protocol/testing/scope-calls";
import { beforeEach, expect, test } from "vitest";
import { Levels } from "../../packages/fleet/src/levels/protocol/levels.ts";
import { Network } from "../machine-network.ts";

const value = Uint8Array.of(1, 2);
let network: Network;
let all: Levels[];
let published: string[];

/** Members of one zone, none of which is a bridge. */
function zoneOf(count: number): readonly WideData[] {
  network = new Network();
  [all, published] = [[], []];
  network.onEvent = (n, event) => all[n]?.onLowerEvent(event, network.now);
  network.onTime = () => {
    for (const levels of all) if (levels.nextDeadline() <= network.now) levels.handleTimeout(network.now);
  };
  for (let n = 0; n < count; n++) {
    const lower = network.add({ hasLevels: true }, { zone: "eu" });
    const levels = new Levels(
      {
        name: lower.name,
        zone: "eu",
        region: "west",
        bridges: 0,
        host: {
          lower,
          upper: undefined,
          openUpper() {},
          closeUpper() {},
          run: (_, command) => command(network.now),
          onEvent: (event) => {
            for (const one of event.type === "scope-events" ? (event.events as ChannelEvent[]) : [])
              if (one.type === "channel-message") published.push(`${n} ${one.from} ${one.value}`);
          },
        },
      },
      new Rng(n),
    );
    levels.start(network.now);
    all.push(levels);
  }
  network.run(1000);
  return all.map((levels) => dataIn(levels.useScope("all"), network.now));
}

/** Runs until the handover of a member is over. Returns its result and the time that it took. */
function leave(state: WideData): readonly [string, number] {
  const since = network.now;
  state.beginLeaving(network.now);
  let result = state.handover(network.now);
  for (let i = 0; i < 300 && result === "running"; i++) {
    network.run(20);
    result = state.handover(network.now);
  }
  return [result, network.now - since];
}

let states: readonly WideData[];
beforeEach(() => {
  states = zoneOf(3);
});

test("keys and counters reach all members, and deletions, too", () => {
  const [a, b] = states as [WideData, WideData];
  a.setShared("k", value, network.now);
  a.addTo("jobs", 3, network.now);
  b.addTo("jobs", 4, network.now);
  network.run(5000);
  expect(states.map((one) => [one.state.getShared("k")?.value, one.counterInstances.value("jobs")])).toEqual(
    states.map(() => [value, 7n]),
  );
  expect([b.deleteShared("k", network.now), b.deleteShared("other", network.now)]).toEqual([true, false]);
  expect([b.deleteCounter("jobs", network.now), b.deleteCounter("other", network.now)]).toEqual([true, false]);
  network.run(5000);
  expect(states.map((one) => [one.state.getShared("k"), one.counterInstances.value("jobs")])).toEqual(
    states.map(() => [undefined, 0n]),
  );
  expect(states.map((one) => one.drops())).toEqual([{}, {}, {}]);
  expect(all.flatMap(({ drops }) => Object.values(drops)).every((count) => count === 0)).toBe(true);
});

test("a member that leaves hands over what it has just written, and confirms nothing afterwards", () => {
  const [a, b, c] = states as [WideData, WideData, WideData];
  expect(leave(b)).toEqual(["done", 0]);
  a.setShared("late", value, network.now);
  a.addTo("jobs", 3, network.now);
  const [result, tookMs] = leave(a);
  expect([result, tookMs < 1000]).toEqual(["done", true]);
  expect([c.state.getShared("late")?.value, c.counterInstances.value("jobs")]).toEqual([value, 3n]);
  // No member is left that would take the data of this one.
  c.setShared("later", value, network.now);
  expect(leave(c)[0]).toBe("lost");
});

test("a channel of all zones works within one", () => {
  const [a, b] = all.map((levels) => channelsIn(levels.useScope("all"), network.now));
  b!.subscribe("news", network.now);
  network.run(2000);
  a!.publish("news", value, network.now);
  network.run(1000);
  expect(published).toEqual(["1 n0.eu 1,2"]);
  b!.unsubscribe("news", network.now);
  a!.publish("news", value, network.now);
  network.run(2000);
  expect([published.length, a!.drops]).toEqual([1, { malformed: 0, unsent: 0, full: 0 }]);
});

test("keys of the region reach its members, apart from those of all zones", () => {
  const regional = all.map((levels) => dataIn(levels.useScope("region"), network.now));
  regional[0]!.setShared("k", value, network.now);
  network.run(5000);
  expect(regional.map(({ state }) => state.getShared("k")?.value)).toEqual([value, value, value]);
  expect(states.map(({ state }) => state.getShared("k"))).toEqual([undefined, undefined, undefined]);
});
