/** Tests the main thread's side of an isolated node. The test sends the messages of the worker thread. */

import { EventEmitter, getEventListeners } from "node:events";
import type { Worker } from "node:worker_threads";
import type { CounterPort } from "@hearsay/features/counters/node/counter-calls";
import type { StatePort } from "@hearsay/features/state/node/state-port";
import type { NodeOptions } from "hearsay/api";
import { afterEach, expect, test, vi } from "vitest";
import type { Member, WallEvidence } from "../api/api.ts";
import { NodeError } from "../api/errors.ts";
import type { QueryRecord, Scope } from "../api/serf-api.ts";
import { initialMeasures, type NodeMeasures, packMeasures, unpackMeasures } from "../metrics/measures.ts";
import type { PortEvent } from "../port/node-port.ts";
import { features, settingsOf } from "../testing/all-features.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import {
  type Batch,
  MEASURES,
  plainError,
  type Report,
  statNames,
  type ToWorker,
  type WorkerStart,
} from "./protocol.ts";
import { WorkerPort } from "./worker-port.ts";

afterEach(() => void vi.useRealTimers());

class FakeWorker extends EventEmitter {
  readonly sent: ToWorker[] = [];
  keepsProcess = true;
  terminations = 0;

  postMessage(message: ToWorker): void {
    this.sent.push(structuredClone(message));
  }
  ref(): void {
    this.keepsProcess = true;
  }
  unref(): void {
    this.keepsProcess = false;
  }
  terminate(): void {
    this.terminations++;
    this.emit("exit", 1);
  }
}

async function setUp(options: NodeOptions = {}) {
  const worker = new FakeWorker();
  const { logger, lines } = recordingLogger();
  const seen: string[] = [];
  const failures: Error[] = [];
  let data: WorkerStart | undefined;
  const start = (_: unknown, given: WorkerStart) => {
    data = given;
    return worker as unknown as Worker;
  };
  const make = await WorkerPort.open(
    features,
    { source: "", isText: true },
    settingsOf({ name: "me", ...options }),
    { logger },
    start,
  );
  const port = make({
    onEvent: (event) => void seen.push(describe(event)),
    onFailure: (error) => void failures.push(error),
    onLost: (count) => void seen.push(`${count} lost`),
  }) as WorkerPort;
  /** The data of the port when an event is reported. */
  const describe = (event: PortEvent) =>
    event.kind === "member" ? `${event.event.type} ${port.member(event.event.member.name)?.status}` : event.kind;
  const receive = (...reports: Report[]) => void worker.emit("message", reports);
  const batch = (parts: Partial<Batch>) =>
    receive({
      type: "batch",
      needsAck: true,
      batch: {
        members: [],
        forgotten: [],
        evidence: [],
        events: [],
        coordinates: [],
        droppedEvents: 0,
        droppedOthers: 0,
        lines: [],
        mirrors: [],
        drops: {},
        joinState: { is: "joined" } as const,
        isSyncing: false,
        reasons: [],
        ...parts,
      },
    });
  const calls = () => worker.sent.filter((message) => message.type === "call");
  /** Answers the last call. */
  const answer = (value?: unknown) => receive({ type: "answer", id: calls().at(-1)!.id, value });
  const open = async () => {
    const started = port.start(undefined);
    answer(7946);
    await started;
    worker.sent.length = 0;
  };
  return { worker, port, lines, seen, failures, data: data!, receive, batch, calls, answer, open };
}

const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => "resolved",
    ({ code }: NodeError) => code,
  );
const member = (name: string, status = "alive") =>
  ({ name, status, address: "10.0.0.1", tags: {} }) as unknown as Member;
const evidence = (at: number) => [{ at }] as unknown as readonly WallEvidence[];
const coordinate = { vec: [1], error: 1, adjustment: 0, height: 0 };

