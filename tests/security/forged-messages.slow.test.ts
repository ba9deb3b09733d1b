/** Forged or corrupted messages that must have no effect. Each of these cases was once a bug. */
import { describe, expect, it } from "vitest";
import type { Alive, PushPullNode } from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";
import { Swarm, type SwimNode } from "../swarm.ts";

const emptyState = new Uint8Array(0);

function pool(seed: number, n: number): Swarm {
  const swarm = new Swarm(seed);
  for (let i = 0; i < n; i++) swarm.add();
  for (const node of swarm.nodes.slice(1)) swarm.join(node, swarm.nodes[0]!);
  if (swarm.world.runUntil(() => swarm.agreed(), 20_000) === undefined) throw new Error("never came up");
  swarm.world.run(5000);
  for (const node of swarm.nodes) node.events.length = 0;
  return swarm;
}

const leavesSeen = (nodes: readonly SwimNode[], name: string) =>
  nodes
    .flatMap(({ events }) => events)
    .filter(({ event }) => event.type === "member-leave" && event.member.name === name).length;

describe("incarnations at the end of their range", () => {
  const me = (incarnation: number): Alive => ({
    ...aliveOf(1, { node: "me", incarnation, addr: Uint8Array.of(127, 0, 0, 1) }),
    vsn: null,
  });

  it.each([0xffff_ffff, 0xffff_fffe, 0xffff_0000])("an alive message with %i changes nothing", (incarnation) => {
    const solo = new Solo();
    solo.meet(2);
    solo.receive(me(incarnation));
    expect(solo.swim.local().incarnation).toBe(1);
    expect(solo.swim.counters.drops["incarnation-wrap"]).toBe(1);
  });

  it("suspect and dead messages cannot raise this node's incarnation to a value that it cannot refute", () => {
    const solo = new Solo();
    solo.meet(2);
    for (const incarnation of [0xffff_fffe, 0xffff_ffff]) {
      solo.receive({ type: 3, node: "me", incarnation, from: "n2" });
      solo.receive({ type: 5, node: "me", incarnation, from: "n2" });
    }
    expect(solo.swim.local().incarnation).toBe(1);
    solo.swim.updateMeta(Uint8Array.of(1), solo.now);
    expect(solo.swim.local().incarnation).toBe(2);
  });

  it("nor can an alive message with this node's name and another address", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.receive({ ...me(0xffff_fffe), addr: Uint8Array.of(127, 0, 0, 77) });
    solo.advance(5000);
    expect(solo.swim.local().incarnation).toBe(1);
  });

  it("other members are protected in the same way, and can refute a claim at the limit", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.receive({ type: 3, node: "n2", incarnation: 0xffff_fffe, from: "n3" });
    expect(solo.swim.member("n2")).toMatchObject({ state: "alive", incarnation: 1 });
    solo.receive({ type: 3, node: "n2", incarnation: 2 ** 29, from: "n3" });
    expect(solo.swim.member("n2")).toMatchObject({ state: "suspect" });
    solo.meet(2, { incarnation: 2 ** 29 + 1 });
    expect(solo.swim.member("n2")).toMatchObject({ state: "alive", incarnation: 2 ** 29 + 1 });
  });
});

