/** `hostGraceMs` in simulated pools: how soon all members know of a lost host, and what must not count as one. */

import { crashMessageType, Rng } from "@hearsay/core";
import { encodeHostMessage } from "@hearsay/features/detectors/protocol/crash/host-messages";
import { keepaliveMs } from "@hearsay/features/detectors/protocol/crash/host-watch";
import { decodeReports, encodeReports, type ObserverReport } from "@hearsay/features/detectors/protocol/crash/messages";
import { plan, planInputs } from "@hearsay/sim";
import { type ExtendedNode, ExtendedPool, type ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import { addressOf } from "@hearsay/sim/pools/pool";
import { createTestPool } from "hearsay/testing";
import { describe, expect, it } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { isFullTier } from "../tiers.ts";

const on = { hostGraceMs: 500 };

/** A pool in which all members know and watch each other. `failures` has "observer subject" for each `member-failed`. */
function pool(size: number, options: Partial<ExtendedPoolOptions> = {}, perHost = 1) {
  const made = new ExtendedPool({ seed: size, size, extensions: () => on, ...options });
  const places = Array.from({ length: size }, (_, i) => ({
    addr: addressOf(Math.floor(i / perHost)),
    port: 7946 + (i % perHost),
  }));
  Array.from(made.converge(places));
  made.world.run(8000);
  const failures: string[] = [];
  made.world.onEvent = (node, event) => {
    if (event.type === "member-failed") failures.push(`${node.machine.name} ${event.member.name}`);
  };
  /** Cuts the power of these members, and returns the time until all others know. */
  const lose = (...victims: ExtendedNode[]) => {
    for (const victim of victims) made.world.crash(victim, { host: true });
    return made.world.runUntil(() => made.agreed(), 60_000, 5)!;
  };
  return { made, world: made.world, nodes: made.nodes, failures, lose };
}

const send = ({ world }: Pick<ExtendedPool, "world">, from: ExtendedNode, to: ExtendedNode, message: Uint8Array) =>
  world.act(from, (machine, now) => machine.run(now, () => machine.scope.send(to.endpoint, message)));

function silenceOf({ machine, endpoint }: ExtendedNode, ...observers: string[]): Uint8Array {
  const { name, incarnation } = machine.swim.local();
  const report: ObserverReport = { kind: "silence", name, incarnation, ageMs: 0, silentMs: 500, endpoint, observers };
  return encodeReports([report]);
}

describe("a lost host", () => {
  it.each([3, 10, 60])("is known to all of %i members within a second, as planned", (size) => {
    const { nodes, lose, failures } = pool(size);
    const tookMs = lose(nodes[1]!);
    const group = plan(planInputs(size, on)).groups.find(({ key }) => key === "hostLoss");
    // The plan has the median. The loss may happen at any time between two keepalives.
    expect(Math.abs(tookMs - group!.figures[0]!.value!)).toBeLessThan(keepaliveMs(on.hostGraceMs) / 2 + 20);
    expect(tookMs).toBeLessThan(1000);
    expect(failures).toHaveLength(size - 1);
  });

  it.each([0, 1, 2])("with four members is known as soon: host %i of three", (host) => {
    const { nodes, lose } = pool(12, {}, 4);
    expect(lose(...nodes.slice(4 * host, 4 * host + 4))).toBeLessThan(1000);
  });

  it.each(["off", "enforce"] as const)("is explained by `why`, with signed claims %s", async (signedClaims) => {
    const test = await createTestPool({ nodes: new Array(4).fill({ ...on, signedClaims }) });
    await test.advance("8s");
    test.crash(1, { powerCut: true });
    await test.advance("1s");
    for (const i of [0, 2, 3]) {
      expect(test.nodes[i]!.member("node-1")?.status).toBe("failed");
      expect(test.nodes[i]!.why("node-1")?.summary).toMatch(
        /its host did not answer for 500 ms \(observed by node-\d, node-\d/,
      );
    }
  });

  it("is found again after it has returned, and after its watchers have changed", () => {
    const { made, world, nodes, lose } = pool(6);
    for (const index of [1, 2, 1, 3, 4]) {
      expect(lose(nodes[index]!)).toBeLessThan(1000);
      made.restart(nodes[index]!, nodes[0]);
      world.run(10_000);
    }
  });

  it("is known as soon after a pause of its process, which is no long round trip", () => {
    for (const pauseMs of [700, 850, 1000]) {
      const { world, nodes, lose } = pool(3);
      world.stall(nodes[1]!, pauseMs);
      world.run(3000);
      expect(lose(nodes[1]!)).toBeLessThan(1000);
    }
  });

  it("gets the longer grace time of the member and its watchers", () => {
    const { nodes, lose } = pool(6, { extensions: (name) => ({ hostGraceMs: name === "node-1" ? 2000 : 500 }) });
    expect(lose(nodes[1]!)).toSatisfy((ms: number) => ms > 2000 && ms < 2500);
  });

  it("is known when the slower of its two watchers reports", () => {
    const { nodes, lose } = pool(3, { extensions: (name) => ({ hostGraceMs: name === "node-0" ? 2000 : 500 }) });
    expect(lose(nodes[1]!)).toBeLessThan(2500);
  });

  it("is left to SWIM if its member has the option off; such members and Serf agents learn of the others", () => {
    const settings = (name: string) => (name === "node-0" ? undefined : name === "node-1" ? {} : on);
    const { nodes, lose } = pool(8, { extensions: settings });
    expect(lose(nodes[2]!)).toBeLessThan(1500);
    for (const { machine } of nodes.slice(0, 2))
      expect(Object.entries(machine.swim.counters.drops).filter(([, count]) => count > 0)).toEqual([]);
    expect(lose(nodes[1]!)).toBeGreaterThan(4000);
  });

  it("is left to SWIM with one watcher, and with half of the pool no survivor fails", () => {
    const two = pool(8, {}, 4);
    expect(two.lose(...two.nodes.slice(4))).toBeGreaterThan(4000);
    const { nodes, lose, failures } = pool(20);
    expect(lose(...nodes.slice(10))).toBeDefined();
    expect(failures).toHaveLength(10 * 10);
  });
});

describe("no failure follows from", () => {
  it.each(["stall", "block"] as const)("a pause of each member in turn (%s)", (how) => {
    const { world, nodes, failures } = pool(6);
    for (const node of nodes) {
      world[how](node, 3000);
      world.run(9000);
    }
    expect(failures).toEqual([]);
  });

  it("a pause of all members at once, or short pauses of all at random times", () => {
    const { world, nodes, failures } = pool(6);
    for (const node of nodes) world.stall(node, 3000);
    world.run(6000);
    const rng = new Rng(1);
    for (let i = 0; i < 200; i++) {
      world.stall(nodes[rng.below(6)]!, rng.below(1200));
      world.run(200);
    }
    expect(failures).toEqual([]);
  });

  it("a pause behind a firewall that drops TCP", () => {
    const made = new ExtendedPool({ seed: 1, size: 6, extensions: () => on });
    made.world.network.segmentDelay = () => Number.POSITIVE_INFINITY;
    made.addConverged(6);
    made.world.run(8000);
    made.world.stall(made.nodes[1]!, 3000);
    expect(made.world.runUntil(() => !made.agreed(), 9000, 5)).toBeUndefined();
  });

  it("a pause of a member whose round trip exceeds the grace time", () => {
    const config = { probeIntervalMs: 5000, probeTimeoutMs: 3000 };
    const { world, nodes, failures } = pool(6, { config, network: { latency: { kind: "constant", ms: 400 } } });
    world.stall(nodes[1]!, 8000);
    world.run(20_000);
    expect(failures).toEqual([]);
  });

  // Keepalives go to the watchers in turns, so the spared watcher is the first, second or last to miss one.
  it.each([0, 1, 2])("a pause while only watcher %i of three can connect", (spared) => {
    for (const hostGraceMs of [500, 800, 1000]) {
      for (const seed of [1, 2, 3]) {
        const { world, nodes, failures } = pool(4, { seed, extensions: () => ({ hostGraceMs }) });
        for (const node of nodes.slice(0, 3)) if (node.index !== spared) world.network.cut(node, nodes[3]!);
        world.stall(nodes[3]!, 2000);
        world.run(3000);
        expect(failures, `grace time ${hostGraceMs} ms, seed ${seed}`).toEqual([]);
      }
    }
  });

  it("a pause behind a firewall that has begun to reject new connections", () => {
    const { world, nodes, failures } = pool(4);
    nodes[1]!.resetsInto = true;
    world.stall(nodes[1]!, 2000);
    world.run(3000);
    expect(failures).toEqual([]);
  });

  it.each([500, 800])("a link that is down for less than the grace time of %i ms", (hostGraceMs) => {
    const { world, nodes, failures } = pool(6, { extensions: () => ({ hostGraceMs }) });
    for (let i = 0; i < 12; i++) {
      world.partition([nodes[i % 6]!]);
      world.run(hostGraceMs - 10);
      world.heal();
      world.run(2000);
    }
    expect(failures).toEqual([]);
  });

  it.each([0, 1, 2, 3, 4, 5, 6])("one-way links from a member to all others but number %i", (spared) => {
    const { world, nodes, failures } = pool(8);
    for (const node of nodes.slice(0, 7)) if (node.index !== spared) world.network.cut(nodes[7]!, node);
    world.run(3000);
    expect(failures).toEqual([]);
  });
});

describe("members that are cut off", () => {
  it.each([1, 4])("declare nobody lost before SWIM does: %i on the host", (perHost) => {
    const { world, nodes, failures } = pool(12, {}, perHost);
    const cutOff = nodes.slice(0, perHost);
    const reports: unknown[] = [];
    for (const { scope } of cutOff.map(({ machine }) => machine)) {
      const send = scope.send.bind(scope);
      scope.send = (to, body) => {
        if (body[0] === crashMessageType) reports.push(...decodeReports(body)!);
        send(to, body);
      };
    }
    world.partition(cutOff);
    world.run(4000);
    expect(reports).toEqual([]);
    expect(failures.filter((line) => cutOff.some(({ machine }) => line.startsWith(machine.name)))).toEqual([]);
    expect(failures).toHaveLength(perHost * (12 - perHost));
  });

  it("report nothing while they receive nothing, although the others hear them", () => {
    const { world, nodes, failures } = pool(4);
    world.stall(nodes[0]!, 3000);
    for (const node of nodes.slice(1, 3)) node.ingressLoss = 1;
    world.network.uneven();
    world.run(3000);
    expect(failures).toEqual([]);
  });
});

describe("a false report", () => {
  it("has no effect on a member that answers", () => {
    const { world, nodes, failures } = pool(6);
    send({ world }, nodes[0]!, nodes[2]!, silenceOf(nodes[1]!, "node-0", "node-3"));
    world.run(5000);
    expect(failures).toEqual([]);
  });

  it("has no effect on a paused member whose host accepts connections", () => {
    const { world, nodes, failures } = pool(6);
    world.stall(nodes[1]!, 3000);
    world.run(700);
    send({ world }, nodes[0]!, nodes[2]!, silenceOf(nodes[1]!, "node-0", "node-3"));
    world.run(2000);
    expect(failures).toEqual([]);
  });

  it.each([
    ["two members of other hosts", ["node-2", "node-4"], on, true],
    ["one member", ["node-2"], on, false],
    ["two members of one host", ["node-4", "node-5"], on, false],
    ["a member and a stranger", ["node-2", "nobody"], on, false],
    ["a member of the same host and another", ["node-0", "node-2"], on, false],
    ["two members, if the subject has the option off", ["node-2", "node-4"], {}, false],
  ])("about a paused member that names %s", (_, observers, settings, isBelieved) => {
    const { world, nodes, failures } = pool(6, { extensions: (name) => (name === "node-1" ? settings : on) }, 2);
    // An accepted connection would refute the report.
    nodes[1]!.resetsInto = true;
    world.stall(nodes[1]!, 2000);
    send({ world }, nodes[2]!, nodes[3]!, silenceOf(nodes[1]!, ...observers));
    world.run(1000);
    expect(failures.length > 0).toBe(isBelieved);
  });

  it.each([
    ["off", "failed"],
    ["enforce", "alive"],
  ] as const)("without signatures, with signed claims %s, leaves a paused member %s", async (signedClaims, status) => {
    const test = await createTestPool({ nodes: new Array(4).fill({ ...on, signedClaims }) });
    await test.advance("8s");
    const { world } = test as MemoryPool as unknown as ExtendedPool;
    const [liar, subject, receiver] = world.nodes;
    const report = silenceOf(subject!, "node-0", "node-3");
    subject!.resetsInto = true;
    test.pause(1, "2s");
    send({ world }, liar!, receiver!, report);
    await test.advance("1s");
    expect(test.nodes[2]!.member("node-1")?.status).toBe(status);
  });
});

it("an answer from before a silence does not refute it", () => {
  const { world, nodes, failures } = pool(6);
  const silence = silenceOf(nodes[1]!, "node-2", "node-4");
  const answer = { ...(decodeReports(silence)![0] as ObserverReport), kind: "answer", ageMs: 3000 } as const;
  world.crash(nodes[1]!, { host: true });
  send({ world }, nodes[2]!, nodes[3]!, silence);
  world.run(100);
  send({ world }, nodes[2]!, nodes[3]!, encodeReports([answer]));
  world.run(200);
  expect(failures).toHaveLength(5);
});

describe("the cost", () => {
  it.each(isFullTier ? [3, 40] : [3, 12])(
    "at rest is what the planner adds, and at most 12 packets a second: %i members",
    (size) => {
      const rates = (settings: object) => {
        const { world, nodes } = pool(size, { extensions: () => settings });
        const before = nodes.map(({ traffic }) => traffic.packetsSent);
        world.run(20_000);
        return nodes.map(({ traffic }, i) => (traffic.packetsSent - before[i]!) / 20);
      };
      const [withIt, without] = [rates(on), rates({})];
      expect(Math.max(...withIt)).toBeLessThanOrEqual(12);
      const added = withIt.reduce((sum, rate, i) => sum + rate - without[i]!, 0) / size;
      const planned = (settings: object) => plan(planInputs(size, settings)).bandwidth.packetsPerSecond;
      expect(Math.abs(added - (planned(on) - planned({})))).toBeLessThan(0.5);
    },
  );

  it("of a long pause is a few connections in the listen queue", () => {
    const { world, nodes } = pool(6, { config: { streamPings: false, suspicionMult: 100, pushPullIntervalMs: 0 } });
    const opened = () => nodes.reduce((sum, { traffic }) => sum + traffic.streamsOpened, 0);
    const before = opened();
    world.stall(nodes[1]!, 90_000);
    world.run(89_000);
    expect(opened() - before).toSatisfy((count: number) => count >= 3 && count <= 12);
  });
});

it("counts malformed messages", () => {
  const { world, nodes } = pool(3);
  const ping = encodeHostMessage("ping", 7);
  for (const message of [ping.subarray(0, 7), ping.with(1, 3), ping]) send({ world }, nodes[0]!, nodes[1]!, message);
  world.run(100);
  expect(nodes[1]!.machine.swim.counters.drops).toMatchObject({ "extension-malformed": 2 });
});

it.each([
  [{ hostGraceMs: 100 }, "must be a number from 200 to 60000"],
  [{ hostGraceMs: 500, crashGraceMs: 0 }, "set crashGraceMs above 0"],
  [{ hostGraceMs: 500, state: false }, "state"],
])("refuses %o", async (options, text) => {
  await expect(createTestPool({ nodes: [options] })).rejects.toThrow(new RegExp(`hostGraceMs.*${text}`));
});
