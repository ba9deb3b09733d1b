/** Blocking deliveries on a real event loop. A slow machine makes fewer deliveries in a turn, never more. */
import { createServer } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNode, type HearsayNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";
import { expect, onTestFinished, test } from "vitest";

const serve = (node: HearsayNode) => new Server(createServer(), { adapter: createAdapter(node) });
const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

async function start(name: string, ...seeds: HearsayNode[]) {
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds: seeds.map(({ port }) => `127.0.0.1:${port}`) });
  onTestFinished(() => node.close());
  return { node, server: serve(node) };
}

test.each(["server", "node"] as const)(
  "a closing %s serves all senders, and drops the calls that it reports",
  async (part) => {
    const receiver = await start("receiver");
    const senders = [await start("a", receiver.node), await start("b", receiver.node)];
    const codes: string[] = [];
    const heard: string[] = [];
    receiver.server.of("/").adapter.on("error", ({ code }) => codes.push(code));
    receiver.server.on("work", (name) => heard.push(name) && block(20));
    for (const { server } of senders) await server.of("/").adapter.init();
    for (const { node, server } of senders) for (let i = 0; i < 200; i++) server.serverSideEmit("work", node.name);
    while (new Set(heard).size < 2) await nextTurn();
    heard.length = 0;
    await receiver[part].close();
    expect(new Set(heard.splice(0).slice(0, 2)).size).toBe(2);
    for (let i = 0; i < 5; i++) await nextTurn();
    expect([codes, heard]).toEqual([["CLOSED", "CLOSED"], []]);
  },
);

test("a restarted sender does not overtake its backlog", async () => {
  const receiver = await start("receiver");
  const { node, server } = await start("sender", receiver.node);
  const heard: number[] = [];
  receiver.server.on("work", (i) => heard.push(i) && block(5));
  for (let i = 0; i < 300; i++) server.serverSideEmit("work", i);
  while (heard.length === 0) await nextTurn();
  await server.close();
  serve(node).serverSideEmit("work", 300);
  await expect.poll(() => heard.length, { timeout: 20_000 }).toBe(301);
  expect(heard.indexOf(300)).toBe(300);
});