describe("alive messages with this node's name and another address", () => {
  it("a forged one does not make any member report a leave", () => {
    const swarm = pool(1, 12);
    const victim = swarm.nodes[5]!;
    const spoof = victim.machine.codec.encode({
      ...aliveOf(9, { node: "n5", incarnation: 1 }),
      addr: Uint8Array.of(10, 9, 9, 9),
    });
    swarm.world.act(victim, (machine, now) => machine.handlePacket({ address: "10.9.9.9", port: 7946 }, spoof, now));
    swarm.world.run(20_000);
    expect(leavesSeen(swarm.nodes, "n5")).toBe(0);
    // It causes one state exchange with each member, not repeated for further forged messages.
    expect(victim.machine.counters.pushPulls).toBeLessThan(40);
  });

  it("a leave stops reclaiming the name: left stays left", () => {
    for (const waitMs of [100, 400, 690, 705, 720, 760]) {
      const swarm = pool(2, 6);
      swarm.world.crash(swarm.nodes[5]!);
      swarm.world.run(400);
      const back = swarm.add("n5", 8000);
      swarm.join(back, swarm.nodes[0]!);
      swarm.world.run(waitMs);
      swarm.world.act(back, (machine, now) => machine.leave(now));
      swarm.world.runUntil(() => back.events.some(({ event }) => event.type === "left-pool"), 10_000);
      const goneAt = swarm.world.now;
      swarm.world.run(3000);
      swarm.world.crash(back);
      swarm.world.run(30_000);
      const others = swarm.nodes.filter((node) => node.alive);
      const joinsAfter = others
        .flatMap(({ events }) => events)
        .filter(({ at, event }) => at > goneAt + 1000 && event.type === "member-join" && event.member.name === "n5");
      expect(joinsAfter, `left ${waitMs} ms after the join`).toEqual([]);
    }
  });

  it("an unhealthy node keeps its name until it is suspected", () => {
    const swarm = pool(3, 5);
    swarm.nodes[2]!.machine.setHealthy(false);
    const impostor = swarm.add("n2", 9000);
    swarm.join(impostor, swarm.nodes[0]!);
    // Without an answer, the impostor would claim the name after 700 ms. The first probe fails after 1 s, and a suspect may move.
    swarm.world.run(900);
    expect(impostor.events.some(({ event }) => event.type === "conflict" && event.own)).toBe(true);
    expect(swarm.nodes[0]!.machine.member("n2")!.port).toBe(7946);
  });

  it("two nodes with one name that cannot reach each other do not keep taking it from each other", () => {
    const swarm = pool(4, 5);
    const holder = swarm.nodes[2]!;
    const rival = swarm.add("n2", 9000);
    swarm.world.network.cut(holder, rival);
    swarm.world.network.cut(rival, holder);
    swarm.join(rival, swarm.nodes[0]!);
    swarm.world.run(600_000);
    expect(leavesSeen([swarm.nodes[0]!], "n2")).toBe(0);
    const told = [holder, rival].flatMap(({ events }) => events).filter(({ event }) => event.type === "conflict");
    expect(told.length).toBeGreaterThan(0);
  });

  it("this node's entry with port 0 is not a conflict", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.forget();
    const node: PushPullNode = {
      name: "me",
      addr: Uint8Array.of(127, 0, 0, 1),
      port: 0,
      meta: null,
      incarnation: 1,
      state: 2,
      vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
    };
    solo.swim.handleStreamRequest(
      { address: "127.0.0.2", port: 4 },
      { type: 6, join: false, nodes: [node], userState: emptyState },
      0,
    );
    solo.advance(900);
    expect(solo.sentOf(0).filter(({ node }) => node === "me")).toEqual([]);
    expect(solo.streams.filter(({ kind, to }) => kind === "push-pull" || to.port === 0)).toEqual([]);
  });
});

describe("sizes", () => {
  it("a message too large for a packet is dropped without an exception", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.swim.sendUser({ address: "127.0.0.2", port: 7946 }, new Uint8Array(70_000), 0);
    solo.drain();
    expect(solo.swim.counters.drops["message-too-large"]).toBe(1);
    solo.swim.sendUser({ address: "127.0.0.2", port: 7946 }, new Uint8Array(3000), 0);
    solo.drain();
    expect(solo.sentOf(8)).toHaveLength(1);
  });

  it("an ack payload that fits no packet is omitted", () => {
    const solo = new Solo({}, { ackPayload: () => new Uint8Array(70_000) });
    solo.receive({ type: 0, seqNo: 5, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "" });
    expect(solo.sentOf(2)).toMatchObject([{ seqNo: 5, payload: null }]);
  });
});

describe("addresses that are not allowed", () => {
  it("get no answer, although a peer at an allowed address names them", () => {
    const solo = new Solo({}, { isAllowed: (address) => address.startsWith("127.0.0.") });
    const outside = Uint8Array.of(10, 9, 9, 9);
    const source = { sourceAddr: outside, sourcePort: 7946, sourceNode: "x" };
    solo.receive({ type: 0, seqNo: 5, node: "me", ...source });
    solo.receive({ type: 1, seqNo: 6, node: "x", target: outside, port: 7946, nack: true, ...source });
    solo.advance(1000);
    expect(solo.sent).toEqual([]);
    expect(solo.swim.counters.drops["address-not-allowed"]).toBe(3);
  });
});

describe("a false claim that a member has left", () => {
  it("is sent to the member with the next ack, so that it can refute it", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.meet(3);
    solo.receive({ type: 5, incarnation: 1, node: "n2", from: "n2" });
    expect(solo.swim.member("n2")?.state).toBe("left");
    // Until then, the leave itself is gossiped.
    solo.advance(5000);
    const before = solo.sentOf(5).length;
    solo.receive({ type: 0, seqNo: 7, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "n2" });
    expect(solo.sentOf(2).at(-1)).toMatchObject({ seqNo: 7 });
    expect(solo.sentOf(5).slice(before)).toEqual([{ type: 5, incarnation: 1, node: "n2", from: "n2" }]);
  });
});
