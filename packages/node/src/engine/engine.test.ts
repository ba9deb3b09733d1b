/** Tests joins, seeds, broadcasts, leave and close of a node, without a network and in virtual time. */
import { type Endpoint, formatEndpoint } from "@hearsay/core";
import { expect, test } from "vitest";
import { poolSettings } from "../options/options.ts";
import { takenPortKey } from "../options/port-range.ts";
import { turns } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { errorText } from "../testing/plain-text.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { Scheduler } from "../time/scheduler.ts";
import { Engine } from "./engine.ts";
import type { JoinFailure, JoinFailureCode } from "./join-failure.ts";

/** How a peer answers a join: it accepts, does not answer, refuses with this text, or fails in this way. */
type Answer = "ok" | "silent" | string | JoinFailure;

const member = (name: string, address: string) => ({ name, state: "alive", endpoint: { address, port: 7947 } });

function stand(answers: Readonly<Record<string, Answer>> = {}, options: object = {}) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const own = { address: "127.0.0.1", port: 7946 };
  const swim = {
    name: "a",
    endpoint: own,
    local: () => ({}),
    lateness: { ms: () => 0 },
    pingFrom() {},
    forgetPing() {},
    aliveCount: 1,
    members: () => [],
  };
  const notes: string[] = [];
  const warnings: string[] = [];
  const seconds = () => (time.now() - 1000) / 1000;
  let report!: (event: object) => void;
  let id = 0;
  const waiting: number[] = [];
  const driver = {
    now: time.now,
    start: () => {},
    run: <T>(command: (now: number) => T) => command(time.now()),
    streamFailure: undefined as object | undefined,
    close: async () => void notes.push("close"),
  };
  const engine = new Engine<never>({
    settings: poolSettings({ name: "a", bind: "127.0.0.1", insecure: true, ...options }, []),
    binding: {
      ...own,
      bound: { ...own, family: 4 },
      listeningAddresses: () => [own.address],
      drive: ({ onEvent }: { onEvent: typeof report }) => {
        report = onEvent;
        return driver;
      },
    } as never,
    machine: {} as never,
    swim: swim as never,
    join(to: Endpoint, _: number, replay: boolean) {
      const join = ++id;
      waiting.push(join);
      const answer = answers[to.address] ?? "silent";
      notes.push(`${seconds()} joins ${formatEndpoint(to)}${replay ? " with events" : ""}`);
      if (answer !== "silent") queueMicrotask(() => end(join, answer === "ok" ? undefined : answer));
      return join;
    },
    joined: () => notes.push("joined"),
    leave: () => notes.push("leave"),
    setAddress: () => {},
    onEvent: () => {},
    onFailure: () => {},
    hasKey: () => false,
    warn: (code, message) => warnings.push(`${seconds()} ${code}: ${message}`),
    platform: { scheduler: new Scheduler(time), newRng: () => ({ float: () => 0.5 }), resolver: {} } as never,
    logger,
  });
  const end = (join: number, error?: string | JoinFailure) => {
    waiting.splice(waiting.indexOf(join), 1);
    const failure = typeof error === "string" ? { code: "no-state", text: error } : error;
    report({ type: "join-result", id: join, error: failure?.text, errorCode: failure?.code });
  };
  const run = async (ms: number, stepMs = 100) => {
    await turns();
    for (let passed = 0; passed < ms; passed += stepMs) {
      time.advance(stepMs);
      await turns();
    }
  };
  /** The outcome of a call and its time. */
  const follow = (call: Promise<unknown>) => {
    const followed = { state: "waits" };
    void call.then(
      () => (followed.state = `${seconds()} done`),
      (error) => (followed.state = `${seconds()} ${errorText(error)}`),
    );
    return followed;
  };
  return {
    driver,
    end,
    engine,
    follow,
    lines,
    notes,
    report: (event: object) => report(event),
    run,
    swim,
    time,
    waiting,
    warnings,
  };
}

test("a start waits for the first seed that answers, until all have failed, or for three seconds", async () => {
  const starts: string[] = [];
  for (const answers of [{ "127.0.0.2": "ok" }, { "127.0.0.2": "no", "127.0.0.3": "no" }, {}]) {
    const { engine, follow, run, time } = stand(answers, { seeds: ["127.0.0.2", "127.0.0.3"] });
    const start = follow(engine.start());
    await run(2900);
    starts.push(start.state);
    await run(100);
    starts.push(start.state);
    await engine.close();
    expect(time.timers).toEqual([]);
  }
  expect(starts).toEqual(["0 done", "0 done", "0 done", "0 done", "waits", "3 done"]);
  const { engine, follow, run, time } = stand({}, { seeds: ["127.0.0.2"] });
  const abort = new AbortController();
  const start = follow(engine.start(abort.signal));
  await run(1000);
  abort.abort();
  await turns();
  // The timers of the warning about seeds, the round and the referral are left, until the caller closes the engine.
  expect([start.state, time.timers.map(({ at }) => at)]).toEqual([
    "1 ABORTED | starting was aborted",
    [29_001, 6000, 3000],
  ]);
});

