/** The reliable messages of raw memberlist nodes, on loopback sockets. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { Memberlist, MemberlistOptions } from "./api/memberlist-api.ts";
import { createMemberlist } from "./memberlist.ts";
import { until } from "./testing/fake-machine.ts";

const HOUR_MS = 3_600_000;
/** No stream times out and no member fails, however busy the machine is. */
const config = { probeIntervalMs: 600_000, probeTimeoutMs: 30_000, gossipIntervalMs: 20, streamTimeoutMs: HOUR_MS };
const largest = new Uint8Array(20 * 1024 * 1024);
const at = (node: Memberlist) => `${node.address}:${node.port}`;

async function start(name: string, options: MemberlistOptions = {}) {
  const received: Uint8Array[] = [];
  const delegate = { onMessage: (payload: Uint8Array) => void received.push(payload) };
  const node = await createMemberlist({ name, bind: "127.0.0.1:0", config, compression: false, delegate, ...options });
  onTestFinished(() => node.close());
  return { node, received };
}

async function addMember(sender: Memberlist, name: string, options: MemberlistOptions = {}) {
  const member = await start(name, options);
  await member.node.join([at(sender)]);
  await until(() => sender.member(name) !== undefined);
  return member;
}

/** Adds a member whose advertised port accepts connections and never reads them, like the port of a frozen process. */
async function addSilent(sender: Memberlist, name: string) {
  const sockets: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return addMember(sender, name, { advertise: `127.0.0.1:${(server.address() as AddressInfo).port}` });
}

function send(node: Memberlist, to: string, count: number, payload = Uint8Array.of(1)): Promise<boolean>[] {
  return Array.from({ length: count }, () => node.send(to, payload, { reliable: true }));
}

test("silent members hold up neither messages to another member nor a join", async () => {
  const { node } = await start("sender");
  const stuck: Promise<boolean>[] = [];
  for (let i = 0; i < 4; i++) {
    await addSilent(node, `silent-${i}`);
    stuck.push(...send(node, `silent-${i}`, 300));
  }
  const healthy = await start("healthy");
  expect(await node.join([at(healthy.node)])).toEqual({ contacted: 1, failures: [] });
  expect(await Promise.all(send(node, "healthy", 100))).toEqual(Array(100).fill(true));
  expect(healthy.received).toHaveLength(100);
  await node.close();
  expect(await Promise.all(stuck)).toEqual(Array(1200).fill(false));
});

test.each([
  [16_384, Uint8Array.of(1)],
  [5, largest],
])("a queue that is full with %i messages refuses the next, only for its member", async (count, payload) => {
  const { node } = await start("sender");
  await addSilent(node, "silent");
  const reasons: string[] = [];
  node.on("dropped", ({ reason }) => reasons.push(reason));
  send(node, "silent", count, payload);
  expect(reasons).toEqual([]);
  expect(await send(node, "silent", 1)[0]).toBe(false);
  expect(reasons).toEqual(["send-queue-full"]);
  expect(await send(node, "sender", 1)[0]).toBe(true);
});

test("waiting messages end with their member, and a refused connection gives false", async () => {
  const { node } = await start("sender");
  const silent = await addSilent(node, "silent");
  const results = send(node, "silent", 100);
  await silent.node.leave();
  expect(await results.at(-1)).toBe(false);
  const crashed = await addMember(node, "crashed");
  await crashed.node.close();
  expect(await Promise.all(send(node, "crashed", 100))).toEqual(Array(100).fill(false));
});

test("a leave sends the waiting messages, and gives up those for a silent member", async () => {
  // With this interval, the leave has spread before the messages are written.
  const { node } = await start("sender", { config: { ...config, gossipIntervalMs: 1 } });
  const healthy = await addMember(node, "healthy");
  await addSilent(node, "silent");
  const results = [...send(node, "healthy", 130), ...send(node, "silent", 1)];
  await node.leave();
  expect(await Promise.all(results)).toEqual([...Array(130).fill(true), false]);
  expect(healthy.received).toHaveLength(130);
});

test("a message that only its encryption makes too large gives false, and the node goes on", async () => {
  const keys = [new Uint8Array(16)];
  const { node } = await start("sender", { keys });
  await addMember(node, "peer", { keys });
  expect(await send(node, "peer", 1, largest)[0]).toBe(false);
  expect(node.stats().drops).toMatchObject({ "send-too-large": 1 });
  expect(await send(node, "peer", 1)[0]).toBe(true);
});
