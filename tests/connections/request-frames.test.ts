/** The machine of requests among simulated members: with a member without extensions, and with frames that no correct member sends. */
import { headOf, readMessage, requestHead } from "@hearsay/features/requests/protocol/messages";
import { Requests } from "@hearsay/features/requests/protocol/requests";
import type { Tags } from "@hearsay/serf";
import { expect, test } from "vitest";
import { FramePool } from "./connection-pool.ts";

const none = new Uint8Array(0);

/** The member d has no tag `hs`. */
class MixedPool extends FramePool {
  protected override tagsOf(name: string, tags: Tags) {
    return name === "d" ? tags : super.tagsOf(name, tags);
  }
}

function setUp() {
  const before = [(scope: ConstructorParameters<typeof Requests>[0]) => new Requests(scope)];
  const pool = new MixedPool({}, () => ({ before }));
  pool.addConverged(4);
  const act = (
    i: number,
    command: (scope: (typeof pool.nodes)[number]["machine"]["scope"], now: number) => unknown,
  ) => {
    pool.world.act(pool.nodes[i]!, (machine, now) => machine.run(now, () => command(machine.scope, now)));
    pool.world.run(100);
  };
  return {
    pool,
    act,
    call: (i: number, to: string, number = 1) =>
      act(i, (scope, now) => scope.get(Requests).carryOut(["call", number, none, to, "x", 9000], now)),
    send: (i: number, to: string, frame: Uint8Array) => act(i, (scope) => scope.connections.send(to, [frame])),
    notices: (i: number) => pool.nodes[i]!.machine.scope.get(Requests).takeNotices(),
  };
}

test("a member without the tag hs gets no request", () => {
  const { call, notices } = setUp();
  call(0, "d");
  expect([notices(0), notices(3)]).toEqual([[["end", 1, none, "unsupported"]], []]);
});

test("only the callee's reply with the id of this process ends a call", () => {
  const { call, send, notices } = setUp();
  call(0, "b");
  call(2, "b");
  const [id, foreignId] = notices(1).map(([, job]) => Number.parseInt(String(job), 10));
  send(1, "a", headOf("replied", foreignId!));
  send(2, "a", headOf("replied", id!));
  expect(notices(0)).toEqual([]);
  send(1, "a", headOf("replied", id!));
  expect(notices(0)).toMatchObject([{ 0: "end", 1: 1, 3: "replied" }]);
});

test("a repeated request starts no second job", () => {
  const { send, notices } = setUp();
  for (const _ of [1, 2]) send(0, "b", requestHead(7, "x", 9000));
  expect(notices(1)).toHaveLength(1);
});

test("a request that a leaving member has not read ends as leaving", () => {
  const { pool, act, call, notices } = setUp();
  call(0, "b", 1);
  const callee = pool.nodes[1]!;
  callee.machine.scope.get(Requests).onFrame = () => true;
  call(0, "b", 2);
  act(1, (scope) => scope.get(Requests).beginLeaving());
  call(0, "b", 3);
  pool.world.crash(callee);
  pool.world.run(100);
  const outcomes = Object.fromEntries(notices(0).map(([, number, , end]) => [number, end]));
  expect(outcomes).toEqual({ 1: "lost", 2: "leaving", 3: "leaving" });
});

test("the bytes of a request are fixed, and a shortened or unknown frame is malformed", () => {
  const head = requestHead(2 ** 40 + 2, "é", 258);
  expect(Buffer.from(head).toString("hex")).toBe("e6000100000000020000010202c3a9");
  expect(readMessage(head)).toEqual({
    kind: "request",
    id: 2 ** 40 + 2,
    name: "é",
    headers: "",
    timeoutMs: 258,
    value: none,
  });
  const wrong = [...head.keys()].map((length) => head.subarray(0, length));
  expect([...wrong, head.with(1, 10), head.with(14, 0)].filter(readMessage)).toEqual([]);
});

test("the bytes of a request with headers are fixed, and shortened, long or broken headers are malformed", () => {
  const head = requestHead(2, "x", 258, "{}");
  expect(Buffer.from(head).toString("hex")).toBe("e60900000000000200000102017800027b7d");
  expect(readMessage(head)).toEqual({ kind: "request", id: 2, name: "x", headers: "{}", timeoutMs: 258, value: none });
  const wrong = [...head.keys()].map((length) => head.subarray(0, length));
  expect([...wrong, head.with(17, 255), requestHead(2, "x", 258, " ".repeat(1025))].filter(readMessage)).toEqual([]);
});
