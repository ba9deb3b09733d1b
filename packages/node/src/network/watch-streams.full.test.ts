/** Streams that stay open so that a node notices when the process of a peer ends. */

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import type { Endpoint } from "@hearsay/core";
import { afterEach, describe, expect, test, vi } from "vitest";
import { closeRigs, dial, type Rig, rig } from "../testing/driver-rig.ts";
import { turns, until } from "../testing/fake-machine.ts";
import { firstOutput } from "../testing/first-output.ts";

afterEach(async () => {
  vi.useRealTimers();
  await closeRigs();
});

async function holder(): Promise<Rig> {
  const held = await rig();
  held.machine.hold = true;
  return held;
}

const watch = (from: Rig, id: number, to: Rig) =>
  from.driver.run(() => from.machine.toDial.push(dial(id, to.at, { kind: "watch" })));

/** Opens a watch without a driver. */
async function client(to: Rig): Promise<Socket> {
  const { requests } = to.machine;
  const before = requests.length;
  const socket = connect({ port: to.at.port, host: to.at.address, allowHalfOpen: true }).on("error", () => {});
  socket.resume().write(Uint8Array.of(1, 42));
  await until(() => requests.length > before);
  return socket;
}

test("watches do not keep the process alive, and end when their opener is closed", async () => {
  const [a, b] = [await rig(), await holder()];
  const sockets = () => process.getActiveResourcesInfo().filter((kind) => kind === "TCPSocketWrap").length;
  const before = sockets();
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  expect(sockets()).toBeLessThanOrEqual(before);
  await a.driver.close();
  await until(() => b.driver.inbound.held.open === 0);
  expect(a.machine.ends).toEqual([]);
});

test("a watch stays open without a time limit, and apart from other streams", async () => {
  const [a, b] = [await rig(), await holder()];
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  expect(b.machine.requests).toEqual([{ type: 8, payload: Uint8Array.of(42) }]);
  expect(b.driver.inbound.open).toBe(0);
  vi.advanceTimersByTime(24 * 3600_000);
  await turns();
  expect(b.driver.inbound.held.open).toBe(1);
  expect(a.machine.ends).toEqual([]);
  expect([a.driver.counters.streamsSent, b.driver.counters.streamsReceived]).toEqual([1, 1]);
});

test("a planned stop arrives as a message, and only on streams that are held", async () => {
  const [a, b] = [await rig(), await holder()];
  b.machine.notice = Uint8Array.of(2, 7, 8);
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  b.machine.hold = false;
  const half = connect(b.at.port, b.at.address).on("error", () => {});
  let received = 0;
  half.on("data", (chunk) => {
    received += chunk.length;
  });
  await until(() => b.driver.inbound.open === 1);
  await b.driver.close();
  await until(() => a.machine.replies.length === 1 && half.destroyed);
  expect(a.machine.replies).toEqual([{ id: 1, message: { type: 8, payload: Uint8Array.of(7, 8) } }]);
  expect(a.machine.ends).toEqual([]);
  expect(received).toBe(0);
});

test("a stop from within the machine is announced after the machine has returned", async () => {
  const [a, b] = [await rig(), await holder()];
  b.machine.notice = Uint8Array.of(1, 7);
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  b.machine.onPacket = () => {
    void b.driver.close();
    b.machine.calls.push("returned");
  };
  a.driver.run(() => a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(1) }));
  await until(() => a.machine.replies.length === 1);
  expect(b.machine.calls.slice(-2)).toEqual(["returned", "stop"]);
});

test("a machine that has thrown announces no stop: its peers see the stream end", async () => {
  const failures: unknown[] = [];
  const [a, b] = [await rig(), await rig({ onFailure: (error) => void failures.push(error) })];
  b.machine.hold = true;
  b.machine.answer = undefined;
  b.machine.notice = Uint8Array.of(1, 7);
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  b.machine.onPacket = () => {
    throw new Error("bug");
  };
  a.driver.run(() => a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(1) }));
  await until(() => a.machine.ends.length === 1);
  expect(a.machine.ends).toEqual([{ id: 1, reason: "closed" }]);
  expect(failures).toHaveLength(1);
});

test("a watch that the machine no longer needs is closed without a report, also while it connects", async () => {
  const [a, b] = [await rig(), await holder()];
  watch(a, 1, b);
  await until(() => b.driver.inbound.held.open === 1);
  a.driver.run(() => {
    a.machine.toDial.push(dial(2, b.at, { kind: "watch" }), dial(3, { ...b.at, address: "" }, { kind: "watch" }));
    a.machine.toClose.push(1, 2, 3, 4);
  });
  await until(() => b.driver.inbound.held.open === 0);
  await turns();
  expect(a.machine.ends).toEqual([]);
  expect(a.machine.replies).toEqual([]);
});

test("a stream of a user message that the machine no longer needs is closed without a report, too", async () => {
  const [a, b] = [await rig(), await holder()];
  a.driver.run(() => a.machine.toDial.push(dial(1, b.at, { kind: "user", reply: true, timeoutMs: 600_000 })));
  await until(() => b.driver.inbound.held.open === 1);
  a.driver.run(() => a.machine.toClose.push(1));
  await until(() => b.driver.inbound.held.open === 0);
  await turns();
  expect(a.machine.ends).toEqual([]);
});

test("a peer that does not read or close delays the stop only a little", async () => {
  const b = await holder();
  b.machine.notice = Uint8Array.of(1, 7);
  const socket = await client(b);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  let closed = false;
  const closing = b.driver.close().then(() => {
    closed = true;
  });
  vi.advanceTimersByTime(99);
  await turns();
  expect(closed).toBe(false);
  vi.advanceTimersByTime(1);
  await closing;
  socket.destroy();
});

