/** A member that changes its address, as another member sees it through Serf's agents. */
import { expect, it } from "vitest";
import { MessageType } from "../../packages/core/src/index.ts";
import { withProcessId } from "../../packages/core/src/model/process-id.ts";
import { aliveOf, Solo } from "../solo.ts";

const newAddr = Uint8Array.of(127, 0, 0, 33);
/** Serf's agents get this message for the old address, and may gossip it before the new address (`reclaim.ts`). */
const leave = { type: MessageType.dead, incarnation: 2, node: "n2", from: "n2" };

it("a leave of the old address after the news of the new one is an update", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.forget();
  solo.receive(aliveOf(2, { incarnation: 3, addr: newAddr }));
  solo.receive(leave);
  solo.receive(aliveOf(2, { incarnation: 3, addr: newAddr }));
  expect(solo.events.map(({ type }) => type).filter((type) => type.startsWith("member-"))).toEqual(["member-update"]);
  expect(solo.swim.member("n2")).toMatchObject({ state: "alive", incarnation: 3, addr: newAddr });
});

it("a leave is a leave if no other address is known, or the leave is as new", () => {
  for (const claim of [undefined, aliveOf(2, { incarnation: 5, addr: newAddr })]) {
    const solo = new Solo();
    solo.meet(2);
    if (claim) solo.receive(claim);
    solo.forget();
    solo.receive({ ...leave, incarnation: 5 });
    expect(solo.events.map(({ type }) => type)).toContain("member-leave");
  }
});

it.each([
  ["the known address and incarnation", {}, "update at 33"],
  ["a higher incarnation", { left: 6 }, "update at 33"],
  ["a lower incarnation", { left: 4 }, "nothing at 2"],
  // As in memberlist.
  ["another port", { port: 7947 }, "leave, join at 33"],
  ["another address", { host: 3 }, "leave, join at 33"],
])("three entries of a state exchange move a member: the old one has %s", (_, old, expected) => {
  const solo = new Solo({ probeIntervalMs: 0 });
  solo.meet(2, { incarnation: 5 });
  solo.forget();
  const { host = 2, port = 7946, left = 5 } = old as { host?: number; port?: number; left?: number };
  const { vsn } = solo.swim.local();
  const entry = (state: number, incarnation: number, node = aliveOf(host, { port })) =>
    ({ name: "n2", addr: node.addr, port: node.port, meta: null, vsn, incarnation, state }) as const;
  const nodes = [entry(0, left), entry(3, left), entry(0, left + 1, aliveOf(33))];
  const request = { type: MessageType.pushPull, join: false, nodes, userState: new Uint8Array(0) } as const;
  solo.swim.handleStreamRequest({ address: "127.0.0.4", port: 7946 }, request, solo.now);
  solo.drain();
  const events = solo.events.filter(({ type }) => type.startsWith("member-"));
  const what = events.map(({ type }) => type.slice(7)).join(", ") || "nothing";
  expect(`${what} at ${solo.swim.member("n2")!.endpoint.address.split(".")[3]}`).toBe(expected);
});

it("only an answer to a ping after the news shows that the old address is in use", () => {
  const solo = new Solo();
  solo.meet(2);
  const ping = () => {
    solo.forget();
    solo.advanceUntil(() => solo.sentOf(0).length > 0);
    return solo.sentOf(0)[0]!.seqNo;
  };
  const early = ping();
  solo.advance(10);
  solo.receive(aliveOf(2, { incarnation: 2, addr: newAddr }));
  solo.receive({ type: MessageType.ack, seqNo: early, payload: null });
  expect(solo.eventsOf("conflict")).toEqual([]);
  solo.receive({ type: MessageType.ack, seqNo: ping(), payload: null });
  expect(solo.eventsOf("conflict")).toHaveLength(1);
});

it.each([
  ["is a move", {}, 0, ["member-update"]],
  ["is a conflict if the member has been known for long", {}, 30_000, []],
  ["is a conflict with another port", { port: 7947 }, 0, []],
  ["is a conflict with other meta", { meta: Uint8Array.of(1) }, 0, []],
  ["is a conflict if the incarnation is only one higher", { incarnation: 2 }, 0, []],
])("another address of a new member, two incarnations later, %s", (_, change, laterMs, expected) => {
  const solo = new Solo({ probeIntervalMs: 0, pushPullIntervalMs: 0 });
  solo.meet(2);
  solo.advance(laterMs);
  solo.forget();
  solo.receive(aliveOf(2, { incarnation: 3, addr: newAddr, ...change }));
  solo.advance(500);
  expect(solo.events.map(({ type }) => type).filter((type) => type.startsWith("member-"))).toEqual(expected);
});