test("a batch is applied before its events are reported, and the next one is requested", async () => {
  const { port, worker, batch, seen, lines } = await setUp();
  const joined = {
    kind: "member",
    event: { type: "member-join", member: member("a"), time: new Date(0) },
  } as PortEvent;
  batch({
    members: [member("me"), member("a")],
    evidence: [["a", evidence(1)]],
    coordinates: [["a", coordinate]],
    events: [joined],
    droppedEvents: 2,
    droppedOthers: 3,
    lines: [{ level: "info", fields: { member: "a" }, message: "hello" }],
    drops: { empty: 1 },
    joinState: { is: "failed", error: "no answer" },
  });
  expect(seen).toEqual(["2 lost", "member-join alive"]);
  expect(worker.sent).toEqual([{ type: "taken" }]);
  expect(lines).toEqual([
    { level: "info", fields: { member: "a" }, message: "hello" },
    {
      level: "warn",
      fields: { lost: 3 },
      message: "3 events and queries were lost: the main thread was blocked for too long",
    },
  ]);
  expect([port.address, port.joinState, port.stats().drops]).toEqual([
    "10.0.0.1",
    { is: "failed", error: "no answer" },
    { empty: 1 },
  ]);
  expect([port.evidence("a"), port.coordinate("a")]).toEqual([evidence(1), coordinate]);
  // A program that changes a returned member does not change the copy.
  (port.member("a") as { status: string }).status = "wrong";
  (port.members()[1] as { status: string }).status = "wrong";
  expect([port.member("a")?.status, port.members().map(({ name }) => name)]).toEqual(["alive", ["me", "a"]]);
  const version = port.changes.version;
  batch({ coordinates: [["a", undefined]] });
  expect([port.changes.version, port.coordinate("a"), port.joinState.is]).toEqual([version, undefined, "joined"]);
  batch({ coordinates: [["a", coordinate]] });
  const counts = { id: "00000000000000aa", writer: "a", from: 0, to: 1 };
  const generations = [{ ...counts, tallies: [{ counter: "n", plus: 5, minus: 0, version: 1 }] }];
  batch({ mirrors: [["counters zone", { generations, hasErased: false }]] });
  const { counters } = port.portOf("counters", "zone") as CounterPort;
  expect([counters.value("n"), counters.contribution("a", "n")]).toEqual([5n, 5n]);
  batch({ forgotten: ["a"], evidence: [["a", []]] });
  // The counts of a forgotten member remain, without its name.
  expect([counters.value("n"), counters.contribution("a", "n")]).toEqual([5n, 0n]);
  expect(port.changes.version).not.toBe(version);
  expect([port.member("a"), port.coordinate("a"), port.evidence("a")]).toEqual([undefined, undefined, []]);
});

test("the statistics and measures are those that the worker has written", async () => {
  const { port, data } = await setUp();
  const numbers = new Float64Array(data.counters);
  for (const i of statNames.keys()) numbers[i] = i + 1;
  const stats = port.stats();
  expect(statNames.map((name) => stats[name])).toEqual(statNames.map((_, i) => i + 1));
  expect(stats.encrypted).toBe(false);
  numbers[statNames.length] = 1;
  expect(port.stats().encrypted).toBe(true);
  const written = unpackMeasures(
    Float64Array.from(numbers.subarray(MEASURES), (_, i) => i),
    initialMeasures(features),
  );
  numbers.set(packMeasures(written, initialMeasures(features)), MEASURES);
  expect(port.measures()).toEqual(written satisfies NodeMeasures);
});

