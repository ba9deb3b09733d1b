/** Tests what the worker thread of an isolated node sends to the main thread, and when. Here both run in the thread of the test. */

import { EventEmitter } from "node:events";
import type { MessagePort } from "node:worker_threads";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { NodeOptions } from "hearsay/api";
import { createNode } from "hearsay/node";
import { afterEach, expect, test, vi } from "vitest";
import { loopback } from "../../../../tests/loopback.ts";
import { initialMeasures, packMeasures } from "../metrics/measures.ts";
import { checkQuery } from "../options/call-checks.ts";
import { LocalPort } from "../port/local-port.ts";
import { features, settingsOf } from "../testing/all-features.ts";
import { turns, until } from "../testing/fake-machine.ts";
import { type Batch, MEASURES, type Method, type Report, type ToWorker } from "./protocol.ts";
import { WorkerHost } from "./worker-host.ts";

const opened: { close(): unknown }[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  for (const one of opened.splice(0)) await one.close();
});

type Answer = Extract<Report, { type: "answer" | "refusal" }>;

/** The main thread's end of the connection. */
class FakePort extends EventEmitter {
  readonly received: Report[] = [];
  isClosed = false;
  /** Whether the main thread reads each batch at once. */
  #isReading = false;

  read(): void {
    this.#isReading = true;
    this.emit("message", { type: "taken" });
  }
  postMessage(reports: readonly Report[]): void {
    if (this.isClosed) return;
    this.received.push(...structuredClone(reports));
    if (this.#isReading && reports.some((report) => report.type === "batch" && report.needsAck))
      queueMicrotask(() => this.emit("message", { type: "taken" }));
  }
  close(): void {
    this.isClosed = true;
  }
}

function begin(options: NodeOptions = {}) {
  const port = new FakePort();
  const { received } = port;
  const counters = new SharedArrayBuffer(8 * (MEASURES + packMeasures({}, initialMeasures(features)).length));
  const settings = settingsOf({ name: "me", bind: `${loopback}:0`, profile: "local", insecure: true, ...options });
  const host = new WorkerHost(port as unknown as MessagePort, { settings, logging: true, counters }, features);
  let calls = 0;
  const send = (message: ToWorker) => void port.emit("message", message);
  const call = async (method: Method, ...args: unknown[]) => {
    const id = ++calls;
    send({ type: "call", id, method, args });
    const find = () => received.find((message): message is Answer => "id" in message && message.id === id);
    await until(() => find() !== undefined, method);
    return find()!;
  };
  const batches = (): Batch[] => received.flatMap((message) => (message.type === "batch" ? [message.batch] : []));
  opened.push({
    async close() {
      if (!port.isClosed) send({ type: "call", id: 0, method: "close", args: [] });
      await until(() => port.isClosed, "the end");
    },
  });
  return { host, port, received, send, call, batches, numbers: new Float64Array(counters) };
}

const namesIn = ({ members }: Batch) => members.map(({ name }) => name);

test("a call's changes come before its answer, and others when the main thread has read the last batch", async () => {
  const { host, received, send, call, batches } = begin();
  const started = await call("start");
  expect(received.map(({ type }) => type)).toEqual(["batch", "answer"]);
  expect(started).toMatchObject({ value: expect.any(Number) });
  const [first] = batches();
  expect([namesIn(first!), first!.coordinates.map(([name]) => name)]).toEqual([["me"], ["me"]]);
  host.onChanged("me");
  await until(() => batches().length === 2);
  expect(received.flatMap((one) => (one.type === "batch" ? one.needsAck : []))).toEqual([false, true]);
  const seed = `${first!.members[0]!.address}:${(started as { value: number }).value}`;
  const other = await createNode({
    name: "other",
    bind: `${loopback}:0`,
    profile: "local",
    seeds: [seed],
    insecure: true,
  });
  opened.push(other);
  await until(() => other.members().length === 2);
  await turns();
  expect(batches()).toHaveLength(2);
  send({ type: "taken" });
  await until(() => batches().length === 3);
  const [, , third] = batches();
  expect([namesIn(third!), third!.events]).toEqual([
    expect.arrayContaining(["other"]),
    expect.arrayContaining([expect.objectContaining({ kind: "member" })]),
  ]);
});

test("statistics are written ten times a second, measures each second; coordinates alone are sent once a second", async () => {
  // The node's own timers never fire: each would send what has changed.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { host, port, call, batches, numbers } = begin();
  await call("start");
  let now = Math.ceil(performance.now()) + 60_000;
  vi.spyOn(performance, "now").mockImplementation(() => now);
  // Everything that happens at intervals is done now, so the intervals below begin here.
  host.onDrained();
  const written = () => [numbers[0]! > 0, numbers.subarray(MEASURES).some((number) => number > 0)];
  const after = (ms: number) => {
    numbers.fill(0);
    now += ms;
    host.onDrained();
    return written();
  };
  expect([after(99), after(1), after(899), after(100), after(999)]).toEqual([
    [false, false],
    [true, false],
    [true, false],
    [true, true],
    [true, false],
  ]);

  port.read();
  /** The members in the batches that follow a change. */
  const sentAfter = async (ms: number, change: () => void) => {
    await turns();
    const before = batches().length;
    now += ms;
    change();
    await turns();
    return batches().slice(before).map(namesIn);
  };
  expect(await sentAfter(0, () => host.onChanged("me"))).toEqual([["me"]]);
  const coordinate = () => host.onCoordinate("me");
  expect([await sentAfter(999, coordinate), await sentAfter(1, coordinate)]).toEqual([[], [[]]]);
  // Time alone sends no member again.
  await call("setTags", { role: "new" });
  expect(await sentAfter(30_000, () => host.onDrained())).toEqual([]);
});

test("the thread ends after a leave, and after an internal error, which it reports", async () => {
  const leaving = begin();
  await leaving.call("start");
  const leave = vi.spyOn(LocalPort.prototype, "leave");
  expect(await leaving.call("leave", [], true)).toMatchObject({ type: "answer" });
  expect(leave).toHaveBeenCalledWith([], true);
  await until(() => leaving.port.isClosed);
  const failing = begin();
  await failing.call("start");
  vi.spyOn(ExtendedSerf.prototype, "handleTimeout").mockImplementation(() => {
    throw new Error("a bug");
  });
  await until(() => failing.port.isClosed);
  const error = expect.objectContaining({ code: "INTERNAL", message: expect.stringContaining("a bug") });
  expect(failing.received.at(-1)).toEqual({ type: "stopped", error });
});

test("the records of a query are sent one by one, until the main thread needs no more", async () => {
  const { port, received, call, batches } = begin();
  await call("start");
  await call("open");
  port.read();
  const request = checkQuery("load", undefined, { timeout: 100_000 });
  expect(await call("query", 7, request)).toMatchObject({ value: { deadline: expect.any(Date) } });
  const incoming = () =>
    batches().flatMap(({ events }) => events.flatMap((one) => (one.kind === "query" ? [one.query] : [])));
  await until(() => incoming().length > 0, "the query");
  const { lTime, id } = incoming()[0]! as unknown as { lTime: number; id: number };
  await call("respond", lTime, id, Uint8Array.of(1));
  const ofQuery = (number: number) => received.filter((message) => "query" in message && message.query === number);
  await until(() => ofQuery(7).length === 2, "both records");
  await call("endQuery", 7);
  await until(() => ofQuery(7).length === 3, "the end");
  expect(ofQuery(7)).toMatchObject([
    { type: "record", record: { type: "ack", from: "me" } },
    { type: "record", record: { type: "response", from: "me", payload: Uint8Array.of(1) } },
    { type: "query-over", error: undefined },
  ]);
});
