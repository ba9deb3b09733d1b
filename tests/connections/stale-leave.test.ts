/** A member that never knew a process's predecessor applies the predecessor's leave to the process, until the process refutes it. */

import { MessageType } from "@hearsay/core";
import { Requests } from "@hearsay/features/requests/protocol/requests";
import { expect, test } from "vitest";
import { causesAt, FramePool, idsAt } from "./connection-pool.ts";

type Node = FramePool["nodes"][number];
const none = new Uint8Array(0);
const STEP_MS = 0.25;

function setUp() {
  const pool = new FramePool({}, () => ({ before: [(scope) => new Requests(scope)] }));
  pool.addConverged(3);
  const { world } = pool;
  const [a, b] = pool.nodes as [Node, Node];
  const carryOut = (node: Node, command: Parameters<Requests["carryOut"]>[0]) =>
    world.act(node, (machine, now) => machine.run(now, () => machine.scope.get(Requests).carryOut(command, now)));
  const notices = (node: Node) => node.machine.scope.get(Requests).takeNotices();
  const tellLeave = (node: Node) => {
    const { incarnation } = a.machine.swim.member("b")!;
    const leave = { type: MessageType.dead, incarnation, node: "b", from: "b" } as const;
    world.act(node, (machine, now) => machine.run(now, () => machine.scope.serf.applyProven(leave, now)));
  };
  return { pool, world, a, b, carryOut, notices, tellLeave };
}

/** Sends a request between a and b. After some steps a learns of the leave of b's predecessor. Returns what happens to the request. */
function historyOfCall(from: string, leaveStep: number): string {
  const { world, a, b, carryOut, notices, tellLeave } = setUp();
  const [caller, callee] = from === "a" ? [a, b] : [b, a];
  const history: string[] = [];
  const run = (steps: number, ms: number) => {
    for (let i = 0; i < steps; i++) {
      world.run(ms);
      for (const notice of [...notices(callee), ...notices(caller)]) {
        history.push(notice[0] === "run" ? "ran" : notice[3]);
        if (notice[0] === "run") carryOut(callee, ["answer", notice[1], none, "replied"]);
      }
    }
  };
  carryOut(caller, ["call", 1, none, callee.machine.name, "x", 9000]);
  run(leaveStep, STEP_MS);
  tellLeave(a);
  expect(a.machine.swim.member("b")!.state).toBe("left");
  run(10, 10);
  tellLeave(b);
  run(100, 10);
  return history.join();
}

test.each([
  // "gone" tells the caller that the request was not sent.
  ["a", ["gone", "ran,replied"]],
  ["b", ["ran,replied"]],
])("a request of %s loses no reply, whenever the leave arrives", (from, expected) => {
  const histories = Array.from({ length: 40 }, (_, step) => historyOfCall(from, step));
  expect([...new Set(histories)]).toEqual(expected);
});

test.each([
  [true, "gone", 0],
  [false, "lost", 10],
])(
  "after a real leave (announced: %s) the connection is %s, and the successor gets frames after %i ms",
  (isAnnounced, cause, ms) => {
    const { pool, world, a, b, tellLeave } = setUp();
    pool.send(a, b, 1);
    world.run(100);
    if (isAnnounced) world.act(b, (machine, now) => machine.run(now, () => machine.scope.get(Requests).beginLeaving()));
    world.run(100);
    tellLeave(a);
    world.crash(b, { host: true });
    pool.restart(b, a);
    world.runUntil(() => a.machine.scope.connections.supports("b"), 5000);
    world.run(ms);
    pool.send(a, b, 2);
    world.run(1000);
    expect([causesAt(a), idsAt(b)]).toEqual([[cause], [2]]);
  },
);

test("frames of both sides that are sent before the refutation arrive", () => {
  const { pool, world, a, b, tellLeave } = setUp();
  pool.send(a, b, 1);
  world.run(100);
  tellLeave(a);
  pool.send(a, b, 2);
  pool.send(b, a, 3);
  world.run(50);
  tellLeave(b);
  world.run(1000);
  expect([idsAt(a), idsAt(b), causesAt(a), causesAt(b)]).toEqual([[3], [1, 2], [], []]);
});
