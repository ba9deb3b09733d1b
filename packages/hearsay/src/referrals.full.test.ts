/** A seed that answers packets, but keeps connections waiting, refers its joiners to other members. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { createNode, type NodeOptions } from "./index.ts";

const keyOf = (byte: number) => Buffer.alloc(32, byte).toString("base64");

async function start(name: string, options: NodeOptions = {}) {
  const node = await createNode({ name, bind: "127.0.0.1:0", keys: [keyOf(1)], ...options });
  onTestFinished(() => node.close());
  return node;
}

/** Starts a busy pool of two. Returns an address that forwards packets to its first member, and answers no connection. */
async function busySeed(): Promise<string> {
  const seed = await start("seed");
  await start("member", { seeds: [`127.0.0.1:${seed.port}`] });
  const queue = createServer((socket) => socket.resume().on("error", () => {})).listen(0, "127.0.0.1");
  await once(queue, "listening");
  const { port } = queue.address() as AddressInfo;
  const relay = createSocket("udp4", (packet) => relay.send(packet, seed.port, "127.0.0.1")).bind(port, "127.0.0.1");
  const turns = setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150), 170);
  onTestFinished(() => {
    clearInterval(turns);
    queue.close();
    relay.close();
  });
  return `127.0.0.1:${port}`;
}

test("a join succeeds at another member, unless the joiner has a wrong key", async () => {
  const seed = await busySeed();
  const [joiner, stranger] = [await start("joiner"), await start("stranger", { keys: [keyOf(2)] })];
  stranger.join([seed]).catch(() => {});
  expect(await joiner.join([seed])).toEqual({ contacted: 1, failures: [] });
  expect([joiner.stats().alive, stranger.stats().alive]).toEqual([3, 1]);
});
