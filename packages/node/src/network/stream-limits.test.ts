/** Tests the limits of accepted streams and the errors of failed ones, on loopback sockets. */
import { connect, createServer, Socket } from "node:net";
import type { Endpoint, StreamMessage } from "@hearsay/core";
import { afterEach, expect, test, vi } from "vitest";
import { freePort, loopback } from "../../../../tests/loopback.ts";
import { closeRigs, dial, type Rig, rig } from "../testing/driver-rig.ts";
import { turns, until } from "../testing/fake-machine.ts";
import { openSockets } from "./sockets.ts";

/** A time limit that no test reaches, however slow the machine is: ms. */
const unlimitedMs = 3_600_000;

const clients: Socket[] = [];
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  for (const client of clients.splice(0)) client.destroy();
  await closeRigs();
});

function client({ at }: Rig, ...bytes: number[]): Socket {
  const socket = connect({ port: at.port, host: at.address, allowHalfOpen: true }).on("error", () => {});
  clients.push(socket);
  if (bytes.length > 0) socket.write(Uint8Array.from(bytes));
  return socket;
}

test("at the limit, an incomplete stream is closed for a new one after two seconds, one that waits for its reply is not", async () => {
  const a = await rig({ maxInboundStreams: 3, streamTimeoutMs: unlimitedMs });
  Object.assign(a.machine, { handleStreamRequest: () => ({ bytes: undefined, later: 1 }) });
  const { inbound } = a.driver;
  const asking = client(a, 1, 42).resume();
  await until(() => a.driver.counters.streamsReceived === 1);
  const before = performance.now();
  const idle = client(a).resume();
  await until(() => inbound.open === 2);
  const second = client(a).resume();
  await until(() => inbound.open === 3);
  const after = performance.now();
  const clock = vi.spyOn(performance, "now").mockReturnValue(before + 1999);
  const early = client(a).resume();
  await until(() => early.readableEnded || early.closed);
  expect([inbound.refused, inbound.accepted]).toEqual([1, 3]);
  clock.mockReturnValue(after + 2000);
  client(a).resume();
  await until(() => idle.readableEnded || idle.closed);
  await until(() => inbound.accepted === 4);
  expect([asking.readableEnded, second.readableEnded, inbound.refused]).toEqual([false, false, 2]);
});

test("a peer may send 64 KiB after its request, and no more", async () => {
  const sockets = await openSockets("127.0.0.1", 0);
  let accepted: Socket | undefined;
  sockets.tcp.on("connection", (socket) => (accepted = socket));
  const a = await rig({ sockets, streamTimeoutMs: unlimitedMs });
  Object.assign(a.machine, { handleStreamRequest: () => ({ bytes: undefined, later: 1 }) });
  const socket = client(a, 1, 42);
  await until(() => a.driver.counters.streamsReceived === 1);
  socket.write(new Uint8Array(65_536));
  await until(() => accepted?.bytesRead === 2 + 65_536);
  await turns();
  expect(a.driver.inbound.open).toBe(1);
  socket.write(Uint8Array.of(1));
  await until(() => a.driver.inbound.open === 0);
});

test("a peer that does not read its answer is disconnected at the deadline, a late one after 30 s", async () => {
  const closedAfter = async (reply: object) => {
    const a = await rig({ streamTimeoutMs: 2000 });
    const answers: object[] = [];
    let asked = 0;
    Object.assign(a.machine, {
      handleStreamRequest: (_: Endpoint, __: StreamMessage) => {
        asked++;
        return reply;
      },
      pollStreamAnswer: () => answers.shift(),
    });
    // More than the buffers of the system hold.
    const bytes = new Uint8Array(16_000_000);
    Object.assign(reply, "later" in reply ? {} : { bytes });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    client(a, 1, 42).pause();
    await until(() => asked === 1);
    if ("later" in reply) {
      answers.push({ id: 1, bytes });
      a.driver.run(() => {});
      await turns();
    }
    let ms = 0;
    for (; a.driver.inbound.open > 0 && ms < 60_000; ms += 1000) {
      vi.advanceTimersByTime(1000);
      await turns();
    }
    vi.useRealTimers();
    return ms;
  };
  expect([await closedAfter({}), await closedAfter({ bytes: undefined, later: 1 })]).toEqual([2000, 30_000]);
});

test("the system checks watched peers after 30 s without traffic, at both ends", async () => {
  const keepAlive = vi.spyOn(Socket.prototype, "setKeepAlive");
  const [a, b] = [await rig(), await rig()];
  b.machine.hold = true;
  a.driver.run(() =>
    a.machine.toDial.push(dial(1, b.at, { kind: "watch" }), dial(2, b.at, { timeoutMs: unlimitedMs })),
  );
  await until(() => b.driver.inbound.held.open === 2);
  expect(keepAlive.mock.calls).toEqual(Array(3).fill([true, 30_000]));
});

test("the system's error code of a failed stream is known while the machine handles the failure", async () => {
  const a = await rig();
  const failures: unknown[] = [];
  Object.assign(a.machine, { handleStreamEnd: (id: number) => failures.push([id, a.driver.streamFailure]) });
  const targets = [
    { address: loopback, port: await freePort() },
    { address: "no address", port: 7946 },
    { address: "127.0.0.1", port: 65_536 },
    { address: "127.0.0.1", port: 0 },
  ];
  a.driver.run(() => a.machine.toDial.push(...targets.map((to, id) => dial(id, to))));
  await until(() => failures.length === targets.length);
  const invalid = { reason: "connect", detail: "EINVAL" };
  expect(failures.toSorted()).toEqual([
    [0, { to: targets[0], reason: "refused", detail: "ECONNREFUSED" }],
    ...[1, 2, 3].map((id) => [id, { to: targets[id], ...invalid }]),
  ]);
  expect(a.driver.streamFailure).toBeUndefined();
});

test("requests that wait because 128 streams are open are dropped by a close", async () => {
  const a = await rig();
  let connected = 0;
  const silent = createServer((socket) => {
    connected++;
    socket.on("error", () => {}).resume();
  }).listen(0, "127.0.0.1");
  await until(() => silent.listening);
  const to = { address: "127.0.0.1", port: (silent.address() as { port: number }).port };
  a.driver.run(() => {
    for (let id = 1; id <= 140; id++) a.machine.toDial.push(dial(id, to, { timeoutMs: unlimitedMs }));
  });
  await until(() => connected === 128);
  await a.driver.close();
  for (let i = 0; i < 20; i++) await turns();
  silent.close();
  await until(() => !silent.listening);
  expect([connected, a.machine.ends]).toEqual([128, []]);
});

test("user streams to a silent peer delay no stream of any kind to another peer", async () => {
  const [a, b] = [await rig(), await rig()];
  const silent = createServer((socket) => socket.on("error", () => {}).resume()).listen(0, "127.0.0.1");
  await until(() => silent.listening);
  const to = { address: "127.0.0.1", port: (silent.address() as { port: number }).port };
  a.driver.run(() => {
    let id = 0;
    while (id < 300) a.machine.toDial.push(dial(++id, to, { kind: "user", timeoutMs: unlimitedMs }));
    for (const kind of ["ping", "push-pull", "user"] as const)
      a.machine.toDial.push(dial(++id, b.at, { kind, timeoutMs: unlimitedMs }));
  });
  await until(() => b.driver.counters.streamsReceived === 3);
  silent.close();
});
