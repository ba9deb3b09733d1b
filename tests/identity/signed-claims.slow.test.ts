/** Pools whose members sign their claims: they work as others do. */

import { issueTicket } from "@hearsay/features/identity/protocol/ticket";
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, it } from "vitest";
import { Trust } from "../../packages/features/src/identity/protocol/trust.ts";
import { ExtendedPool } from "../facade.ts";
import { identities, keyPairOf, signerOf } from "../identities.ts";

const modes = ["observe", "enforce"] as const;

/** A pool whose nodes have joined through the first one. */
function joined(size: number, identity: Partial<IdentitySettings>, options: Partial<ExtendedPoolOptions> = {}) {
  const pool = new ExtendedPool({ seed: size, size, extensions: identities(identity), ...options });
  for (let i = 0; i < size; i++) {
    const node = pool.add();
    if (i > 0) pool.join(node, pool.nodes[0]!);
    pool.world.run(200);
  }
  expect(pool.world.runUntil(() => pool.agreed(), 10_000, 50)).toBeDefined();
  pool.world.run(3000);
  return pool;
}

/** Member events and reports from now on, as "node type subject". */
function record(pool: ExtendedPool) {
  const events: string[] = [];
  pool.world.onEvent = ({ machine }, event) => {
    if (event.type === "claim-unproven") events.push(`${machine.name} ${event.reason} ${event.name}`);
    else if (/^member-(join|leave|failed|update|reap)$/.test(event.type) && "member" in event)
      events.push(`${machine.name} ${event.type} ${event.member.name}`);
  };
  return events;
}

/** The statuses of one member at all running nodes but itself, without repetitions. */
const statusesOf = (pool: ExtendedPool, name: string) => [
  ...new Set(
    pool
      .living()
      .filter(({ machine }) => machine.name !== name)
      .map(({ machine }) => machine.serf.member(name)?.status ?? "unknown"),
  ),
];

const hasProven = (pool: ExtendedPool) =>
  pool.living().every(({ machine }) =>
    machine.serf
      .members()
      .filter(({ name }) => name !== machine.name)
      .every((member) => machine.hasProven(member)),
  );

describe.each(modes)("signed claims in the mode %s", (mode) => {
  it("all members prove themselves when they join, and report nothing", () => {
    const pool = new ExtendedPool({ seed: 4, size: 20, extensions: identities({ mode }) });
    const events = record(pool);
    for (let i = 0; i < 20; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[0]!);
    }
    expect(pool.world.runUntil(() => pool.agreed(), 10_000, 50)).toBeDefined();
    pool.world.run(10_000);
    expect(hasProven(pool)).toBe(true);
    expect(events.filter((event) => !event.includes("member-join"))).toEqual([]);
  });

  it("new tags reach all members within a second", () => {
    const pool = joined(12, { mode });
    pool.setTags(pool.nodes[3]!, { role: "web" });
    pool.world.run(1000);
    for (const { machine } of pool.nodes) expect(machine.serf.member("node-03")!.tags.role).toBe("web");
    expect(hasProven(pool)).toBe(true);
  });

  it("a member that leaves has left, and returns", () => {
    const pool = joined(8, { mode });
    const events = record(pool);
    const leaver = pool.nodes[3]!;
    pool.leave(leaver);
    pool.world.run(6000);
    pool.world.crash(leaver);
    pool.world.run(20_000);
    expect(statusesOf(pool, "node-3")).toEqual(["left"]);
    expect(events.filter((event) => event.includes("failed"))).toEqual([]);
    pool.restart(leaver, pool.nodes[0]!);
    pool.world.run(5000);
    expect(statusesOf(pool, "node-3")).toEqual(["alive"]);
    expect(pool.agreed()).toBe(true);
  });

  it("a crashed member fails, and returns with the same key", () => {
    const pool = joined(8, { mode });
    pool.world.crash(pool.nodes[3]!, { host: true });
    expect(pool.world.runUntil(() => pool.agreed(), 30_000, 50)).toBeDefined();
    expect(statusesOf(pool, "node-3")).toEqual(["failed"]);
    pool.restart(pool.nodes[3]!, pool.nodes[0]!);
    pool.world.run(5000);
    expect(statusesOf(pool, "node-3")).toEqual(["alive"]);
  });

  it("the end of a process is known within a second", () => {
    const pool = joined(12, { mode });
    pool.world.run(8000);
    pool.world.crash(pool.nodes[3]!);
    expect(pool.world.runUntil(() => pool.agreed(), 20_000, 10)).toBeLessThan(1000);
  });

  it("a member returns under a new address", () => {
    const pool = joined(6, { mode });
    pool.world.crash(pool.nodes[3]!);
    const moved = pool.add({ name: "node-3" });
    pool.join(moved, pool.nodes[0]!);
    pool.world.run(10_000);
    for (const { machine } of pool.living())
      expect(machine.serf.member("node-3")).toMatchObject({ status: "alive", endpoint: moved.endpoint });
  });

  it("the halves of a partition find each other again", () => {
    const pool = joined(10, { mode });
    pool.world.partition(pool.nodes.slice(0, 4), pool.nodes.slice(4));
    pool.world.run(120_000);
    expect(pool.nodes[0]!.machine.swim.aliveCount).toBe(4);
    pool.world.heal();
    expect(pool.world.runUntil(() => pool.agreed(), 120_000, 100)).toBeDefined();
  });

  it("Serf members are believed if they are listed", () => {
    const signed = identities({ mode, trust: { unsigned: ["node-0", "node-1"] } });
    const pool = new ExtendedPool({
      seed: 3,
      size: 6,
      extensions: (name) => (name < "node-2" ? undefined : signed(name)),
    });
    const events = record(pool);
    for (let i = 0; i < 6; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[i === 1 ? 0 : i % 2]!);
      pool.world.run(300);
    }
    expect(pool.world.runUntil(() => pool.agreed(), 20_000, 50)).toBeDefined();
    pool.world.run(60_000);
    expect(pool.agreed()).toBe(true);
    expect(events.filter((event) => !event.includes("member-join"))).toEqual([]);
  });
});

