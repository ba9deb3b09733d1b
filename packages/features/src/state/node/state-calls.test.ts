/** Tests the service of replicated state over a protocol machine that notes its commands. */
import type { Scope } from "@hearsay/node/api/serf-api";
import { expect, test } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { StateCalls } from "./state-calls.ts";

function setUp(scope: Scope = "zone", store?: object) {
  const log: unknown[] = [];
  const note = (...args: unknown[]) => void log.push(args);
  const machine = { replica: { setShared: note, deleteShared: note }, setWallClock: note };
  const stand = fakeHost(machine, scope, store ? { stateFile: "state" } : {});
  const calls = new StateCalls(stand.host, store as never);
  const changes: unknown[] = [];
  const push = (change: unknown) => void changes.push(change);
  calls.listen({ changed: push, sharedChanged: push });
  return { ...stand, calls, log, changes };
}

test("the protocol machine learns when the clock is set, and not otherwise", () => {
  const { calls, time, log } = setUp();
  const wait = (ms: number) => {
    time.advance(ms);
    calls.drained();
  };
  for (let i = 0; i < 5; i++) wait(1000);
  expect(log).toEqual([]);
  const offsetMs = time.wallNow() - time.now() - 60_000;
  time.wallNow = () => offsetMs + time.now();
  for (let i = 0; i < 5; i++) wait(1000);
  expect(log).toEqual([[offsetMs + 7000, 7000]]);
});

test.each(["zone", "all"] as const)(
  "nothing is written by an aborted call, or by a closed node (%s)",
  async (scope) => {
    const { calls, commands, log } = setUp(scope);
    const outcomes = [
      await calls.setShared("key", new Uint8Array(), undefined, AbortSignal.abort()).catch(errorText),
      await calls.deleteShared("key", AbortSignal.abort()).catch(errorText),
    ];
    await calls.deleteShared("open");
    commands.closed = true;
    expect([...outcomes, await calls.deleteShared("key").catch(errorText), log]).toEqual([
      "ABORTED | the write was aborted",
      "ABORTED | the deletion was aborted",
      "Error: closed",
      [["open", 1000]],
    ]);
  },
);

test("saving needs a state file, and waits for it unless the call is aborted", async () => {
  await expect(setUp().calls.saveState()).rejects.toMatchObject({ code: "BAD_OPTION", option: "stateFile" });
  const ends: (() => void)[] = [];
  const { calls } = setUp("zone", { save: () => new Promise<void>((resolve) => ends.push(resolve)) });
  await expect(calls.saveState(AbortSignal.abort())).rejects.toMatchObject({ code: "ABORTED" });
  expect(ends).toEqual([]);
  let isSaved = false;
  const saved = calls.saveState().then(() => (isSaved = true));
  await new Promise((resolve) => setImmediate(resolve));
  expect(isSaved).toBe(false);
  ends[0]!();
  await saved;
  const controller = new AbortController();
  const aborted = calls.saveState(controller.signal);
  controller.abort();
  await expect(aborted).rejects.toMatchObject({ code: "ABORTED" });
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
  const time = expect.any(Date);
  expect(changes).toEqual([
    { member: "b", key: "k", before: undefined, after: value, isLocal: true, time },
    { writer: "b", key: "k", before: value, after: undefined, isLocal: true, time },
  ]);
});

test("beyond the zone, a member with a wrong clock is named", () => {
  const { calls, lines } = setUp("all");
  calls.onEvent({ type: "clock-ahead", writer: "b.us", aheadMs: 90_400 } as never);
  const message = "rejected shared keys from b.us: that member's clock is 90 s ahead of this node's";
  expect(lines).toEqual([{ level: "warn", fields: { member: "b.us" }, message }]);
});
