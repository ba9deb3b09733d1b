/** Ended processes in simulated pools: how soon all members know, and what must not count as an ended process. */

import { plan, planInputs } from "@hearsay/sim";
import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, it } from "vitest";
import { ExtendedPool } from "../facade.ts";

/** A pool in which all members know and watch each other. */
function pool(size: number, options: Partial<ExtendedPoolOptions> = {}) {
  const made = new ExtendedPool({ seed: size, size, ...options });
  made.addConverged(size);
  made.world.run(8000);
  return made;
}

/** Names of the members that each running node holds as failed. */
function failedAt(made: ExtendedPool) {
  return made.living().map(({ machine }) =>
    machine.serf
      .members()
      .filter(({ status }) => status === "failed")
      .map(({ name }) => name),
  );
}

const none = (made: ExtendedPool) => made.living().map(() => []);

/** Member events of all nodes from now on, as "node type subject". */
function record(made: ExtendedPool) {
  const events: string[] = [];
  made.world.onEvent = (node, event) => {
    if (event.type === "member-join" || event.type === "member-leave" || event.type === "member-failed") {
      events.push(`${node.machine.name} ${event.type} ${event.member.name}`);
    }
  };
  return events;
}

describe("a process that ends", () => {
  it.each([2, 3, 10, 60])("is known to all of %i members after the grace time", (size) => {
    const made = pool(size);
    const victim = made.nodes[1]!;
    made.world.crash(victim);
    const tookMs = made.world.runUntil(() => made.agreed(), 9000, 5);
    expect(failedAt(made).every((names) => names.includes(victim.machine.name))).toBe(true);
    const group = plan(planInputs(size)).groups.find(({ key }) => key === "processCrash");
    expect(Math.abs(tookMs! - group!.figures[0]!.value!)).toBeLessThan(20);
    // A probe at that time leaves evidence, too.
    const refusal = made.nodes[0]!.machine.serf.why(victim.machine.name).find(({ type }) => type === "refused");
    const observers = refusal?.type === "refused" ? refusal.observers.split(", ") : [];
    expect(observers.length).toBeGreaterThanOrEqual(size === 2 ? 1 : 2);
  });

  it("is found as soon if many end at once", () => {
    const made = pool(30);
    const victims = made.nodes.filter(({ index }) => index % 3 === 0);
    for (const victim of victims) made.world.crash(victim);
    made.world.run(600);
    expect(failedAt(made).map((names) => names.length)).toEqual(made.living().map(() => victims.length));
  });

  it("is found as soon if it changed its tags just before", () => {
    const made = pool(12);
    const victim = made.nodes[5]!;
    made.setTags(victim, { role: "new" });
    made.world.run(2);
    made.world.crash(victim);
    expect(made.world.runUntil(() => made.agreed(), 9000, 5)).toBeLessThan(700);
  });

  it("is found by the suspicion timeout if only one member supports watching", () => {
    const made = pool(5, { extensions: (name) => (name < "node-2" ? {} : undefined) });
    made.world.crash(made.nodes[0]!);
    const tookMs = made.world.runUntil(() => made.agreed(), 60_000, 50);
    expect(tookMs).toBeGreaterThan(3500);
  });

  it("is found by failed probes if the grace time is 0", () => {
    const made = pool(5, { extensions: () => ({ crashGraceMs: 0 }) });
    expect(made.nodes[0]!.machine.serf.local().tags.hs).not.toContain("k");
    made.world.crash(made.nodes[1]!);
    expect(made.world.runUntil(() => made.agreed(), 60_000, 50)).toBeGreaterThan(3500);
  });
});

describe("not taken for an ended process:", () => {
  it("a host without power: silence is no refusal", () => {
    const made = pool(10);
    made.world.crash(made.nodes[3]!, { host: true });
    made.world.run(3500);
    expect(failedAt(made)).toEqual(none(made));
    expect(made.world.runUntil(() => made.agreed(), 60_000, 50)).toBeDefined();
  });

  it("a process that is paused for a second", () => {
    const made = pool(10);
    made.world.stall(made.nodes[3]!, 1000);
    const events = record(made);
    made.world.run(10_000);
    expect(events).toEqual([]);
  });

  it.each(["into", "from"] as const)(
    "a living process whose connections are reset %s it, while packets are lost",
    (way) => {
      const made = pool(30, { network: { loss: 0.2 } });
      const blocked = made.nodes.slice(0, 5);
      for (const node of blocked) made.world.resetStreams(node, way);
      made.world.run(60_000);
      // At this loss a refutation may miss a member, so deaths by a suspicion timeout are possible. It is at least 5.9 s.
      const takenForCrashed = made.nodes.flatMap(({ machine: judge }) =>
        made.nodes.flatMap(({ machine: { name } }) =>
          judge.serf
            .why(name)
            .filter((one) => one.type === "dead" && one.from === judge.name && one.suspectedForMs < 5900)
            .map(() => name),
        ),
      );
      // Rarely, a judge loses all its pings to a member that refuses connections: see the detectors' README.
      expect(takenForCrashed.length).toBeLessThanOrEqual(way === "into" ? 1 : 0);
      for (const name of takenForCrashed) {
        expect(blocked.map(({ machine }) => machine.name)).toContain(name);
        const hasRefuted = () => !failedAt(made).flat().includes(name);
        expect(made.world.runUntil(hasRefuted, 10_000, 100)).toBeDefined();
      }
    },
  );

  it("a planned stop with a restart soon after, twice with the same incarnation", () => {
    const made = pool(10);
    const events = record(made);
    for (let i = 0; i < 2; i++) {
      made.world.stop(made.nodes[3]!);
      made.world.run(700);
      expect(made.nodes[0]!.machine.isStopping("node-3")).toBe(true);
      made.restart(made.nodes[3]!, made.nodes[0]!);
      made.world.run(10_000);
      expect(made.nodes[0]!.machine.isStopping("node-3")).toBe(false);
    }
    expect(events.filter((event) => !event.startsWith("node-3 "))).toEqual([]);
  });

  it("a process that restarts within the grace time", () => {
    const made = pool(10);
    const events = record(made);
    made.world.crash(made.nodes[3]!);
    made.world.run(120);
    made.restart(made.nodes[3]!, made.nodes[0]!);
    made.world.run(10_000);
    expect(events.filter((event) => !event.startsWith("node-3 "))).toEqual([]);
  });
});

it("keeps three streams open at each node", () => {
  const made = pool(20);
  expect(made.nodes.map(({ traffic }) => traffic.streamsOpened)).toEqual(made.nodes.map(() => 3));
  made.world.run(5000);
  expect(made.nodes.map(({ traffic }) => traffic.streamsOpened)).toEqual(made.nodes.map(() => 3));
});
