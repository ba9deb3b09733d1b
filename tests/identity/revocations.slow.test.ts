/** Keys that the authority of a pool revokes while it runs. */

import { issueRevocation } from "@hearsay/features/identity/protocol/revocation";
import { issueTicket } from "@hearsay/features/identity/protocol/ticket";
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import { describe, expect, it } from "vitest";
import { ExtendedPool } from "../facade.ts";
import { identities, keyPairOf, signerOf } from "../identities.ts";

const authority = signerOf("authority", 1);
const year = 365 * 24 * 3600 * 1000;
const validUntil = 1_790_000_000_000 + year;
const trust = { authority: authority.publicKey };
const ticketOf = (name: string, seed = name, until = validUntil) =>
  issueTicket(authority, name, keyPairOf(seed).publicKey, until);
const revocationOf = (seed: string) => issueRevocation(authority, keyPairOf(seed).publicKey);

/** A pool with an authority, whose nodes have joined through the first one. */
function admitted(
  size: number,
  settings: (name: string) => Partial<IdentitySettings> = () => ({}),
  unsigned: readonly string[] = [],
) {
  const signed = identities((name) => ({ trust: { ...trust, unsigned }, ticket: ticketOf(name), ...settings(name) }));
  const extensions = (name: string) => (unsigned.includes(name) ? undefined : signed(name));
  const pool = new ExtendedPool({ seed: size, size: size + 1, extensions });
  for (let i = 0; i < size; i++) {
    const node = pool.add();
    if (i > 0) pool.join(node, pool.nodes[0]!);
    pool.world.run(200);
  }
  expect(pool.world.runUntil(() => pool.agreed(), 10_000, 50)).toBeDefined();
  pool.world.run(3000);
  return pool;
}

/** Events from now on, as "node type subject". */
function record(pool: ExtendedPool) {
  const events: string[] = [];
  pool.world.onEvent = ({ machine }, event) => {
    if (event.type === "claim-unproven") events.push(`${machine.name} ${event.reason} ${event.name}`);
    else if (event.type === "key-revoked") events.push(`${machine.name} ${event.type} ${event.names}`);
    else if (/^member-(join|leave|failed|update|reap)$/.test(event.type) && "member" in event)
      events.push(`${machine.name} ${event.type} ${event.member.name}`);
  };
  return events;
}

const statuses = (pool: ExtendedPool, name: string) =>
  pool
    .living()
    .filter(({ machine }) => machine.name !== name)
    .map(({ machine }) => machine.serf.member(name)?.status);

const revoke = (pool: ExtendedPool, index: number, revocation: Uint8Array) =>
  pool.world.act(pool.nodes[index]!, (machine, now) => machine.revokeKey(revocation, now));