test("a peer that continues to send on a held stream is disconnected", async () => {
  const b = await holder();
  const socket = await client(b);
  socket.write(new Uint8Array(60_000));
  await turns();
  expect(b.driver.inbound.held.open).toBe(1);
  const flood = setInterval(() => socket.writable && socket.write(new Uint8Array(10_000)), 1);
  await until(() => b.driver.inbound.held.open === 0);
  clearInterval(flood);
  socket.destroy();
});

describe("the process of a peer", () => {
  const children: ChildProcess[] = [];
  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
  });

  /** Starts a process that accepts watches and prints its port. */
  async function start(program: string): Promise<{ child: ChildProcess; at: Endpoint }> {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    children.push(child);
    const port = Number(await firstOutput(child));
    return { child, at: { address: "127.0.0.1", port } };
  }

  const accepting = `
import { createServer } from "node:net";
const server = createServer((socket) => socket.on("error", () => {}).resume());
server.listen(0, "127.0.0.1", () => console.log(server.address().port));`;

  test("that was killed: the watch ends, and the next one is refused", async () => {
    const a = await rig();
    const { child, at } = await start(accepting);
    a.driver.run(() => a.machine.toDial.push(dial(1, at, { kind: "watch", timeoutMs: 500 })));
    await until(() => a.machine.calls.includes("payload 1"));
    child.kill("SIGKILL");
    await until(() => a.machine.ends.length === 1);
    await until(() => child.exitCode !== null || child.signalCode !== null);
    a.driver.run(() => a.machine.toDial.push(dial(2, at, { kind: "watch" })));
    await until(() => a.machine.ends.length === 2);
    expect(a.machine.ends).toEqual([
      { id: 1, reason: "closed" },
      { id: 2, reason: "refused" },
    ]);
  });

  test("that is paused: the watch stays open, and a new one connects", async () => {
    const a = await rig();
    const { child, at } = await start(accepting);
    a.driver.run(() => a.machine.toDial.push(dial(1, at, { kind: "watch" })));
    await until(() => a.machine.calls.includes("payload 1"));
    child.kill("SIGSTOP");
    a.driver.run(() => a.machine.toDial.push(dial(2, at, { kind: "watch" })));
    await until(() => a.machine.calls.includes("payload 2"));
    await turns();
    expect(a.machine.ends).toEqual([]);
  });

  const built = fileURLToPath(new URL("../../dist/network/held-streams.js", import.meta.url));
  const stopping = `
import { createServer } from "node:net";
import { HeldStreams } from ${JSON.stringify(built)};
const held = new HeldStreams();
const server = createServer({ allowHalfOpen: true }, (socket) =>
  socket.once("data", () => {
    held.add(socket, { address: "127.0.0.1", port: 1 });
    if (held.open < 2) return;
    server.close(() => process.exit(7));
    held.close(() => Uint8Array.of(2, 7, 8));
  }),
);
server.listen(0, "127.0.0.1", () => console.log(server.address().port));`;

  test.skipIf(!existsSync(built))("that exits right after its planned stop: the notice has arrived", async () => {
    const a = await rig();
    const { child, at } = await start(stopping);
    a.driver.run(() => a.machine.toDial.push(dial(1, at, { kind: "watch" }), dial(2, at, { kind: "watch" })));
    await until(() => child.exitCode !== null);
    // The server was closed. Without anything to wait for, the process would have ended before, with 0.
    expect(child.exitCode).toBe(7);
    await until(() => a.machine.replies.length === 2);
    expect(a.machine.ends).toEqual([]);
  });
});

test("thousands of watches that their openers never close stay few, and other streams go on working", async () => {
  const b = await holder();
  const sockets: Socket[] = [];
  for (let round = 0; round < 20; round++) {
    const opened = Array.from({ length: 100 }, () => {
      const socket = connect(b.at.port, b.at.address).on("error", () => {});
      socket.resume().write(Uint8Array.of(1, 42));
      return socket;
    });
    sockets.push(...opened);
    await until(() => b.machine.requests.length === sockets.length);
  }
  const { held } = b.driver.inbound;
  expect([held.open, held.refused]).toEqual([64, 1936]);
  await until(() => b.driver.inbound.open === 0);
  b.machine.hold = false;
  b.machine.answer = Uint8Array.of(1, 5);
  const a = await rig();
  a.driver.run(() => a.machine.toDial.push(dial(1, b.at)));
  await until(() => a.machine.replies.length === 1);
  // A watch that is reset makes room for another one.
  const { length } = b.machine.requests;
  for (const socket of sockets) socket.resetAndDestroy();
  await until(() => held.open === 0);
  b.machine.hold = true;
  b.machine.answer = undefined;
  watch(a, 2, b);
  await until(() => b.machine.requests.length > length);
  expect(held.open).toBe(1);
});

test("watches do not use up the places of other streams", async () => {
  const [a, b] = [await rig(), await rig()];
  const silent = createServer((socket) => socket.on("error", () => {}).resume()).listen(0, "127.0.0.1");
  await until(() => silent.listening);
  const to = { address: "127.0.0.1", port: (silent.address() as AddressInfo).port };
  a.driver.run(() => {
    for (let id = 1; id <= 200; id++) a.machine.toDial.push(dial(id, to, { kind: "watch" }));
    a.machine.toDial.push(dial(201, b.at));
  });
  await until(() => a.machine.ends.length === 1);
  expect(a.machine.ends).toEqual([{ id: 201, reason: "closed" }]);
  await a.driver.close();
  silent.close();
  await until(() => !silent.listening);
});
