/** Streams whose reply follows later, and the limit for streams that a node opens, on loopback sockets. */
import { connect, type Socket } from "node:net";
import type { Endpoint, StreamAnswer, StreamMessage } from "@hearsay/core";
import { afterEach, expect, test, vi } from "vitest";
import { closeRigs, dial, type Rig, rig } from "../testing/driver-rig.ts";
import { turns, until } from "../testing/fake-machine.ts";

const clients: Socket[] = [];
afterEach(async () => {
  vi.useRealTimers();
  for (const client of clients.splice(0)) client.destroy();
  await closeRigs();
});

/** A machine that answers each request later. `answers` are sent at the next drain. */
async function lateRig(): Promise<Rig & { readonly answers: StreamAnswer[]; readonly asked: () => number }> {
  const made = await rig();
  const answers: StreamAnswer[] = [];
  let id = 0;
  Object.assign(made.machine, {
    handleStreamRequest: (_: Endpoint, message: StreamMessage) => {
      made.machine.requests.push(message);
      return { bytes: undefined, later: ++id };
    },
    pollStreamAnswer: () => answers.shift(),
  });
  return { ...made, answers, asked: () => id };
}

async function client({ at }: Rig): Promise<{ readonly socket: Socket; readonly received: () => string }> {
  const chunks: Buffer[] = [];
  const socket = connect({ port: at.port, host: at.address, allowHalfOpen: true }).on("error", () => {});
  clients.push(socket);
  socket.on("data", (chunk) => chunks.push(chunk));
  socket.write(Uint8Array.of(1, 42));
  return { socket, received: () => Buffer.concat(chunks).join() };
}

test("a late reply reaches its stream, whose end is reported", async () => {
  const late = await lateRig();
  const ended: string[] = [];
  const first = await client(late);
  await until(() => late.asked() === 1);
  const second = await client(late);
  await until(() => late.asked() === 2);
  const answer = (id: number, ...bytes: number[]) => {
    late.answers.push({ id, bytes: Uint8Array.from(bytes), onEnd: () => void ended.push(`${id}`) });
  };
  answer(2, 7, 8);
  // There is no such stream.
  answer(9, 1);
  late.driver.run(() => {});
  expect(ended).toEqual(["9"]);
  await until(() => second.socket.readableEnded);
  expect([first.received(), second.received()]).toEqual(["", "7,8"]);
  second.socket.end();
  await until(() => ended.length === 2);
  first.socket.resetAndDestroy();
  await until(() => late.driver.inbound.open === 0);
  answer(1, 5);
  late.driver.run(() => {});
  expect(ended).toEqual(["9", "2", "1"]);
});

test("a stream waits 30 s for a late reply, although other streams have less time", async () => {
  const late = await lateRig();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { socket } = await client(late);
  await until(() => late.asked() === 1);
  vi.advanceTimersByTime(29_999);
  await turns();
  expect(late.driver.inbound.open).toBe(1);
  vi.advanceTimersByTime(1);
  await until(() => socket.closed || socket.readableEnded);
  await until(() => late.driver.inbound.open === 0);
});

test("a reply that awaits the peer's close lasts up to 30 s, although the kernel has taken it", async () => {
  const late = await lateRig();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { socket } = await client(late);
  await until(() => late.asked() === 1);
  late.answers.push({ id: 1, bytes: Uint8Array.of(7), awaitsClose: true });
  late.driver.run(() => {});
  await until(() => socket.readableEnded);
  vi.advanceTimersByTime(29_999);
  await turns();
  expect(late.driver.inbound.open).toBe(1);
  vi.advanceTimersByTime(1);
  await until(() => late.driver.inbound.open === 0);
});

test("at most 128 streams are open, and further requests wait", async () => {
  const [from, to] = [await rig(), await lateRig()];
  const count = 130;
  from.driver.run(() => {
    for (let id = 1; id <= count; id++) from.machine.toDial.push(dial(id, to.at, { timeoutMs: 60_000 }));
  });
  await until(() => to.asked() === 128);
  await turns();
  expect([to.asked(), from.driver.counters.streamsSent]).toEqual([128, count]);
  for (let id = 1; id <= 2; id++) to.answers.push({ id, bytes: Uint8Array.of(1, 9) });
  to.driver.run(() => {});
  await until(() => to.asked() === count);
  expect(from.machine.replies.map(({ message }) => message)).toEqual(
    Array(2).fill({ type: 8, payload: Uint8Array.of(9) }),
  );
});

test("a failure to send is described in words", async () => {
  const { driver, machine, at } = await rig();
  const texts: unknown[] = [];
  Object.assign(machine, { handleSendFailure: (...args: unknown[]) => texts.push([args[0], args[2]]) });
  const failure = (code?: string) => Object.assign(new Error("odd"), code === undefined ? {} : { code });
  for (const code of ["ENETUNREACH", "EODD", undefined]) driver.sendFailed(at, failure(code));
  expect(texts).toEqual([
    [at, "network unreachable"],
    [at, "EODD"],
    [at, "odd"],
  ]);
  expect(driver.counters.sendFailures).toBe(3);
  await driver.close();
  driver.sendFailed(at, failure());
  expect(texts).toHaveLength(3);
});
