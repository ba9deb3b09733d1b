/** A refused process learns the cause, and a false refusal changes nothing. */
import { MessageType } from "@hearsay/core";
import { PartialRefusal } from "@hearsay/features/identity/protocol/partial-refusal";
import { issueTicket } from "@hearsay/features/identity/protocol/ticket";
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import { Acceptance } from "@hearsay/mesh/acceptance";
import { expect, it } from "vitest";
import { encodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import { Sealer } from "../../packages/mesh/src/model/envelope.ts";
import type { ExtendedSerf, Facade } from "../facade.ts";
import { ExtendedPool } from "../facade.ts";
import { identities, keyPairOf, signerOf } from "../identities.ts";

const refusalOf = (machine: ExtendedSerf) => (machine as Facade).scope.get(Acceptance).cause;

const authority = signerOf("authority", 1);
const keyOf = (name: string) => keyPairOf(name).publicKey;
const ticketOf = (name: string, until = 2 ** 47, key = keyOf(name)) => issueTicket(authority, name, key, until);
const withAuthority = { authority: authority.publicKey };
const members = ["node-0", "node-1", "node-2"];
const listed = Object.fromEntries(members.map((name) => [name, keyOf(name)]));

/** Three members with this trust, and a process that joins them. `own` is undefined for one that signs nothing. */
function scene(trust: NonNullable<IdentitySettings["trust"]>, own: Partial<IdentitySettings> | undefined) {
  const signed = identities((name) => ({ trust, ticket: ticketOf(name), ...(members.includes(name) ? {} : own) }));
  const pool = new ExtendedPool({
    seed: 3,
    size: 4,
    extensions: (name) => (own || members.includes(name) ? signed(name) : {}),
  });
  const events: string[] = [];
  pool.world.onEvent = ({ machine }, event) => {
    if (event.type === "claim-unproven") events.push(`unproven ${event.name} ${event.reason}`);
    if (event.type === "refused") events.push(`told ${machine.name} ${event.reason}`);
    if (event.type === "acceptance") events.push(`verdict ${machine.name} ${event.cause}`);
  };
  for (let i = 0; i < 4; i++) {
    const node = pool.add();
    if (i > 0) pool.join(node, pool.nodes[0]!);
    pool.world.run(i < 3 ? 3000 : 200);
  }
  return { pool, events, newcomer: pool.nodes[3]! };
}

it.each<[string, Parameters<typeof scene>]>([
  ["no-key", [{}, undefined]],
  ["not-listed", [{ keys: listed, firstUse: false }, {}]],
  ["other-key", [{ keys: { "node-3": keyOf("earlier") } }, { trust: {} }]],
  ["revoked", [{ revoked: [keyOf("node-3")] }, { trust: {} }]],
  ["no-ticket", [withAuthority, { ticket: undefined }]],
  ["ticket-expired", [withAuthority, { ticket: ticketOf("node-3", 1000) }]],
  ["ticket-invalid", [withAuthority, { ticket: ticketOf("another", 2 ** 47, keyOf("node-3")) }]],
])("both sides know the cause %s within 0.2 s, and the process is told at a limited rate", (cause, settings) => {
  const { pool, events, newcomer } = scene(...settings);
  expect(refusalOf(newcomer.machine)).toBe(cause);
  pool.world.run(60_000);
  expect(new Set(events)).toEqual(new Set(["unproven", "told", "verdict"].map((what) => `${what} node-3 ${cause}`)));
  expect(events.filter((event) => event.startsWith("told")).length).toBeLessThanOrEqual(3 * 13);
  expect(events.filter((event) => event.startsWith("verdict"))).toHaveLength(1);
});

it("a process that refuses its seed, too, knows that it is refused; the seed stays accepted", () => {
  const { pool, newcomer } = scene(withAuthority, { ticket: undefined, trust: { firstUse: false } });
  pool.world.run(30_000);
  expect(newcomer.machine.swim.aliveCount).toBe(1);
  expect(pool.nodes.map(({ machine }) => refusalOf(machine))).toEqual([undefined, undefined, undefined, "no-ticket"]);
});

it("a refused process stays refused when the members that it asks are silent", () => {
  const { pool, events, newcomer } = scene(withAuthority, { ticket: undefined, trust: { firstUse: false } });
  pool.world.run(5000);
  for (const node of pool.nodes.slice(0, 3)) pool.world.stop(node);
  pool.world.run(60_000);
  expect(refusalOf(newcomer.machine)).toBe("no-ticket");
  expect(events.filter((event) => event.startsWith("verdict node-3"))).toHaveLength(1);
});

it("forged refusals leave an accepted node accepted, and cause few exchanges", () => {
  const { pool, events, newcomer } = scene({}, {});
  pool.world.run(10_000);
  const { machine } = newcomer;
  const refusal = encodeClaimMessage({ type: "refusal", reason: "revoked", key: keyOf("node-3"), name: "node-3" });
  const packet = machine.codec.encode({ type: MessageType.user, payload: new Sealer("node-0").seal(refusal) });
  const before = machine.swim.counters.pushPulls;
  for (let i = 0; i < 100; i++) {
    pool.world.act(newcomer, (_, now) => machine.handlePacket(pool.nodes[0]!.endpoint, packet, now));
    pool.world.run(100);
  }
  expect(new Set(events)).toEqual(new Set(["told node-3 revoked"]));
  expect(machine.swim.counters.pushPulls - before).toBeLessThanOrEqual(2 * 3 + 1);
});

it.each(["node-0", "stranger"])("a forged refusal by %s is not confirmed, and is then forgotten", (by) => {
  const { pool, newcomer } = scene({}, {});
  const partial = new PartialRefusal((newcomer.machine as Facade).scope);
  pool.world.act(newcomer, (_, now) => partial.onHint({ by, reason: "revoked" }, now));
  pool.world.run(16_000);
  pool.world.act(newcomer, (_, now) => partial.handleTimeout(now));
  pool.world.run(1000);
  expect([partial.confirmed, partial.nextDeadline()]).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

it.each(["off", "enforce"])("with %s, the second process with a name is refused, and the first never", (mode) => {
  let twins = 0;
  const signed = identities((name) => (name === "node-2" && twins++ > 0 ? { signer: signerOf("twin", 1) } : {}));
  const pool = new ExtendedPool({ seed: 4, size: 4, extensions: mode === "off" ? () => ({}) : signed });
  for (let i = 0; i < 4; i++) {
    const node = pool.add(i === 3 ? { name: "node-2" } : {});
    if (i > 0) pool.join(node, pool.nodes[0]!);
    pool.world.run(3000);
  }
  for (let s = 0; s < 120; s++) {
    expect(pool.nodes.map(({ machine }) => refusalOf(machine))).toEqual([
      undefined,
      undefined,
      undefined,
      "name-taken",
    ]);
    pool.world.run(1000);
  }
});

it("a running pool moves to an authority and renews its tickets, as the manual says, without a refusal", () => {
  let step: (name: string) => Partial<IdentitySettings> = () => ({});
  const pool = new ExtendedPool({ seed: 5, size: 3, extensions: identities((name) => step(name)) });
  for (let i = 0; i < 3; i++) pool.add();
  for (const node of pool.nodes.slice(1)) pool.join(node, pool.nodes[0]!);
  pool.world.run(5000);
  const events: string[] = [];
  pool.world.onEvent = (_, { type }) => void (/unproven|refused|acceptance|failed/.test(type) && events.push(type));
  const steps: (typeof step)[] = [
    (name) => ({ ticket: ticketOf(name, 2 ** 46) }),
    (name) => ({ ticket: ticketOf(name, 2 ** 46), trust: withAuthority }),
    (name) => ({ ticket: ticketOf(name), trust: withAuthority }),
  ];
  for (step of steps) {
    for (const node of pool.nodes) {
      pool.world.stop(node);
      pool.restart(node, pool.nodes[(node.index + 1) % 3]!);
      pool.world.run(10_000);
      expect(pool.agreed()).toBe(true);
    }
  }
  expect(events).toEqual([]);
});
