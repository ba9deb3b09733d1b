/** Long-lived connections between members, on real sockets. */
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { connect, Socket } from "node:net";
import { lanConfig, MessageType, Rng } from "@hearsay/core";
import { Handshake } from "@hearsay/mesh/connections/connection-handshake";
import { connectionLimits } from "@hearsay/mesh/connections/connection-limits";
import { ConnectionTable } from "@hearsay/mesh/connections/connection-table";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { Extensions } from "@hearsay/mesh/extensions";
import { maxFrameBytes } from "@hearsay/mesh/model/contract";
import { Sealer } from "@hearsay/mesh/model/envelope";
import { nodeCipher, randomNonces } from "@hearsay/node/keys/cipher";
import { Driver } from "@hearsay/node/network/driver";
import { openSockets } from "@hearsay/node/network/sockets";
import { sharedScheduler } from "@hearsay/node/time/scheduler";
import { createCodec, Keyring, type MemberlistCodecOptions } from "@hearsay/wire";
import { expect, onTestFinished, test, vi } from "vitest";
import { Recorder, sendFrame, setLimit } from "./connection-pool.ts";

async function member(name: string, settings: MemberlistCodecOptions) {
  const sockets = await openSockets("127.0.0.1", 0);
  const recorder = new Recorder();
  const codec = createCodec({ cipherFactory: nodeCipher, nonceSource: randomNonces(), ...settings });
  // No member is declared dead while a test keeps the thread busy.
  const config = { ...lanConfig, suspicionMult: 100 };
  const options = {
    name,
    addr: Uint8Array.of(127, 0, 0, 1),
    port: sockets.port,
    config,
    codec,
    rng: new Rng(sockets.port),
  };
  const machine = new ExtendedSerf(options, [() => recorder]);
  const onFailure = (error: unknown) => expect.fail(String(error));
  const driver = new Driver({ machine, sockets, streamTimeoutMs: 10_000, onEvent: () => {}, onFailure });
  onTestFinished(() => driver.close());
  driver.start();
  const send = (to: string, id: number, length?: number) =>
    driver.run((now) => machine.run(now, () => sendFrame(machine.scope, to, id, length)));
  const ids = () => recorder.frames.map(({ id }) => id);
  return { machine, codec, driver, recorder, send, ids, at: { address: "127.0.0.1", port: sockets.port } };
}

async function pair(settings: MemberlistCodecOptions = {}) {
  const [a, b] = [await member("a", settings), await member("b", settings)];
  a.driver.run((now) => a.machine.join(b.at, now));
  await expect.poll(() => a.machine.scope.peers.find("b") && b.machine.scope.peers.find("a")).toBeDefined();
  return { a, b };
}

test("a batch of requests shares the write of the frames before it in its turn", async () => {
  const { a, b } = await pair();
  a.send("b", 0);
  await expect.poll(b.ids).toEqual([0]);
  const sealBatch = vi.spyOn(a.codec, "sealBatch");
  a.send("b", 1);
  sharedScheduler().addBatch(() => queueMicrotask(() => a.send("b", 2)));
  await expect.poll(b.ids).toEqual([0, 1, 2]);
  // A batch without frames only shows that the connection lives.
  expect(sealBatch.mock.calls.filter(([, start, end]) => end > start)).toHaveLength(1);
});

test.each([
  ["plain", {}],
  ["with a label and a key", { label: "pool", keyring: new Keyring([new Uint8Array(16)]) }],
])("frames of all sizes cross in both directions on one socket: %s", async (_, settings) => {
  const { a, b } = await pair(settings);
  const sizes = [maxFrameBytes, maxFrameBytes, 65_537, ...Array.from({ length: 3000 }, (_, i) => 5 + (i % 2000))];
  for (const [id, size] of sizes.entries())
    for (const [from, to] of [
      [a, "b"],
      [b, "a"],
    ] as const)
      from.send(to, id, size);
  await expect.poll(() => a.ids().length + b.ids().length).toBe(2 * sizes.length);
  for (const { ids, recorder, machine } of [a, b]) {
    expect(ids().filter((id) => id > 2)).toEqual([...sizes.keys()].slice(3));
    expect(ids().indexOf(3)).toBeLessThan(ids().indexOf(0));
    expect([recorder.disconnects, machine.scope.get(ConnectionTable).counters.opened]).toEqual([[], 1]);
  }
});

test("both ends of a connection send TCP keepalives", async () => {
  const { a, b } = await pair();
  const setKeepAlive = vi.spyOn(Socket.prototype, "setKeepAlive");
  onTestFinished(() => setKeepAlive.mockRestore());
  a.send("b", 1);
  await expect.poll(b.ids).toEqual([1]);
  expect(setKeepAlive.mock.calls).toEqual([1, 2].map(() => [true, 15_000]));
});

test("a socket is not read while its large frame exceeds the budget", async () => {
  setLimit("incomingBytes", maxFrameBytes);
  const { a, b } = await pair();
  const c = await member("c", {});
  c.driver.run((now) => c.machine.join(b.at, now));
  await expect.poll(() => c.machine.scope.peers.find("b") && b.machine.scope.peers.find("c")).toBeDefined();
  const holder = await greet(b);
  // A batch with the confirmation, and the announcement of 4 MiB.
  holder.write(Uint8Array.of(0, 0, 0, 8, 5, 0, 0, 0, 1, 64, 0, 0));
  const table = b.machine.scope.get(ConnectionTable);
  await expect.poll(() => table.isReceiving("a")).toBe(true);
  c.send("b", 1, 4_000_000);
  // The first answer of the paused connection.
  await expect
    .poll(() => c.machine.scope.get(ConnectionTable).counters.bytesReceived, { timeout: 8000 })
    .toBeGreaterThan(0);
  expect([b.ids(), table.counters.bytesReceived < 500_000]).toEqual([[], true]);
  holder.destroy();
  await expect.poll(b.ids).toEqual([1]);
  expect([a, c].map(({ recorder }) => recorder.disconnects)).toEqual([[], []]);
});