test("a join contacts each address once, and sixteen at a time", async () => {
  const { end, engine, notes, swim, waiting } = stand();
  const targets = Array.from({ length: 20 }, (_, i) => `127.0.1.${i}`);
  const joining = engine.join([...targets, "127.0.1.0", "127.0.1.1:7946", "a b"]);
  await turns();
  expect(waiting).toHaveLength(16);
  end(3, "it is full");
  await turns();
  expect(waiting).toHaveLength(16);
  while (waiting.length > 0) {
    end(waiting[0]!);
    await turns();
  }
  const { contacted, failures } = await joining;
  expect([contacted, failures.map(({ address }) => address)]).toEqual([19, ["a b", "127.0.1.2:7946"]]);
  expect(failures[1]!.error).toBe("it is full");
  expect(notes.filter((note) => note === "joined")).toHaveLength(1);
  // Only a node that returns to its pool asks for the events that it has missed.
  swim.aliveCount = 2;
  const again = engine.join(["127.0.1.0"], undefined, "missed");
  await turns();
  end(waiting[0]!, "no");
  expect(await again).toEqual({
    contacted: 0,
    failures: [{ address: "127.0.1.0:7946", error: "no", code: "no-state" }],
  });
  expect(notes.slice(-1)).toEqual(["0 joins 127.0.1.0:7946 with events"]);
  const first = stand({ "127.0.0.2": "ok" });
  await first.engine.join(["127.0.0.2"], undefined, "missed");
  await first.engine.join(["127.0.0.2"], undefined, true);
  expect(first.notes).toEqual(["0 joins 127.0.0.2:7946", "joined", "0 joins 127.0.0.2:7946 with events", "joined"]);
});

test("the cause of a failed join is named", async () => {
  const address = "127.0.0.2";
  const failureOf = async (code: JoinFailureCode, text: string, streamFailure?: object) => {
    const { driver, engine } = stand({ [address]: { code, text } });
    driver.streamFailure = streamFailure;
    return (await engine.join([address])).failures[0]!.error;
  };
  expect([
    await failureOf("connect", "it cannot be reached", { reason: "connect", detail: "EHOSTUNREACH" }),
    await failureOf("refused", "it refused the connection", { reason: "refused", detail: "ECONNREFUSED" }),
    await failureOf("connect", "it cannot be reached", { reason: "connect" }),
    await failureOf("decrypt-failed", "its answer cannot be read (decrypt-failed)"),
  ]).toEqual([
    "it cannot be reached (no route to host)",
    "it refused the connection",
    "it cannot be reached",
    "its answer cannot be read (decrypt-failed)",
  ]);
  expect(await failureOf("label-mismatch", "its answer cannot be read (label-mismatch)")).toMatch(
    /^its answer cannot be read: .+ \(label-mismatch\)$/,
  );
});

test("seeds are tried again with growing pauses, and each new error is logged as a warning once", async () => {
  const answers: Record<string, Answer> = { "127.0.0.2": "no" };
  const { engine, lines, notes, report, run, swim } = stand(answers, { seeds: ["127.0.0.2"] });
  expect(engine.finder.state).toEqual({ is: "trying" });
  await engine.start();
  expect(engine.finder.state).toEqual({ is: "failed", error: "no" });
  await run(10_000);
  answers["127.0.0.2"] = "full";
  await run(6000);
  const tries = notes.map((note) => Number(note.split(" ")[0]));
  const pauses = tries.slice(1).map((at, i) => Math.round(at - tries[i]!));
  // A random part of 1, 2, 4 and 8 s, at least half.
  expect(pauses).toEqual([1, 2, 3, 6]);
  const reported = lines.map(({ level, message }) => `${level}: ${message}`);
  expect(reported).toEqual([
    "warn: seed 127.0.0.2:7946: no",
    ...Array(3).fill("debug: seed 127.0.0.2:7946: no"),
    "warn: seed 127.0.0.2:7946: full",
  ]);
  answers["127.0.0.2"] = "ok";
  swim.aliveCount = 2;
  report({ type: "member-join", member: member("b", "127.0.0.3") });
  expect(engine.finder.state).toEqual({ is: "joined" });
  // From now on the seeds are checked every one to two minutes, and at once after the loss of all members.
  await run(89_000, 500);
  expect(notes).toHaveLength(5);
  await run(1500, 500);
  expect(notes.slice(5)).toEqual([expect.stringContaining("joins 127.0.0.2:7946 with events"), "joined"]);
  expect(lines.slice(5)).toEqual([]);
  swim.aliveCount = 3;
  report({ type: "member-join", member: member("c", "127.0.0.4") });
  expect(lines.slice(5).map(({ message }) => message)).toEqual([
    "joined seed 127.0.0.2:7946, which was not in the member list",
    "joined via 1 of the seeds",
  ]);
  report({ type: "member-join", member: member("d", "127.0.0.5") });
  expect(lines.slice(7), "a join is logged once").toEqual([]);
  swim.aliveCount = 1;
  report({ type: "isolated" });
  await run(1000);
  expect([notes.length, engine.finder.state.is]).toEqual([9, "joined"]);
  await engine.close();
});