describe("trust", () => {
  const knows = (pool: ExtendedPool, index: number, name: string) =>
    pool.nodes[index]!.machine.swim.member(name)?.state === "alive";

  it("a name keeps the key that it used first, until its entry is removed", () => {
    const signed = identities();
    let seed = "node-3";
    const extensions = (name: string) =>
      name === "node-3" ? identities({ signer: signerOf(seed, 1) })(name) : signed(name);
    const pool = joined(5, {}, { extensions });
    pool.world.crash(pool.nodes[3]!);
    pool.world.run(20_000);
    const events = record(pool);
    seed = "new key";
    pool.restart(pool.nodes[3]!, pool.nodes[0]!);
    pool.world.run(20_000);
    expect(knows(pool, 0, "node-3")).toBe(false);
    expect(events).toContain("node-0 other-key node-3");
    for (const node of pool.living()) pool.world.act(node, (machine, now) => machine.forceLeave("node-3", true, now));
    pool.world.run(60_000);
    expect(knows(pool, 0, "node-3")).toBe(true);
  });

  it.each([
    { keys: {}, isDeceived: true },
    { keys: { "node-3": keyPairOf("node-3").publicKey }, isDeceived: false },
  ])("a node that has just started, with the keys $keys, believes another process: $isDeceived", (given) => {
    const signed = identities({ trust: { keys: given.keys } });
    let hasImpostor = false;
    const extensions = (name: string) =>
      name === "node-3" && hasImpostor ? identities({ signer: signerOf("impostor", 1) })(name) : signed(name);
    const pool = joined(5, {}, { extensions });
    pool.world.crash(pool.nodes[3]!);
    pool.world.run(60_000);
    pool.join(pool.add(), pool.nodes[0]!);
    pool.world.run(3000);
    hasImpostor = true;
    pool.join(pool.add({ name: "node-3" }), pool.nodes[0]!);
    pool.world.run(10_000);
    expect(knows(pool, 0, "node-3")).toBe(false);
    expect(knows(pool, 5, "node-3")).toBe(given.isDeceived);
  });

  it("a listed name has only the listed key", () => {
    const keys = { "node-1": keyPairOf("node-1").publicKey, "node-2": keyPairOf("another").publicKey };
    const pool = new ExtendedPool({ seed: 5, size: 4, extensions: identities({ trust: { keys } }) });
    const events = record(pool);
    for (let i = 0; i < 4; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[0]!);
    }
    pool.world.run(10_000);
    expect([1, 2, 3].map((i) => knows(pool, 0, `node-${i}`))).toEqual([true, false, true]);
    expect(events).toContain("node-0 other-key node-2");
  });

  it("an authority admits members by tickets", () => {
    const authority = signerOf("authority", 1);
    const year = 365 * 24 * 3600 * 1000;
    const now = 1_790_000_000_000;
    const grant = (name: string, until: number) => issueTicket(authority, name, keyPairOf(name).publicKey, until);
    const tickets: Readonly<Record<string, Uint8Array>> = {
      "node-0": grant("node-0", now + year),
      "node-1": grant("node-1", now + year),
      // Expired, of another member, and of another authority.
      "node-2": grant("node-2", now - 1),
      "node-3": grant("node-1", now + year),
      "node-4": issueTicket(signerOf("other", 1), "node-4", keyPairOf("node-4").publicKey, now + year),
    };
    const trust = { authority: authority.publicKey };
    const extensions = identities((name) => ({ trust, ticket: tickets[name] }));
    const pool = new ExtendedPool({ seed: 5, size: 6, extensions });
    for (let i = 0; i < 6; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[0]!);
    }
    pool.world.run(10_000);
    expect([1, 2, 3, 4, 5].map((i) => knows(pool, 0, `node-${i}`))).toEqual([true, false, false, false, false]);
  });

  it("a revoked key has no name, also with a ticket or in the list of keys", () => {
    const trust = new Trust({ authority: "x", keys: { b: "stolen" }, revoked: ["stolen"] });
    expect([trust.admit("a", "stolen", 10), trust.admit("b", "stolen", 10), trust.admit("a", "own", 10)]).toEqual([
      false,
      false,
      true,
    ]);
  });

  it("a later ticket gives a name to another key", () => {
    const trust = new Trust({ authority: "x" });
    expect(trust.admit("a", "old", 0)).toBe(false);
    expect(trust.admit("a", "old", 10)).toBe(true);
    expect(trust.admit("a", "new", 10)).toBe(false);
    expect(trust.admit("a", "new", 11)).toBe(true);
    expect(trust.admit("a", "old", 10)).toBe(false);
    expect(trust.keyOf("a")).toBe("new");
  });

  it("without trust on first use, only listed names are members", () => {
    const trust = { firstUse: false, keys: { "node-1": keyPairOf("node-1").publicKey } };
    const pool = new ExtendedPool({ seed: 5, size: 4, extensions: identities({ trust }) });
    for (let i = 0; i < 4; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[0]!);
    }
    pool.world.run(10_000);
    expect([1, 2, 3].map((i) => knows(pool, 0, `node-${i}`))).toEqual([true, false, false]);
  });
});
