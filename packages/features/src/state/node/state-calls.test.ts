import { expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { StateCalls, type StateCallsOptions } from "./state-calls.ts";

test("the protocol machine learns when the clock is set, and not otherwise", () => {
  const time = new FakeTime();
  let setMs = 1_800_000_000_000;
  time.wallNow = () => setMs + time.now();
  const reported: [wallMs: number, now: number][] = [];
  const machine = { name: "a", setWallClock: (...clock) => reported.push(clock) } as Partial<
    StateCallsOptions["machine"]
  > as StateCallsOptions["machine"];
  const commands = { closed: false, requireOpen: () => {}, requireCanSend: () => {}, run: run(time) };
  const listener = { changed: () => {}, sharedChanged: () => {}, lost: () => {} };
  const calls = new StateCalls({ machine, commands, time, listener, store: undefined });
  const wait = (ms: number) => {
    time.advance(ms);
    calls.drained();
  };
  for (let i = 0; i < 5; i++) wait(1000);
  expect(reported).toEqual([]);
  setMs -= 60_000;
  for (let i = 0; i < 5; i++) wait(1000);
  expect(reported).toEqual([[setMs + 7000, 7000]]);
});

/** The calls of a node over a protocol machine that notes them. */
function setUp(options: Partial<StateCallsOptions> = {}) {
  const log: unknown[] = [];
  const note =
    (name: string) =>
    (...args: unknown[]) =>
      void log.push([name, ...args]);
  const names = ["addTo", "usePhi", "openAggregate", "closeAggregate", "setState", "setShared"];
  const machine = {
    name: "a",
    phi: () => ({ phi: 3 }),
    ...Object.fromEntries(names.map((name) => [name, note(name)])),
  };
  const time = new FakeTime();
  const commands = { closed: false, requireOpen: note("requireOpen"), requireCanSend: () => {}, run: run(time) };
  const changes: unknown[] = [];
  const push = (change: unknown) => void changes.push(change);
  const calls = new StateCalls({
    machine: machine as unknown as StateCallsOptions["machine"],
    commands,
    time,
    listener: { changed: push, sharedChanged: push, lost: push },
    store: undefined,
    ...options,
  });
  return { calls, log, changes, commands };
}

test("nothing is counted by adding 0, nor by a call that was aborted", async () => {
  const { calls, log } = setUp();
  await calls.add("hits", 0, undefined);
  await expect(calls.add("hits", 1, undefined, AbortSignal.abort())).rejects.toMatchObject({ code: "ABORTED" });
  expect(log).toEqual([["requireOpen"]]);
  await calls.add("hits", 2, 500);
  expect(log.at(-1)).toEqual(["addTo", "hits", 2, 1000, 500]);
});

test("an addition resolves when it is in the state file", async () => {
  let written = () => {};
  const counted = () => new Promise<void>((resolve) => (written = resolve));
  const { calls } = setUp({ store: { counted } as unknown as NonNullable<StateCallsOptions["store"]> });
  let isDone = false;
  const added = calls.add("hits", 1, undefined).then(() => (isDone = true));
  await new Promise((resolve) => setImmediate(resolve));
  expect(isDone).toBe(false);
  written();
  await added;
  await expect(setUp().calls.saveState(undefined)).rejects.toMatchObject({ code: "BAD_OPTION", option: "stateFile" });
});

test("the state of the zone and that over all zones are saved together, unless the call is aborted", async () => {
  const ends = new Map<string, () => void>();
  const save = (what: string) => () => new Promise<void>((resolve) => void ends.set(what, resolve));
  const { calls } = setUp({
    store: { save: save("zone") } as unknown as NonNullable<StateCallsOptions["store"]>,
    levels: { save: save("all") } as unknown as NonNullable<StateCallsOptions["levels"]>,
  });
  await expect(calls.saveState(AbortSignal.abort())).rejects.toMatchObject({ code: "ABORTED" });
  expect(ends.size).toBe(0);
  let isSaved = false;
  const saved = calls.saveState(undefined).then(() => (isSaved = true));
  ends.get("zone")!();
  await new Promise((resolve) => setImmediate(resolve));
  expect(isSaved).toBe(false);
  ends.get("all")!();
  await saved;
  const controller = new AbortController();
  const aborted = calls.saveState(controller.signal);
  controller.abort();
  await expect(aborted).rejects.toMatchObject({ code: "ABORTED" });
});

test("phi is 0 for the node itself, and its use is announced once, after the present call", async () => {
  const { calls, log, commands } = setUp();
  expect([calls.phi("a"), calls.phi("b"), calls.usesPhi]).toEqual([0, 3, false]);
  calls.usePhi();
  calls.usePhi();
  expect([calls.usesPhi, log]).toEqual([true, []]);
  await Promise.resolve();
  expect(log).toEqual([["usePhi", 1000]]);
  const closed = setUp();
  closed.calls.usePhi();
  closed.commands.closed = true;
  await Promise.resolve();
  expect([closed.log, commands.closed]).toEqual([[], false]);
});

test("aggregates over several zones belong to the levels", () => {
  const wide: string[] = [];
  const levels = {
    openAggregate: (name: string) => void wide.push(`open ${name}`),
    closeAggregate: (name: string) => void wide.push(`close ${name}`),
  } as unknown as NonNullable<StateCallsOptions["levels"]>;
  const { calls, log } = setUp({ levels });
  const terms = { roundMs: 1, epochRounds: 10, least: 0, greatest: 1 };
  const source = () => 1;
  calls.openAggregate("near", source, { ...terms, scope: "zone" });
  calls.openAggregate("far", source, { ...terms, scope: "all" });
  for (const name of ["far", "near", "far"]) calls.closeAggregate(name);
  expect(wide).toEqual(["open far", "close far"]);
  expect(log).toEqual([
    ["openAggregate", "near", source, 1000, terms],
    ["closeAggregate", "near"],
    ["closeAggregate", "far"],
  ]);
});

test("changes have no value where a key did not exist or does not any more", () => {
  const { calls, changes } = setUp();
  const value = Uint8Array.of(1);
  const change = { key: "k", before: null, after: value, isLocal: true };
  calls.onEvent({ type: "node-change", owner: "b", ...change });
  calls.onEvent({
    type: "shared-change",
    writer: "b",
    stamp: { ms: 1, count: 0 },
    ...change,
    before: value,
    after: null,
  });
  calls.onEvent({ type: "state-overflow", lost: 7 });
  const time = expect.any(Date);
  expect(changes).toEqual([
    { member: "b", key: "k", before: undefined, after: value, isLocal: true, time },
    { writer: "b", key: "k", before: value, after: undefined, isLocal: true, time },
    7,
  ]);
});

function run(time: FakeTime) {
  return <T>(command: (now: number) => T): T => command(time.now());
}