it("a new member that answers at its address keeps its name against a second process", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  solo.meet(2);
  solo.forget();
  solo.receive(aliveOf(2, { incarnation: 3, addr: newAddr }));
  solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(0)[0]!.seqNo, payload: null });
  solo.advance(1000);
  expect(solo.swim.member("n2")).toMatchObject({ incarnation: 1, addr: aliveOf(2).addr });
  expect(solo.eventsOf("conflict")).toHaveLength(1);
});

it.each([
  ["a seed", "", false],
  ["a member", "n2", true],
])("the gossip in the ack of %s for a test of the address", (_, name, isRead) => {
  const solo = new Solo();
  let acks = 0;
  const seed = { address: "127.0.0.2", port: 7946 };
  solo.swim.pingFrom({ addr: newAddr, seqNo: 77, onAck: () => acks++ }, seed, name, solo.now);
  const { codec } = solo;
  const packet = { to: seed, buffer: new Uint8Array(2000), length: 0 };
  const alive = codec.encode(aliveOf(3));
  const headLength = codec.encodeInto({ type: MessageType.ack, seqNo: 77, payload: null }, codec.scratch, 0);
  codec.sealPacket(packet, codec.scratch, headLength, [alive], 1, false);
  solo.swim.handlePacket(seed, packet.buffer.subarray(0, packet.length), solo.now);
  solo.receive(aliveOf(4));
  expect([acks, solo.swim.member("n3") !== undefined, solo.swim.member("n4")?.state]).toEqual([1, isRead, "alive"]);
});

it("a node that corrects its address before its first join keeps its incarnation", () => {
  const solo = new Solo();
  solo.swim.setAddress(newAddr, solo.now);
  expect(solo.swim.local()).toMatchObject({ incarnation: 1, addr: newAddr });
});

it("gossip of the address before a move is no conflict, but a second process that lasts is one", () => {
  const solo = new Solo({ probeIntervalMs: 0, pushPullIntervalMs: 0 });
  solo.meet(2, { incarnation: 3, addr: newAddr });
  solo.receive(aliveOf(2));
  expect(solo.eventsOf("conflict")).toEqual([]);
  solo.advance(30_000);
  solo.receive(aliveOf(2));
  expect(solo.eventsOf("conflict")).toHaveLength(1);
  expect(solo.swim.member("n2")).toMatchObject({ incarnation: 3, addr: newAddr });
});

it.each([
  ["the new address after the old one", "same", false],
  ["the old address after the new one", "same", false],
  ["the new address after the old one", "other", true],
  ["the old address after the new one", "other", true],
])("a move with a change of meta: %s, from the %s process, is a conflict: %s", (order, process, isConflict) => {
  const solo = new Solo({ probeIntervalMs: 0, pushPullIntervalMs: 0 });
  const vsnOf = (id: number) => withProcessId(aliveOf(2).vsn!, id);
  const claims = [{ incarnation: 1 }, { incarnation: 4, addr: newAddr, meta: Uint8Array.of(1) }];
  const [first, second] = order.startsWith("the new") ? claims : claims.toReversed();
  solo.meet(2, { ...first, vsn: vsnOf(7) });
  const claim = aliveOf(2, { ...second, vsn: vsnOf(process === "same" ? 7 : 8) });
  solo.receive(claim);
  // A claim that is neither a move nor outdated waits for 10 s.
  solo.advance(10_000);
  solo.receive(claim);
  expect(solo.eventsOf("conflict").length > 0).toBe(isConflict);
  if (!isConflict) expect(solo.swim.member("n2")).toMatchObject({ incarnation: 4, addr: newAddr });
});

it("announces a new address above the leave of the old one", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.forget();
  const { incarnation } = solo.swim.local();
  solo.swim.setAddress(newAddr, solo.now);
  expect(solo.swim.local().incarnation).toBe(incarnation + 2);
});
