/** Three Socket.IO servers with real clients, on nodes with real sockets. Runs alone: a server has 500 ms to deliver its messages at a close. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { variants } from "@hearsay/node/testing/variants";
import { createNode, type NodeOptions } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";
import { type Socket as Client, io as connect } from "socket.io-client";
import { afterEach, describe, expect, test } from "vitest";
import { closedAddress, freePort, loopback } from "../../tests/loopback.ts";
import { isFullTier } from "../../tests/tiers.ts";

const cleanUps: (() => unknown)[] = [];
const errors: unknown[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
  expect(errors.splice(0)).toEqual([]);
});

async function serve(options: NodeOptions, create = createNode, routing?: "rooms") {
  const node = await create({ bind: `${loopback}:0`, ...options });
  const http = createServer();
  const io = new Server(http, { adapter: createAdapter(node, { routing }), cleanupEmptyChildNamespaces: true });
  io.of("/").adapter.on("error", (error) => errors.push(error));
  io.of(/^\/team-/);
  cleanUps.push(() => io.close());
  // Nodes close last. `close()` does not await a server's goodbye, and the next server would report a silent peer.
  cleanUps.unshift(() => node.close());
  const isJoining = node.health().reasons.some(({ code }) => code === "joining");
  await Promise.all([once(http.listen(0, loopback), "listening"), isJoining || io.of("/").adapter.init()]);
  const url = `http://${loopback}:${(http.address() as AddressInfo).port}`;
  const open = async (nsp = "/") => {
    const client: Client = connect(url + nsp, { transports: ["websocket"], forceNew: true, reconnection: false });
    const heard: unknown[][] = [];
    cleanUps.push(() => client.close());
    client.onAny((...event) => heard.push(event.filter((part) => typeof part !== "function")));
    client.on("who", (done) => done({ name: node.name, bytes: Buffer.from(node.name) }));
    await new Promise<void>((resolve) => client.once("connect", resolve));
    return { client, heard, socket: io.of(nsp).sockets.get(client.id!)! };
  };
  return { node, io, open, ...(await open()) };
}

const answerOf = (name: string) => ({ name, bytes: Buffer.from(name) });

const setups = variants
  .filter(({ missing }) => !missing)
  .flatMap((variant) => ([undefined, "rooms"] as const).map((routing) => ({ ...variant, routing })))
  .filter(({ isolate, routing }) => isFullTier || !isolate || routing);

describe.each(setups)("$where, routing $routing", ({ isolate, create, routing }) => {
  async function start() {
    const a = await serve({ name: "a", isolate }, create, routing);
    const seeds = [`${loopback}:${a.node.port}`];
    const [b, c] = [
      await serve({ name: "b", isolate, seeds }, create, routing),
      await serve({ name: "c", isolate, seeds }, create, routing),
    ];
    const all = [a, b, c];
    await expect.poll(() => Promise.all(all.map(({ io }) => io.of("/").adapter.serverCount()))).toEqual([3, 3, 3]);
    /** The events of each client up to now. A broadcast with acknowledgements comes after the earlier ones of its server. */
    const heard = async () => {
      await a.io.timeout(60_000).emitWithAck("who");
      return all.map(({ heard }) => heard.splice(0).slice(0, -1));
    };
    return { a, b, c, heard };
  }

  test("broadcasts reach all clients, rooms, or all but some, with bytes at any depth", async () => {
    const { a, b, c, heard } = await start();
    const value = { text: "\0é", list: [Buffer.from([1, 2]), { large: Buffer.alloc(100_000, 7) }] };
    a.io.emit("all", value, 2);
    expect(JSON.stringify(await heard())).toBe(JSON.stringify(Array(3).fill([["all", value, 2]])));
    await b.socket.join("room");
    a.io.to("room").emit("room");
    a.io.except("room").emit("except");
    a.socket.broadcast.emit("others");
    a.io.to(c.socket.id).emit("one");
    a.io.local.emit("local");
    expect((await heard()).map((events) => events.join())).toEqual([
      "except,local",
      "room,others",
      "except,others,one",
    ]);
  });

  test("joins, leaves, broadcasts and fetchSockets of one server keep their order", async () => {
    const { a, heard } = await start();
    const counts = [];
    for (let i = 0; i < 50; i++) {
      a.io.socketsJoin("room");
      a.io.to("room").emit("in", i);
      counts.push(a.io.in("room").fetchSockets());
      a.io.socketsLeave("room");
      a.io.to("room").emit("out", i);
      counts.push(a.io.in("room").fetchSockets());
    }
    expect((await Promise.all(counts)).map(({ length }) => length)).toEqual(counts.map((_, i) => (i % 2 ? 0 : 3)));
    expect(await heard()).toEqual(Array(3).fill(Array.from({ length: 50 }, (_, i) => ["in", i])));
  });

  test("local clients are served during the call", async () => {
    const { a, heard } = await start();
    a.io.emit("first");
    a.socket.emit("second");
    a.io.socketsJoin("room");
    expect(a.socket.rooms).toContain("room");
    expect((await heard())[0]).toEqual([["first"], ["second"]]);
  });

  test("acknowledgements come from the clients of all living servers", async () => {
    const { a, b, c } = await start();
    const names = (answers: { name: string }[]) => answers.toSorted((x, y) => x.name.localeCompare(y.name));
    await b.open();
    expect(names(await a.io.timeout(60_000).emitWithAck("who"))).toEqual(["a", "b", "b", "c"].map(answerOf));
    expect(await a.io.local.timeout(60_000).emitWithAck("who")).toEqual([answerOf("a")]);
    expect(await a.io.to("empty").timeout(60_000).emitWithAck("who")).toEqual([]);
    c.client.off("who");
    await expect(a.io.timeout(300).emitWithAck("who")).rejects.toThrow("timed out");
    const asking = a.io.timeout(60_000).emitWithAck("who");
    await expect.poll(() => c.heard.length).toBe(3);
    await c.node.leave();
    expect(names(await asking)).toEqual(["a", "b", "b"].map(answerOf));
  });

  test("fetchSockets gives remote sockets that can be used", async () => {
    const { a, b, c } = await start();
    b.socket.data = { user: "ann", picture: Buffer.from([1]) };
    const [remote] = await a.io.in(b.socket.id).fetchSockets();
    expect(remote).toMatchObject({ id: b.socket.id, data: b.socket.data, handshake: { url: b.socket.handshake.url } });
    remote!.join("room");
    expect(await remote!.timeout(60_000).emitWithAck("who")).toEqual(answerOf("b"));
    expect(b.socket.rooms).toContain("room");
    remote!.disconnect();
    expect((await a.io.fetchSockets()).map(({ id }) => id)).toEqual([a.socket.id, c.socket.id]);
    expect(await a.io.local.fetchSockets()).toHaveLength(1);
  });

  test("fetchSockets takes more than 4 MiB from one server", async () => {
    const { a, b } = await start();
    for (let i = 0; i < 1000; i++) {
      const id = `copy-${i}`;
      const copy = { id, handshake: {}, rooms: [], data: "x".repeat(5000), _onclose() {} };
      b.io.of("/").sockets.set(id, copy as never);
      b.io.of("/").adapter.addAll(id, new Set(["copies"]));
    }
    const sockets = await a.io.in("copies").timeout(60_000).fetchSockets();
    expect(new Set(sockets.map(({ id }) => id)).size).toBe(1000);
  });

  test("a client's auth that cannot be sent does not fail fetchSockets", async () => {
    const { a, b } = await start();
    const { socket } = await b.open();
    b.socket.handshake.auth = { token: "kept" };
    socket.handshake.auth = JSON.parse(`${'{"a":'.repeat(600)}1${"}".repeat(600)}`);
    const sockets = await a.io.in([b.socket.id, socket.id]).fetchSockets();
    expect(sockets.map(({ handshake }) => handshake.auth)).toEqual([{ token: "kept" }, {}]);
    expect(errors.splice(0)).toMatchObject([{ message: expect.stringContaining("without handshake.auth") }]);
  });

  test("a dynamic namespace works from its first client to its last one", async () => {
    const { a, b } = await start();
    const [one, two, elsewhere] = [await a.open("/team-1"), await b.open("/team-1"), await b.open("/team-2")];
    expect(await one.socket.nsp.fetchSockets()).toHaveLength(2);
    // Socket.IO closes the adapter before the handler of "disconnect" runs.
    two.socket.on("disconnect", () => two.socket.nsp.emit("gone", "b"));
    two.client.close();
    await expect.poll(() => one.heard).toEqual([["gone", "b"]]);
    expect([await one.socket.nsp.fetchSockets(), elsewhere.heard]).toEqual([[one.socket], []]);
    await b.open("/team-1");
    expect(await one.socket.nsp.timeout(60_000).emitWithAck("who")).toHaveLength(2);
  });
});