test.each([
  [32, 12],
  [33, 2],
])("a pool of %i members joins an alias in %i of 12 checks", async (size, joins) => {
  const { engine, notes, report, run, swim } = stand({ "127.0.0.2": "ok" }, { seeds: ["127.0.0.2"], lazySeeds: true });
  swim.aliveCount = size;
  report({ type: "member-join", member: member("b", "127.0.0.3") });
  await run(12.5 * 90_000, 2000);
  expect(notes.filter((note) => note === "joined")).toHaveLength(joins);
  await engine.close();
});

test("a broadcast ends when it has spread, after its time limit, by its signal, or with the node", async () => {
  const { engine, follow, report, run, time } = stand();
  let id = 0;
  const send = (timeoutMs: number, signal?: AbortSignal) =>
    follow(engine.broadcast(() => ++id, timeoutMs, "the event", signal));
  const abort = new AbortController();
  const calls = [send(5000), send(5000), send(9000, abort.signal), send(9000), send(9000, AbortSignal.abort())];
  await run(1000);
  report({ type: "broadcast-done", id: 1 });
  await run(3900);
  expect(calls.map(({ state }) => state)).toEqual([
    "1 done",
    "waits",
    "waits",
    "waits",
    "0 ABORTED | the event was aborted",
  ]);
  await run(200);
  abort.abort();
  await turns();
  await engine.close();
  await turns();
  expect(calls.slice(1, 4).map(({ state }) => state.replace(/^[\d.]+ /, ""))).toEqual([
    "TIMED_OUT | broadcasting the event timed out after 5 s; the broadcast may still complete",
    "ABORTED | the event was aborted",
    expect.stringContaining("CLOSED | "),
  ]);
  expect([time.timers, id]).toEqual([[], 4]);
});

test("a node leaves once, accepts no further calls, and can still send until the leave has spread", async () => {
  const { engine, follow, notes, report } = stand({}, { seeds: ["127.0.0.2"], lazySeeds: true });
  await expect(engine.leave(Promise.reject(new Error("disk")))).rejects.toThrow("disk");
  engine.requireOpen();
  const calls = [follow(engine.leave()), follow(engine.leave())];
  await turns();
  expect([notes, calls.map(({ state }) => state)]).toEqual([["leave"], ["waits", "waits"]]);
  engine.requireCanSend();
  expect(() => engine.requireOpen()).toThrow(expect.objectContaining({ code: "LEFT" }));
  await expect(engine.join(["127.0.0.2"])).rejects.toMatchObject({ code: "LEFT" });
  report({ type: "left-pool" });
  await turns();
  expect([engine.left, calls.map(({ state }) => state)]).toEqual([true, ["0 done", "0 done"]]);
  expect(() => engine.requireCanSend()).toThrow(expect.objectContaining({ code: "LEFT" }));
  await engine.leave();
  await engine.close();
  await engine.close();
  expect(notes).toEqual(["leave", "close"]);
});

test("a close ends the joins and the leave that wait", async () => {
  const { engine, follow, waiting } = stand();
  const calls = [follow(engine.join(["127.0.0.2"]))];
  await turns();
  calls.push(follow(engine.leave()));
  await turns();
  expect(waiting).toHaveLength(1);
  await engine.close();
  await turns();
  for (const { state } of calls) expect(state).toContain("CLOSED | ");
  expect([engine.closed, engine.left]).toEqual([true, false]);
  expect(() => engine.requireCanSend()).toThrow(expect.objectContaining({ code: "CLOSED" }));
  await expect(engine.leave()).rejects.toMatchObject({ code: "CLOSED" });
});