describe("a revoked key", () => {
  it("excludes its member everywhere within a second, and for good", () => {
    const pool = admitted(6);
    const events = record(pool);
    expect(revoke(pool, 1, revocationOf("node-3"))).toBe("new");
    pool.world.run(1000);
    expect(statuses(pool, "node-3")).toEqual(["left", "left", "left", "left", "left"]);
    pool.world.run(30_000);
    expect(statuses(pool, "node-3")).toEqual(["left", "left", "left", "left", "left"]);
    const changes = events.filter((event) => event.includes("member-"));
    expect(changes.sort()).toEqual([0, 1, 2, 4, 5].map((i) => `node-${i} member-leave node-3`));
    expect(events).toContain("node-3 key-revoked node-3");
    expect(events.join()).not.toMatch(/denied|no-answer|other-key/);
  });

  it("is known to the others if its first member ends at once", () => {
    const pool = admitted(4);
    revoke(pool, 1, revocationOf("node-3"));
    pool.world.crash(pool.nodes[1]!);
    pool.world.run(1000);
    expect([0, 2].map((i) => pool.nodes[i]!.machine.serf.member("node-3")?.status)).toEqual(["left", "left"]);
  });

  it("reaches members that join or return later", () => {
    const pool = admitted(5);
    const [cut, ...others] = pool.nodes;
    pool.world.partition([cut!], others);
    pool.world.run(30_000);
    revoke(pool, 1, revocationOf("node-3"));
    pool.world.run(1000);
    pool.world.heal();
    const newcomer = pool.add();
    // Through the excluded member, which still accepts connections.
    pool.join(newcomer, pool.nodes[3]!);
    const hasLearnt = () =>
      [cut!, newcomer].every(({ machine }) => machine.identity()!.revoked().length === 1) &&
      statuses(pool, "node-3").every((status) => status !== "alive");
    expect(pool.world.runUntil(hasLearnt, 60_000, 100)).toBeDefined();
  });

  it("stays revoked after all members have restarted", () => {
    let saved: readonly Uint8Array[] = [];
    const pool = admitted(3, () => ({ revocations: saved }));
    revoke(pool, 0, revocationOf("node-2"));
    pool.world.run(1000);
    saved = pool.nodes[1]!.machine.revocations();
    for (const node of pool.nodes) pool.world.crash(node);
    for (const node of pool.nodes) pool.restart(node, pool.nodes[0]!);
    pool.world.run(10_000);
    expect(pool.nodes[1]!.machine.swim.member("node-0")?.state).toBe("alive");
    expect(statuses(pool, "node-2")).toEqual([undefined, undefined]);
  });

  it("is reported in the mode observe, and its member stays", () => {
    const pool = admitted(3, () => ({ mode: "observe" }));
    const events = record(pool);
    revoke(pool, 0, revocationOf("node-2"));
    pool.setTags(pool.nodes[2]!, { role: "web" });
    pool.world.run(10_000);
    expect(statuses(pool, "node-2")).toEqual(["alive", "alive"]);
    expect(pool.nodes[1]!.machine.hasProven(pool.nodes[1]!.machine.serf.member("node-2")!)).toBe(false);
    expect(events).toContain("node-1 key-revoked node-2");
    expect(events).toContain("node-1 revoked node-2");
  });

  it("causes one failure and return at Serf agents and members of the mode observe", () => {
    const others = ["node-4", "node-5"];
    const pool = admitted(6, (name) => (name === "node-3" ? { mode: "observe" } : {}), others);
    const events = record(pool);
    revoke(pool, 0, revocationOf("node-2"));
    pool.world.run(30_000);
    expect(statuses(pool, "node-2")).toEqual(["left", "left", "alive", "alive", "alive"]);
    const seen = (name: string) => events.filter((event) => event.startsWith(`${name} member-`));
    for (const name of others)
      expect(seen(name)).toEqual([`${name} member-failed node-2`, `${name} member-join node-2`]);
  });

  it("frees the name for a new key with a ticket", () => {
    let seed = "node-2";
    const signer = (name: string) =>
      name === "node-2" ? { signer: signerOf(seed, 1), ticket: ticketOf(name, seed) } : {};
    const pool = admitted(3, signer);
    revoke(pool, 0, revocationOf("node-2"));
    pool.world.run(1000);
    pool.world.crash(pool.nodes[2]!);
    seed = "new";
    pool.restart(pool.nodes[2]!, pool.nodes[0]!);
    pool.world.run(10_000);
    expect(statuses(pool, "node-2")).toEqual(["alive", "alive"]);
  });

  it("is known only to members with the authority, and the others count no errors", () => {
    const pool = admitted(4, (name) => (name === "node-1" ? { trust: {} } : {}));
    revoke(pool, 0, revocationOf("node-3"));
    pool.world.run(70_000);
    const [, without] = pool.nodes;
    expect(without!.machine.identity()!.revoked()).toEqual([]);
    expect(without!.machine.swim.counters.drops).not.toHaveProperty("extension-malformed");
    expect(pool.nodes[2]!.machine.serf.member("node-3")?.status).toBe("left");
  });
});

it("only the authority can revoke a key, once", () => {
  const pool = admitted(2);
  const genuine = revocationOf("node-1");
  const ofAnother = issueRevocation(signerOf("node-0", 1), keyPairOf("node-1").publicKey);
  const aboutAnother = Uint8Array.of(...ofAnother.subarray(0, 43), ...revocationOf("x").subarray(43));
  for (const forged of [ofAnother, aboutAnother, genuine.subarray(1)]) expect(revoke(pool, 0, forged)).toBe("invalid");
  expect(statuses(pool, "node-1")).toEqual(["alive"]);
  expect([revoke(pool, 0, genuine), revoke(pool, 0, genuine)]).toEqual(["new", "known"]);
});
