/** Signed claims under random faults, and with members that make random false claims. */
import { type Alive, type Dead, MessageType, Rng, type Suspect } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";
import { runSwarm } from "../machine-swarm/swarm.ts";

it.each([2, 17])("seed %i keeps all rules of the protocol", (seed) => {
  const { violations } = runSwarm({ seed, nodes: [5, 12], machines: "hearsay", extensions: identities() });
  expect(violations.map(({ checker, node, message }) => `${checker} ${node} ${message}`)).toEqual([]);
});

/** A random false claim about a member, from a member that has the pool's key. */
function falseClaim(rng: Rng, subject: ExtendedNode, others: readonly ExtendedNode[]): Alive | Dead | Suspect {
  const { name, incarnation, port, meta, vsn } = subject.machine.swim.local();
  const from = others[rng.below(others.length)]!.machine.name;
  const ahead = incarnation + rng.below(3);
  switch (rng.below(4)) {
    case 0:
      return { type: MessageType.suspect, node: name, incarnation: ahead, from };
    case 1:
      return { type: MessageType.dead, node: name, incarnation: ahead, from };
    case 2:
      return { type: MessageType.dead, node: name, incarnation: ahead, from: name };
    default:
      return {
        type: MessageType.alive,
        node: name,
        incarnation: incarnation + 1 + rng.below(3),
        addr: Uint8Array.of(10, 9, 0, 1 + rng.below(200)),
        port,
        meta,
        vsn,
      };
  }
}

describe.each([1, 10])("%i of 50 members make false claims", (count) => {
  it("no honest member removes a healthy one, and a crash is found", () => {
    const pool = new ExtendedPool({ seed: count, size: 50, extensions: identities() });
    pool.addConverged(50);
    pool.world.run(5000);
    const liars = pool.nodes.slice(50 - count);
    const honest = pool.nodes.slice(0, 50 - count);
    const removed: string[] = [];
    pool.world.onEvent = (node, event) => {
      if (!honest.includes(node) || !/^member-(leave|failed|reap)$/.test(event.type) || !("member" in event)) return;
      if (event.member.name !== "node-00") removed.push(`${node.machine.name} ${event.type} ${event.member.name}`);
    };
    const rng = new Rng(count);
    const lie = () => {
      for (const liar of liars) {
        const claim = falseClaim(rng, honest[1 + rng.below(honest.length - 1)]!, honest);
        const packet = liar.machine.codec.encode(claim);
        for (const node of honest) {
          if (node.alive && rng.below(4) === 0)
            pool.world.act(node, (machine, now) => machine.handlePacket(liar.endpoint, packet, now));
        }
      }
      pool.world.at(pool.world.now + 1000, lie);
    };
    lie();
    pool.world.run(15_000);
    expect(removed).toEqual([]);
    pool.world.crash(honest[0]!, { host: true });
    const isFound = () => honest.slice(1).every(({ machine }) => machine.serf.member("node-00")?.status === "failed");
    expect(pool.world.runUntil(isFound, 60_000, 100)).toBeLessThan(30_000);
    expect(removed).toEqual([]);
  });
});