test("a server that has not joined its pool serves its clients, and does not take itself for the only one", async () => {
  const a = await serve({ name: "a", seeds: [await closedAddress()] });
  a.io.emit("here");
  await expect.poll(() => a.heard).toEqual([["here"]]);
  await expect(a.io.timeout(50).fetchSockets()).rejects.toThrow("the node did not join its pool");
  const asking = a.io.timeout(60_000).fetchSockets();
  const b = await serve({ name: "b" });
  await a.node.join([`${loopback}:${b.node.port}`]);
  expect(await asking).toContain(a.socket);
});

test("the only running server asks its own clients and serves its ring, and stays unready", async () => {
  const a = await serve({ name: "a", seeds: [await closedAddress()] });
  a.node.handle("owner", () => "a");
  expect(await a.io.timeout(60_000).emitWithAck("who")).toEqual([answerOf("a")]);
  expect(await a.io.timeout(1000).fetchSockets()).toEqual([a.socket]);
  expect(await a.node.ring().request("key", "owner")).toBe("a");
  expect(a.node.health()).toMatchObject({ ready: false, reasons: [{ code: "joining" }] });
});

test("the samples of docs/guides/socket-io.md", async () => {
  const page = readFileSync(new URL("../../docs/guides/socket-io.md", import.meta.url), "utf8");
  const samples = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, text]) => text!.replace(/^import .*/gm, ""));
  // `interop/programs/guides.test.ts` runs the first server and its clients.
  const [, , room, worker, recovery, reload, errorListener, ...others] = samples;
  expect(others).toEqual([]);
  const run = (program: string, names: Record<string, unknown>) =>
    new Function(...Object.keys(names), `return (async () => { ${program} })()`)(...Object.values(names));
  const a = await serve({ name: "a" });
  const join = (name: string) => createNode({ name, bind: `${loopback}:0`, seeds: [`${loopback}:${a.node.port}`] });
  a.socket.join("news");

  const node = await join("b");
  const port = await freePort("0.0.0.0");
  const names = { Server, createAdapter, node, process: { env: { PORT: String(port) } } };
  const io: Server = await run(`${recovery}${room}${errorListener} return io;`, names);
  cleanUps.push(() => io.close().then(() => node.close()));
  expect(await io.fetchSockets()).toMatchObject([{ id: a.socket.id }]);
  io.on("connection", (socket) => socket.on("subscribe", (room, answer) => answer(`state of ${room}`)));

  const socket = connect(`http://${loopback}:${port}`, { transports: ["websocket"], reconnection: false });
  cleanUps.push(() => socket.close());
  const logged: unknown[] = [];
  await run(reload!, { socket, console: { log: (state: unknown) => logged.push(state) } });
  await expect.poll(() => logged).toEqual(["state of news"]);
  await expect.poll(() => a.heard).toEqual([["joined", socket.id]]);

  const reports: unknown[] = [];
  socket.on("report", (report) => reports.push(report));
  socket.io.engine.close();
  await expect.poll(() => io.of("/").sockets.size).toBe(0);
  await run(worker!, { Server, createAdapter, createNode: () => join("worker"), optionsFromEnv() {} });
  await expect.poll(() => a.heard.at(-1)).toEqual(["report", { id: 7 }]);
  socket.connect();
  await expect.poll(() => reports).toEqual([{ id: 7 }]);
  expect([socket.recovered, logged]).toEqual([true, ["state of news"]]);
});