test.each([5, 70_000])(
  "a node that closes writes its last frame of %i bytes, and its peer sees the end",
  async (size) => {
    const { a, b } = await pair();
    a.send("b", 1);
    await expect.poll(b.ids).toEqual([1]);
    // Longer than the table's `quietMs`.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250);
    a.send("b", 2, size);
    await a.driver.close();
    await expect.poll(() => b.recorder.disconnects.map(({ cause }) => cause)).toEqual(["lost"]);
    expect(b.ids()).toEqual([1, 2]);
  },
);

test("a node that was busy reads its peer's last frames before it writes much", async () => {
  const { a, b } = await pair();
  a.send("b", 1);
  await expect.poll(b.ids).toEqual([1]);
  // Continues within the event loop's poll for input, so that the end of the turn comes before the next poll.
  await stat(".");
  b.send("a", 2);
  void b.driver.close();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250);
  a.send("b", 3, 2_000_000);
  await expect.poll(() => a.recorder.disconnects).toHaveLength(1);
  expect(a.ids()).toEqual([2]);
});

/** Opens a connection to `to` in the name of member a, as far as the welcome. */
async function greet(to: Awaited<ReturnType<typeof member>>): Promise<Socket> {
  const socket = connect(to.at.port, to.at.address).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  const payload = new Sealer("a").seal(new Handshake("a", "b", undefined).hello(new Uint8Array(12)));
  socket.write(createCodec().encodeStream({ type: MessageType.user, payload }, true));
  await once(socket, "data");
  return socket;
}

test("a peer that opens a thousand connections keeps one, and does not disturb the open one", async () => {
  const { a, b } = await pair();
  a.send("b", 1);
  await expect.poll(b.ids).toEqual([1]);
  const sockets: Socket[] = [];
  for (let i = 0; i < 10; i++) sockets.push(...(await Promise.all(Array.from({ length: 100 }, () => greet(b)))));
  await expect.poll(() => sockets.filter(({ destroyed }) => !destroyed).length).toBeLessThanOrEqual(1);
  a.send("b", 2);
  await expect.poll(b.ids).toEqual([1, 2]);
  expect(a.recorder.disconnects).toEqual([]);
});

test("a peer that never reads fills one bounded queue", async () => {
  const { b } = await pair();
  const socket = (await greet(b)).pause();
  // A batch with the confirmation.
  socket.write(Uint8Array.of(0, 0, 0, 4, 5, 0, 0, 0));
  const table = b.machine.scope.get(ConnectionTable);
  await expect.poll(() => table.isOpen("a")).toBe(true);
  for (let id = 0; id < 200; id++) {
    b.send("a", id, 1_000_000);
    await new Promise(setImmediate);
  }
  expect(table.counters.queuedBytes).toBeLessThanOrEqual(connectionLimits.peerQueueBytes);
  // The rest is in the buffers of the system.
  expect(table.counters.bytesSent).toBeLessThan(64_000_000);
});

test("probes go on while the connections need each turn of the event loop", async () => {
  const { a } = await pair();
  let turns = 0;
  Object.assign(a.recorder, {
    onTurn() {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
      if (++turns < 10_000 && timeouts < 3) a.machine.scope.connections.requestTurn();
    },
  });
  let [timeouts, dueAt] = [0, a.driver.now() + 20];
  (a.machine.scope as Extensions).list.add({
    nextDeadline: () => dueAt,
    handleTimeout(now: number) {
      if (now >= dueAt) [timeouts, dueAt] = [timeouts + 1, now + 20];
    },
  });
  a.send("b", 0);
  await expect.poll(() => timeouts).toBeGreaterThanOrEqual(3);
  expect(turns).toBeLessThan(100);
});

test("a packet and a deadline that a frame causes are served while further frames arrive", async () => {
  const { a, b } = await pair();
  let [dueAt, isDue] = [Number.POSITIVE_INFINITY, false];
  const before = a.machine.scope.traffic.packetsReceived;
  const timer = {
    nextDeadline: () => dueAt,
    handleTimeout(now: number) {
      if (now >= dueAt) [dueAt, isDue] = [Number.POSITIVE_INFINITY, true];
    },
  };
  (b.machine.scope as Extensions).list.add(timer);
  const isServed = () => isDue && a.machine.scope.traffic.packetsReceived > before;
  let count = 0;
  // Each frame is answered with the next one.
  a.recorder.onFrame = () => (isServed() || sendFrame(a.machine.scope, "b", 0)) !== undefined;
  b.recorder.onFrame = (_, __, now) => {
    if (++count === 500) {
      dueAt = now + 1;
      b.machine.scope.send("a", Uint8Array.of(0xfe));
    }
    return sendFrame(b.machine.scope, "a", 0) !== undefined;
  };
  a.send("b", 0);
  await expect.poll(isServed).toBe(true);
});