test.each([
  ["stays alone", { [takenPortKey]: 7945 }, [], 1],
  ["has the first port", {}, [], 0],
  ["is its own seed", { [takenPortKey]: 7945, seeds: ["127.0.0.1"] }, [], 0],
  ["is joined by a member", { [takenPortKey]: 7945 }, ["member-join"], 0],
  ["is joined by a member that leaves", { [takenPortKey]: 7945 }, ["member-join", "isolated"], 0],
])("the warning about missing seeds if a node in a port range %s", async (_, options, events, count) => {
  const { engine, report, run, swim, warnings } = stand({}, options);
  await engine.start();
  for (const type of events) {
    swim.aliveCount += type === "member-join" ? 1 : -1;
    report({ type, member: member("b", "127.0.0.1") });
  }
  await run(60_000, 2000);
  expect(warnings).toEqual(new Array(count).fill(expect.stringContaining("HEARSAY_SEEDS_MISSING")));
  await engine.close();
});

const refused: JoinFailure = { code: "refused", text: "127.0.0.2:7946 cannot be reached (connection refused)" };
const closed: JoinFailure = { code: "closed", text: "127.0.0.2:7946 hung up" };
const timesOf = (notes: readonly string[], address: string) =>
  notes.filter((note) => note.includes(`joins ${address}`)).map(Number.parseFloat);

test.each([
  ["alone", []],
  ["after it has met a worker on its own host", [member("b", "127.0.0.1")]],
  ["in a pool with other hosts", [member("b", "127.0.0.3")]],
])("a node retries a host that it has never reached every few seconds: %s", async (_, others) => {
  const answers: Record<string, Answer> = { "127.0.0.2": refused };
  const { engine, notes, report, run, swim } = stand(answers, { seeds: ["127.0.0.2"] });
  await engine.start();
  Object.assign(swim, { aliveCount: others.length + 1, members: () => others });
  for (const one of others) report({ type: "member-join", member: one });
  await run(150_000, 250);
  const times = [...timesOf(notes, "127.0.0.2"), 150];
  expect(Math.max(...times.slice(1).map((time, i) => time - times[i]!))).toBeLessThanOrEqual(3);

  answers["127.0.0.2"] = "ok";
  await run(3000, 250);
  answers["127.0.0.2"] = refused;
  notes.length = 0;
  await run(50_000, 250);
  expect(timesOf(notes, "127.0.0.2").length).toBeLessThanOrEqual(3);
  await engine.close();
});

test.each([
  ["refuses connections, beside a silent seed", refused],
  ["closes connections, as a proxy before a starting seed does", closed],
])("a seed that %s is joined soon after its start", async (_, error) => {
  const answers: Record<string, Answer> = { "127.0.0.2": error };
  const { engine, notes, run } = stand(answers, { seeds: ["127.0.0.2", "127.0.0.3"] });
  void engine.start();
  await run(20_000, 250);
  answers["127.0.0.2"] = "ok";
  await run(3000, 250);
  expect([notes.includes("joined"), timesOf(notes, "127.0.0.3")]).toEqual([true, [0]]);
  await engine.close();
});

test("a silent host costs one stream timeout, not one for every sixteen ports of the ranges", async () => {
  const { end, engine, follow, notes, waiting } = stand();
  const join = follow(engine.join(["127.0.0.2:7946-7961", "127.0.0.3:7946-7961", "127.0.0.4:7946-7961"]));
  await turns();
  for (const id of [...waiting]) {
    end(id, { code: "timeout", text: "it is silent" });
    await turns();
  }
  // The failures of the first two hosts have each freed a place for a port of the next host.
  for (const id of [...waiting]) end(id, { code: "timeout", text: "it is silent" });
  await turns();
  expect([join.state, notes.length]).toEqual(["0 done", 18]);
});

test.each([
  ["refuses the connection", refused, undefined, /^28\.001 HEARSAY_NO_SEED: .*connection refused/],
  ["is silent for longer than that", "silent", undefined, /^28\.001 HEARSAY_NO_SEED: .*did not answer in time/],
  ["rejects the node", closed, undefined, /^28\.001 HEARSAY_SEED_MISMATCH: .*same label/],
  ["is down, and the node knows only its own host", refused, "127.0.0.1", /^28\.001 HEARSAY_NO_SEED/],
  ["is down, and a member on another host has joined the node", refused, "127.0.0.3", undefined],
])("the warning after 28 s if the seed %s", async (_, answer, peer, warning) => {
  const { engine, report, run, warnings } = stand({ "127.0.0.2": answer }, { seeds: ["127.0.0.2"] });
  void engine.start();
  await run(20_000, 500);
  if (peer) report({ type: "member-join", member: member("b", peer) });
  await run(100_000, 500);
  expect(warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
  await engine.close();
});

test.each([
  ["its own address", "127.0.0.1", "expecting"],
  ["a range on loopback, as on a laptop", "127.0.0.1:7946-7949", "first"],
])("the state of a lone node whose seeds are %s", async (_, seed, state) => {
  const { engine } = stand({ "127.0.0.1": { code: "refused", text: "refused" } }, { seeds: [seed] });
  await engine.start();
  expect(engine.finder.state.is).toBe(state);
});
