import { lanConfig, type MemberStateName, type MemberView, type SwimEvent } from "@hearsay/core";
import { Clocks, NetworkNode } from "@hearsay/sim/world/sim-node";
import { describe, expect, it } from "vitest";
import type { Step, Watched } from "./checker.ts";
import { Opinions } from "./opinions.ts";

const { gossipToTheDeadMs } = lanConfig;

/** Records one node's opinions of the member "m", at given times. */
function watch(config = lanConfig) {
  const steps: Step[] = [];
  const opinions = new Opinions(config, (step) => steps.push(step));
  const clocks = new Clocks();
  const place = new NetworkNode(0, { address: "10.0.0.1", port: 7946 }, 0, clocks);
  const node = { place, name: "n", statuses: undefined, startedAt: 0 } as Partial<Watched> as Watched;
  const view = (state: MemberStateName, incarnation: number, since: number, host = 2): MemberView => ({
    name: "m",
    addr: Uint8Array.of(10, 0, 0, host),
    port: 7946,
    endpoint: { address: `10.0.0.${host}`, port: 7946 },
    meta: new Uint8Array(0),
    vsn: new Uint8Array(6),
    incarnation,
    state,
    since,
  });
  const event = (at: number, swimEvent: SwimEvent) => {
    clocks.lastClockMs[0] = at;
    opinions.onEvent(node, swimEvent);
    return steps.at(-1)!;
  };
  return {
    steps,
    look(at: number, ...members: MemberView[]) {
      clocks.lastClockMs[0] = at;
      opinions.onLook(node, members);
      return steps.at(-1)!;
    },
    joins: (at: number, incarnation: number, host = 2) =>
      event(at, { type: "member-join", member: view("alive", incarnation, at, host) }),
    dies: (at: number, incarnation: number) =>
      event(at, {
        type: "evidence",
        name: "m",
        evidence: { type: "dead", at, incarnation, from: "n", suspectedForMs: 1 },
      }),
    leaves: (at: number, incarnation: number) =>
      event(at, { type: "evidence", name: "m", evidence: { type: "left", at, incarnation, from: "m" } }),
    view,
  };
}

describe("an incarnation may start again", () => {
  it("after the death was forgotten by the node's own clock, and not before", () => {
    for (const [afterMs, exemption] of [
      [gossipToTheDeadMs, undefined],
      [gossipToTheDeadMs + 1, "forgotten"],
    ] as const) {
      const seen = watch();
      seen.joins(0, 3);
      seen.dies(1000, 3);
      expect(seen.joins(1000 + afterMs, 1)).toMatchObject({ exemption, before: { state: "dead", incarnation: 3 } });
    }
  });

  it("but not when the list has lost the member too early", () => {
    const seen = watch();
    seen.look(0, seen.view("dead", 3, 0));
    seen.look(500);
    expect(seen.joins(1000, 1).exemption).toBeUndefined();
  });

  it("but not when an alive member has vanished from the list", () => {
    const seen = watch();
    seen.look(0, seen.view("alive", 3, 0));
    seen.look(100_000);
    expect(seen.look(200_000, seen.view("alive", 2, 150_000)).exemption).toBeUndefined();
  });

  it("at another address, if the name is free", () => {
    const seen = watch();
    seen.joins(0, 3);
    seen.dies(1000, 3);
    expect(seen.joins(1100, 1, 9).exemption).toBe("moved");
    seen.leaves(2000, 1);
    expect(seen.joins(2000, 1, 5).exemption).toBe("moved");
    seen.dies(3000, 1);
    expect(seen.joins(3100, 1, 5).exemption).toBeUndefined();
  });

  it("at another address, for a dead member only after the reclaim time", () => {
    for (const [afterMs, exemption] of [
      [4999, undefined],
      [5000, "moved"],
    ] as const) {
      const seen = watch({ ...lanConfig, deadNodeReclaimMs: 5000 });
      seen.joins(0, 3);
      seen.dies(1000, 3);
      expect(seen.joins(1000 + afterMs, 1, 9).exemption).toBe(exemption);
    }
  });

  it("but not at another address for an alive member", () => {
    const seen = watch();
    seen.joins(0, 3);
    expect(seen.joins(1000, 1, 9)).toMatchObject({ exemption: undefined, after: { incarnation: 1 } });
  });
});

it("reports each change as one step, whether from events or from the list", () => {
  const seen = watch();
  seen.joins(0, 1);
  seen.look(10, seen.view("alive", 1, 0));
  seen.dies(20, 1);
  seen.look(30, seen.view("dead", 1, 20));
  expect(seen.steps.map(({ before, after }) => [before?.state, after.state])).toEqual([
    [undefined, "alive"],
    ["alive", "dead"],
  ]);
});
