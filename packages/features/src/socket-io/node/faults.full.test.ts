/** Socket.IO servers without clients on a pool in memory: faults, limits and bad input. */
import { createServer } from "node:http";
import type { HearsayNode, NodeError } from "hearsay";
import { type AdapterOptions, createAdapter } from "hearsay/socket.io";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { Server } from "socket.io";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { FrameKind } from "../protocol/frames.ts";
import { newFrame, type Switchboard, switchboardMethod } from "./feature.ts";
import { encode, ItemKind } from "./messages.ts";
import { Peers } from "./peers.ts";

const MiB = 1024 * 1024;
let pool: TestPool;
let routing: AdapterOptions["routing"];

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));
afterEach(async () => {
  await pool.until(pool.close());
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** A server that answers "who" with its name, unless it is named as silent, and collects each "note" and error. */
function serve(node: HearsayNode, options?: AdapterOptions) {
  const io = new Server(createServer(), { adapter: createAdapter(node, { routing, ...options }), serveClient: false });
  const notes: unknown[] = [];
  const errors: NodeError[] = [];
  io.on("who", (silent: string, done: (name: string) => void) => silent === node.name || done(node.name));
  io.on("note", (note: unknown) => notes.push(note));
  io.of("/").adapter.on("error", (error) => errors.push(error));
  return { io, notes, errors };
}
type Served = ReturnType<typeof serve>;

async function start(options: TestNodeOptions = {}) {
  const nodes = ["a", "b", "c"].map((name) => ({ name, ...options }));
  pool = await createTestPool({ nodes, advanceTimers: (ms) => vi.advanceTimersByTimeAsync(ms) });
  const servers = pool.nodes.map((node) => serve(node));
  await pool.advance("5s");
  return servers as [Served, Served, Served];
}

const who = async ({ io }: Served, silent = "") => (await io.serverSideEmitWithAck("who", silent)).sort();

describe.each([undefined, "rooms"] as const)("routing %s", (value) => {
  beforeEach(() => void (routing = value));

  test.each<[string, (c: Served) => unknown]>([
    ["crashes", () => pool.crash(2)],
    ["leaves", () => void pool.nodes[2]!.leave()],
    ["closes", ({ io }) => void io.close()],
    ["closes and begins again", async ({ io }) => serve(await io.close().then(() => pool.nodes[2]!))],
    [
      "restarts before its failure is noticed",
      async () => {
        pool.crash(2);
        serve(await pool.restart(2));
      },
    ],
  ])("a question does not wait for a server that %s", async (_, fault) => {
    const [a, , c] = await start();
    const asking = who(a, "c");
    await pool.advance(300);
    await fault(c);
    expect(await pool.until(asking, "1s")).toEqual(["b"]);
    expect(a.errors).toEqual([]);
  });

  test("a question does not wait for a server that lacks its namespace or closes it", async () => {
    const [a, b] = await start();
    expect(await pool.until(a.io.of("/chat").serverSideEmitWithAck("who"), 100)).toEqual([]);
    b.io.of("/chat");
    let isOver = false;
    const asking = a.io
      .of("/chat")
      .serverSideEmitWithAck("who")
      .finally(() => (isOver = true));
    const other = who(a, "b").catch((error) => error.code);
    await pool.advance("1s");
    expect(isOver).toBe(false);
    await b.io.of("/chat").adapter.close();
    expect(await pool.until(asking, 500)).toEqual([]);
    expect(await pool.until(other)).toBe("TIMED_OUT");
  });

  test("a living server that is silent causes a timeout, which names it", async () => {
    const [a] = await start();
    await expect(pool.until(who(a, "c"))).rejects.toMatchObject({
      code: "TIMED_OUT",
      message: "Socket.IO namespace /: c did not answer within 5000 ms",
      responses: ["b"],
    });
    pool.pause(2, "2s");
    await expect(pool.until(a.io.timeout(500).fetchSockets())).rejects.toThrow("c did not answer within 500 ms");
    await expect(pool.until(a.io.timeout(500).emitWithAck("ping"))).rejects.toThrow("timed out");
    expect(await pool.until(a.io.local.timeout(500).emitWithAck("ping"), 1)).toEqual([]);
    expect(await pool.until(who(a))).toEqual(["b", "c"]);
    expect(a.errors).toEqual([]);
  });

  test("a server that has just begun asks all others, and members without Socket.IO do not count", async () => {
    const [a] = await start();
    await pool.add({ name: "plain" });
    await pool.add({ name: "like-serf", state: false });
    const d = serve(await pool.add({ name: "d" }));
    d.io.serverSideEmit("note", "first");
    expect(await pool.until(who(d))).toEqual(["a", "b", "c"]);
    expect(a.notes).toEqual(["first"]);
    expect(await pool.until(who(a))).toEqual(["b", "c", "d"]);
    expect(await pool.until(a.io.of("/").adapter.serverCount())).toBe(4);
  });

  test("a question waits for a server that began while it was cut off", async () => {
    const [a] = await start({ profile: "wan" });
    const node = await pool.add({ name: "d", profile: "wan" });
    await pool.advance("5s");
    expect(await pool.until(who(a), 100)).toEqual(["b", "c"]);
    pool.partition([3]);
    serve(node);
    await expect(pool.until(who(a))).rejects.toThrow("d did not answer");
    pool.heal();
    await pool.advance("20s");
    expect(await pool.until(who(a))).toEqual(["b", "c", "d"]);
  });

  test("the last messages of a server arrive if it closes and leaves at once", async () => {
    const [a, b, c] = await start();
    const sent = Array.from({ length: 3000 }, (_, i) => i);
    for (const i of sent) a.io.serverSideEmit("note", i);
    const asking = who(a);
    await pool.until(a.io.close().then(() => pool.nodes[0]!.leave()));
    expect([b.notes, c.notes, a.errors, await asking]).toEqual([sent, sent, [], ["b", "c"]]);
    await expect(a.io.fetchSockets()).rejects.toMatchObject({ code: "CLOSED" });
  });

  test("the end of the server or its node rejects open questions, and later messages are reported", async () => {
    const [a, b] = await start();
    const codes = [who(a, "c"), who(b, "c")].map((asking) => asking.catch((error) => error.code));
    await pool.until(Promise.all([a.io.close(), pool.nodes[1]!.leave()]), "2s");
    expect(await pool.until(Promise.all(codes), "1s")).toEqual(["CLOSED", "LEFT"]);
    b.io.emit("late");
    await pool.advance(1);
    expect(b.errors).toMatchObject([{ code: "LEFT" }]);
  });

  test("a server that was cut off reports the messages that are no longer kept", async () => {
    const [a, b, c] = await start();
    pool.partition([2]);
    await pool.until(() => pool.nodes[0]!.member("c")?.status === "failed");
    for (let i = 0; i < 7; i++) a.io.serverSideEmit("note", i, "x".repeat(3 * MiB));
    await pool.advance("1s");
    pool.heal();
    await pool.until(() => c.notes.includes(6), "2m");
    expect([b.notes.length, c.notes.length]).toEqual([7, 5]);
    expect(c.errors).toMatchObject([
      {
        code: "MESSAGES_MISSED",
        message: expect.stringMatching(/messages from a were lost: (up to )?2 had already been discarded/),
      },
    ]);
  });

  test("a question that a living server has missed ends in a timeout", async () => {
    const [a, , c] = await start({ profile: "wan" });
    pool.partition([2]);
    const asking = a.io
      .timeout(60_000)
      .fetchSockets()
      .catch((error) => error.message);
    for (let i = 0; i < 7; i++) a.io.serverSideEmit("note", i, "x".repeat(3 * MiB));
    await pool.advance("13s");
    pool.heal();
    expect(await pool.until(asking)).toContain("c did not answer");
    expect(c.errors[0]).toMatchObject({ code: "MESSAGES_MISSED" });
  });

  test("a frozen server delays no other, and is told that its backlog has overflowed", async () => {
    const [a, b, c] = await start();
    pool.pause(2, "3s");
    const text = "x".repeat(MiB);
    for (let i = 0; i < 70; i++) {
      a.io.serverSideEmit("note", i, text);
      await pool.until(() => b.notes.length > i, 20);
    }
    await pool.until(() => c.notes.includes(69));
    expect(c.notes.slice(-15)).toEqual(b.notes.slice(-15));
    const missed = 70 - c.notes.length;
    expect(c.errors).toMatchObject([
      { code: "MESSAGES_MISSED", message: expect.stringContaining(`${missed} had already been discarded`) },
    ]);
    expect([a.errors, b.errors]).toEqual([[], []]);
  });

  test("a message that cannot be sent is reported, and leaves no gap", async () => {
    const [a, b] = await start();
    for (const note of [Buffer.alloc(5 * MiB), 1n, "next"]) a.io.serverSideEmit("note", note);
    await pool.advance("1s");
    expect(a.errors.map(({ code }) => code)).toEqual(["VALUE_TOO_LARGE", "BAD_VALUE"]);
    expect([b.notes, b.errors]).toEqual([["next"], []]);
  });
});

test("without a listener, a failure is a process warning", async () => {
  const [a] = await start();
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  a.io.of("/").adapter.removeAllListeners("error");
  for (let i = 0; i < 3; i++) a.io.serverSideEmit("note", 1n);
  await pool.advance(1);
  expect(warn.mock.calls).toMatchObject([[expect.stringContaining("BAD_VALUE"), { code: "HEARSAY_SOCKET_IO" }]]);
});

test("a listener that throws is reported, and does not stop its server", async () => {
  const [a, b] = await start();
  a.io.on("fail", () => {
    throw new Error("broken listener");
  });
  b.io.serverSideEmit("fail");
  expect(await pool.until(who(b))).toEqual(["a", "c"]);
  expect(a.errors).toMatchObject([{ code: "HANDLER_FAILED", message: expect.stringContaining("broken listener") }]);
});

test("applications with different keys share nodes, and do not hear each other", async () => {
  const [a, b] = await start();
  const [one, two] = [0, 1].map((i) => serve(pool.nodes[i]!, { key: "admin" })) as [Served, Served];
  await pool.advance("1s");
  one.io.serverSideEmit("note", "admin");
  a.io.serverSideEmit("note", "default");
  expect(await pool.until(Promise.all([who(one), who(a)]))).toEqual([["b"], ["b", "c"]]);
  expect([two.notes, b.notes]).toEqual([["admin"], ["default"]]);
});

test("refuses what it cannot do", async () => {
  await start();
  const node = pool.nodes[0]!;
  expect(() => serve(node)).toThrow(
    "another Socket.IO server on this node already uses this key; pass a different key to createAdapter",
  );
  expect(() => createAdapter(node, { routing: "room" as never })).toThrow(
    'routing must be "rooms" or undefined, received "room"',
  );
  expect(() => createAdapter(node, { key: "" })).toThrow('key must be a string of 1 to 100 bytes, received ""');
  expect(() => createAdapter(Promise.resolve(node) as never)).toThrow("must be the result of await createNode()");
  await expect(pool.add({ state: false }).then(serve)).rejects.toMatchObject({ code: "UNSUPPORTED" });
});

test("a key beyond ASCII serves one server of a node at a time, and a node that has left serves none", async () => {
  await start();
  const node = pool.nodes[0]!;
  const open = () => serve(node, { key: "café" });
  const first = open();
  expect(open).toThrow(expect.objectContaining({ code: "ALREADY_OPEN" }));
  await pool.until(first.io.close());
  await pool.until(open().io.close());
  await pool.until(node.leave());
  expect(open).toThrow(expect.objectContaining({ code: "LEFT" }));
});

test("malformed frames and items do not stop a server", async () => {
  const [a, b] = await start();
  const other = await pool.add({ name: "other" });
  const switchboard = (other as unknown as Record<symbol, () => Switchboard>)[switchboardMethod]!();
  const nothing = () => {};
  const events = { onUp: nothing, onGone: nothing, resume: nothing, onItem: nothing };
  const host = { ownName: "other", report: nothing, onNodeEnd: nothing };
  const abilities = { routesByRooms: true, recovers: true };
  const peers = new Peers(switchboard, "default", abilities, events, host);
  await pool.advance("1s");
  peers.open();
  await pool.advance("1s");
  const { link } = peers.all.get("a")!;
  const controls = [
    null,
    { is: "constructor" },
    { is: "sync" },
    { is: "find", id: 1 },
    { is: "release", id: 1, pids: 5 },
    { is: "release", id: 1, pids: [], until: [["x", 1], null], deadline: 0, move: 1, table: 1, offsets: [] },
    { is: "release", id: 1, pids: [], until: [], deadline: 0 },
    { is: "settle", id: 1, move: 1, taken: [], refused: 5 },
    { is: "rooms", keys: [{}], state: "firm" },
    { is: "resume", token: 1, after: "x" },
    { is: "resume", token: 1, after: 0, since: 0 },
    { is: "relay", id: "x", at: 0, call: "{" },
  ];
  const calls = [{}, [1, 0, 0, 6, "/", null, null, {}, true]];
  for (const control of controls) link.send(ItemKind.control, encode(control));
  link.send(ItemKind.control, encode({ is: "resumed", token: 1, droppedSeq: 0, droppedAt: 0 }));
  for (const call of calls) link.send(ItemKind.call, encode(call));
  await pool.advance(100);
  switchboard.port.send([["a", newFrame(FrameKind.data, "default", 0)]]);
  switchboard.port.send([["a", newFrame(FrameKind.hello, "default", 0)]]);
  await pool.advance(100);
  expect(a.errors.map(({ code }) => code)).toEqual(Array(controls.length + calls.length + 2).fill("BAD_VALUE"));
  for (const peer of peers.linked()) peer.tell({ is: "goodbye" });
  peers.close();
  expect(await pool.until(who(a))).toEqual(["b", "c"]);
  expect(await pool.until(who(b))).toEqual(["a", "c"]);
});
