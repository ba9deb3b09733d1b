/** Copies of packets in single machines: bad frames, and the paths that whole simulated nodes do not take. */
import { connectionMessageType, emptyBytes, MemberState, MessageType } from "@hearsay/core";
import { PacketCopies } from "@hearsay/mesh/connections/packet-copies";
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { expect, test } from "vitest";
import { causesAt, FramePool } from "./connection-pool.ts";

test.each([
  ["ends within its head", 5, ["lost"]],
  ["is longer than any UDP packet", 70_000, ["lost"]],
  ["has a malformed packet", 20, []],
])("a frame that %s is counted as a drop", (_, length, causes) => {
  const pool = new FramePool();
  pool.addConverged(2);
  const [a, b] = [pool.nodes[0]!, pool.nodes[1]!];
  const frame = new Uint8Array(length).fill(0x7f);
  frame.set([connectionMessageType, 3]);
  pool.world.act(a, (machine, now) => machine.run(now, () => machine.scope.connections.send("b", [frame])));
  pool.world.run(100);
  expect(Object.values(b.machine.swim.counters.drops).filter(Boolean)).toEqual([1]);
  expect(causesAt(b)).toEqual(causes);
});

test.each([true, false])("keepalives take their fast path only with UDP: %s", (hasUdp) => {
  const pool = new ExtendedPool({ seed: 1, extensions: () => ({ hostGraceMs: 500 }) });
  const { world } = pool;
  pool.addConverged(2);
  world.network.filter = () => hasUdp;
  world.run(3000);
  const { machine } = pool.nodes[0]!;
  const keepalives = machine.takeKeepalives!()!;
  const out = { buffer: new Uint8Array(machine.codec.maxPacketBytes), length: 0, to: machine.swim.endpoint };
  const copies = () => machine.scope.find(PacketCopies)?.sent ?? 0;
  const [before, dueAt] = [copies(), world.now + 250];
  expect(keepalives.pollTransmit(out, dueAt)).toBe(hasUdp);
  keepalives.handleTimeout(dueAt);
  machine.pollTransmit(out);
  expect(copies() - before).toBe(hasUdp ? 0 : 1);
});

test("a connection to a member's old address does not turn the member's move into a name conflict", () => {
  const pool = new FramePool();
  const { world } = pool;
  pool.addConverged(2);
  world.network.filter = () => false;
  world.run(3000);
  const [a, b] = [pool.nodes[0]!, pool.nodes[1]!];
  expect(a.machine.scope.copies?.lacksUdp("b")).toBe(true);
  // A third member passes the claim on, which does not prove that the old address is vacated.
  const { incarnation, meta, vsn, port } = b.machine.swim.local();
  const addr = Uint8Array.of(10, 9, 9, 9);
  const nodes = [{ name: "b", state: MemberState.alive, incarnation: incarnation + 2, addr, port, meta, vsn }];
  const list = { type: MessageType.pushPull, join: false, nodes, userState: emptyBytes };
  world.act(a, (machine, now) => machine.handleStreamRequest({ address: "10.0.0.3", port }, list, now));
  const addressOfB = () => a.machine.swim.member("b")?.endpoint.address;
  expect(addressOfB()).toBe(b.endpoint.address);
  expect(world.runUntil(() => addressOfB() === "10.9.9.9", 1000)).toBeDefined();
});