test("a call is sent without its signal, and settled by the answer with its number", async () => {
  const { port, open, calls, receive } = await setUp();
  await open();
  const { signal } = new AbortController();
  const joins = [port.join(["x"], "missed", signal), port.join(["y"], false, undefined)];
  const [first, second] = calls();
  expect([first, second]).toEqual([
    { type: "call", id: expect.any(Number), method: "join", args: [["x"], "missed"], hasSignal: true },
    { type: "call", id: first!.id + 1, method: "join", args: [["y"], false, undefined] },
  ]);
  receive({
    type: "refusal",
    id: second!.id,
    error: plainError(new NodeError("BAD_ADDRESS", "y is none", { option: "targets" })),
  });
  receive({ type: "answer", id: first!.id, value: { contacted: 1, failures: [] } });
  expect(await joins[0]).toEqual({ contacted: 1, failures: [] });
  await expect(joins[1]).rejects.toMatchObject({ code: "BAD_ADDRESS", message: "y is none", option: "targets" });
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("an aborted call is cancelled in the worker; only the worker knows whether an event was sent before", async () => {
  const { port, open, calls, worker, receive } = await setUp();
  await open();
  const controllers = [0, 1, 2, 3].map(() => new AbortController());
  const event = { name: "deploy", payload: null, coalesce: false };
  const outcomes = [
    port.setTags({}, controllers[0]!.signal),
    port.userEvent(event, controllers[1]!.signal),
    port.userEvent(event, controllers[2]!.signal),
    port.userEvent(event, controllers[3]!.signal),
  ].map(codeOf);
  const ids = calls().map(({ id }) => id);
  for (const controller of controllers) controller.abort();
  expect(worker.sent.slice(4)).toEqual(ids.map((id) => ({ type: "abort", id })));
  receive({ type: "answer", id: ids[1]!, value: undefined });
  receive({ type: "refusal", id: ids[2]!, error: plainError(new NodeError("ABORTED", "the event was aborted")) });
  receive({ type: "refusal", id: ids[3]!, error: plainError(new NodeError("EVENT_TOO_LARGE", "too large")) });
  expect(await Promise.all(outcomes)).toEqual(["ABORTED", "resolved", "ABORTED", "EVENT_TOO_LARGE"]);
  expect(await codeOf(port.setTags({}, controllers[0]!.signal))).toBe("ABORTED");
  expect(calls()).toHaveLength(4);
  for (const { signal } of controllers) expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("a node that leaves still answers queries, and is open again if the leave fails", async () => {
  const { port, open, calls, answer, receive, worker, failures } = await setUp();
  await open();
  const leaving = port.leave();
  expect(await codeOf(port.setTags({}, undefined))).toBe("LEFT");
  expect(() => port.setHealthy(false)).toThrow(expect.objectContaining({ code: "LEFT" }));
  const responded = port.respond(1, 2, new Uint8Array(1));
  answer();
  await responded;
  const [leave] = calls();
  receive({ type: "refusal", id: leave!.id, error: plainError(new NodeError("TIMED_OUT", "too slow")) });
  await expect(leaving).rejects.toMatchObject({ code: "TIMED_OUT" });
  port.setHealthy(false);
  expect(calls().at(-1)).toEqual({ type: "call", id: 0, method: "setHealthy", args: [false] });
  const again = port.leave();
  answer();
  worker.emit("exit", 0);
  await again;
  await port.close();
  expect([await codeOf(port.setTags({}, undefined)), failures]).toEqual(["LEFT", []]);
});

test("a thread that ends by itself is a failure: all calls and queries reject, and the node is closed", async () => {
  for (const [event, problem] of [
    [(worker: FakeWorker) => worker.emit("exit", 0), "the node's worker thread exited unexpectedly (exit code 0)"],
    [
      (worker: FakeWorker) => worker.emit("error", new Error("no memory")),
      "the node's worker thread has failed: no memory",
    ],
  ] as const) {
    const { port, open, worker, failures, lines } = await setUp();
    await open();
    const call = codeOf(port.setTags({}, undefined));
    const query = port.query(() => ({ name: "load" }) as never, undefined);
    const reading = codeOf(query.records()[Symbol.asyncIterator]().next());
    event(worker);
    worker.emit("exit", 1);
    expect([await call, await reading]).toEqual(["WORKER_FAILED", "WORKER_FAILED"]);
    expect(failures).toEqual([expect.objectContaining({ code: "WORKER_FAILED", message: problem })]);
    expect(lines.map(({ level, message }) => [level, message])).toEqual(
      problem.includes("failed") ? [["error", problem]] : [],
    );
    expect(await codeOf(port.setTags({}, undefined))).toBe("CLOSED");
    await expect(port.leave()).rejects.toMatchObject({ code: "CLOSED" });
  }
});

test("the reports that a thread has sent before its end are read first", async () => {
  const { port, open, worker, failures, calls, receive } = await setUp();
  await open();
  const outcomes = [0, 1, 2].map(() => codeOf(port.setTags({}, undefined)));
  const [first, second] = calls().map(({ id }) => ({ type: "answer", id, value: undefined }) as const);
  // Node.js emits the last messages and the exit without microtasks between them.
  receive(first!, second!);
  receive({ type: "stopped", error: plainError(new NodeError("INTERNAL", "a bug")) });
  worker.emit("exit", 0);
  expect(await Promise.all(outcomes)).toEqual(["resolved", "resolved", "INTERNAL"]);
  expect(failures).toMatchObject([{ code: "INTERNAL" }]);
});

test("a failure during the start is that of the start alone", async () => {
  const { port, worker, failures, receive } = await setUp();
  const started = port.start(undefined);
  receive({ type: "stopped", error: plainError(new NodeError("INTERNAL", "a bug")) });
  await expect(started).rejects.toMatchObject({ code: "INTERNAL" });
  expect(failures).toEqual([]);
  const closing = port.close();
  worker.emit("exit", 0);
  await closing;
});

test.each([false, true])("a thread that does not close in 30 s is terminated; unread answer: %s", async (isUnread) => {
  const { port, open, worker, lines, answer } = await setUp();
  await open();
  if (isUnread) worker.prependListener("exit", () => answer());
  vi.useFakeTimers();
  const closing = port.close();
  await vi.advanceTimersByTimeAsync(30_000);
  await closing;
  expect(worker.terminations).toBe(1);
  expect(lines).toMatchObject(
    isUnread ? [] : [{ message: expect.stringContaining("may be missing the latest writes") }],
  );
});

test("a thread that does not end is terminated two seconds after a slow close, or at once during the start", async () => {
  const running = await setUp();
  await running.open();
  const call = codeOf(running.port.setTags({}, undefined));
  vi.useFakeTimers();
  const closing = running.port.close();
  expect([running.calls().at(-1), await call]).toMatchObject([{ type: "call", method: "close", args: [] }, "CLOSED"]);
  await vi.advanceTimersByTimeAsync(20_000);
  running.answer();
  await vi.advanceTimersByTimeAsync(1999);
  expect(running.worker.terminations).toBe(0);
  vi.advanceTimersByTime(1);
  await closing;
  expect([running.worker.terminations, running.failures]).toEqual([1, []]);
  const ended = running.port.close();
  running.worker.emit("exit", 0);
  await ended;
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
  const starting = await setUp();
  const started = codeOf(starting.port.start(undefined));
  vi.useFakeTimers();
  const closed = starting.port.close();
  vi.advanceTimersByTime(0);
  await closed;
  expect([starting.worker.terminations, await started]).toEqual([1, "CLOSED"]);
});

test("a query ends in the worker when its caller needs no more answers, and only then", async () => {
  const { port, open, calls, receive, answer } = await setUp();
  await open();
  const request = { name: "load" } as never;
  const [closed, over, failed] = [0, 1, 2].map(() => port.query(() => request, undefined));
  const [first, second, third] = calls().map(({ args }) => args[0] as number);
  expect([first, second, third].map((id) => id! - first!)).toEqual([0, 1, 2]);
  const record: QueryRecord = { type: "ack", from: "a" };
  for (const query of [first, second]) receive({ type: "record", query: query!, record });
  closed!.close();
  expect(calls().at(-1)).toEqual({ type: "call", id: 0, method: "endQuery", args: [first] });
  const before = calls().length;
  receive({ type: "query-over", query: second!, error: undefined });
  receive({ type: "query-over", query: third!, error: plainError(new NodeError("LEFT", "it left")) });
  const records = async (query: typeof over) => {
    const read: QueryRecord[] = [];
    for await (const one of query!.records()) read.push(one);
    return read;
  };
  expect(await records(over)).toEqual([record]);
  await expect(records(failed)).rejects.toMatchObject({ code: "LEFT" });
  expect(calls()).toHaveLength(before);

  const started = port.query(() => request, undefined);
  const start = { lTime: 5, id: 6, deadline: new Date(7) };
  answer(start);
  expect(await started.started).toEqual(start);
  const refused = port.query(() => request, undefined);
  receive({
    type: "refusal",
    id: calls().at(-1)!.id,
    error: plainError(new NodeError("QUERY_TOO_LARGE", "too large")),
  });
  await expect(refused.started).rejects.toMatchObject({ code: "QUERY_TOO_LARGE" });
  const sent = calls().length;
  const wrong = port.query(() => {
    throw new NodeError("BAD_OPTION", "wrong");
  }, undefined);
  await expect(wrong.started).rejects.toMatchObject({ code: "BAD_OPTION" });
  await expect(port.query(() => request, AbortSignal.abort()).started).rejects.toMatchObject({ code: "ABORTED" });
  expect(calls()).toHaveLength(sent);
});

test("each scope of a feature has its own copy, and a call names the feature and the scope", async () => {
  const stateOf = (port: WorkerPort, scope: Scope) => port.portOf("state", scope) as StatePort | undefined;
  const plain = await setUp();
  expect([stateOf(plain.port, "zone")?.maxValueBytes, stateOf(plain.port, "all")]).toEqual([64 * 1024, undefined]);
  expect(stateOf((await setUp({ state: false })).port, "zone")).toBeUndefined();
  const limits = { state: { maxValueBytes: 700 }, tags: { zone: "eu-1" } };
  expect(stateOf((await setUp({ ...limits, levels: {} })).port, "region")).toBeUndefined();
  const { port, batch, seen, open, calls, answer } = await setUp({ ...limits, levels: { region: "eu" } });
  const [region, all] = [stateOf(port, "region")!, stateOf(port, "all")!];
  for (const mirror of [region, all]) expect([mirror.name, mirror.maxValueBytes]).toEqual(["me.eu-1", 700]);
  for (const scope of ["zone", "region", "all"] as const)
    stateOf(port, scope)!.listen({ sharedChanged: ({ key }) => void seen.push(`${scope} ${key}`) });
  const changed = (key: string) => ({
    isWhole: true,
    keys: [],
    shared: [{ key, value: Uint8Array.of(1), writer: "me.eu-1", ms: 1 }],
  });
  batch({
    mirrors: Object.entries({ "state zone": changed("x"), "state region": changed("y"), "state all": changed("z") }),
  });
  expect(seen).toEqual(["zone x", "all z", "region y"]);
  expect([region.getShared("y")?.ms, all.getShared("y")]).toEqual([1, undefined]);
  await open();
  const deleted = region.deleteShared("k", undefined);
  expect(calls()).toMatchObject([{ method: "state region deleteShared", args: ["k", undefined] }]);
  answer(true);
  // A feature without a mirror needs no code for its calls.
  const asked = (port.portOf("identity", "zone") as { anything(n: number): Promise<number> }).anything(1);
  expect(calls().at(-1)).toMatchObject({ method: "identity zone anything", args: [1] });
  answer(2);
  expect([await deleted, await asked]).toEqual([true, 2]);
});

test("the thread keeps the process alive as long as the node should", async () => {
  const { port, worker } = await setUp();
  port.keepProcess(false);
  expect(worker.keepsProcess).toBe(false);
  port.keepProcess(true);
  expect(worker.keepsProcess).toBe(true);
});
