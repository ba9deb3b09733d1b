/** Tests the calls to the data of several zones, with a fake protocol machine and in virtual time. */
import { realDisk } from "@hearsay/node/disk/disk";
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { WideCalls, type WideCallsOptions } from "./wide-calls.ts";

type Outcome = "running" | "done" | "lost";

function stand(handover: (ms: number) => Outcome = () => "done", options: Partial<WideCallsOptions> = {}) {
  const time = new FakeTime();
  const begin = time.now();
  const { logger, lines } = recordingLogger();
  const notes: string[] = [];
  const note =
    (text: string) =>
    (...given: unknown[]) =>
      void notes.push([text, ...given].join(" "));
  const links = {
    handover: { begin: note("leaves"), outcome: (now: number) => handover(now - begin), end: note("ends") },
    run: (now: number, command: (now: number) => unknown) => command(now),
    find: () => undefined,
    get: () => ({ add: note("adds") }),
  };
  const levels = { upperName: "a.eu", refuseData: note("refuses"), scope: () => links, useScope: () => links };
  const calls = new WideCalls({
    disk: realDisk,
    ...{ levels: levels as never, scope: "all", settings: {} as never, maxValueBytes: 100, time, logger },
    listener: { sharedChanged: note("changed"), lost: note("lost") } as never,
    requireOpen: () => {},
    onCommand: note("command"),
    ...options,
  });
  const leave = async (limitMs: number) => {
    let endedAt: number | undefined;
    void calls.handOver().then(() => (endedAt = time.now() - begin));
    for (let passed = 0; passed <= limitMs && endedAt === undefined; passed += 10) {
      await turns();
      if (endedAt === undefined) time.advance(10);
    }
    return endedAt;
  };
  return { calls, leave, lines, notes, time };
}

const lost =
  "left; shared keys and counters of several zones that only this node has may be lost, unless its state file has them: no other member confirmed that it holds them";

test("a node that leaves hands over its data, looks every 50 ms, and gives up after five seconds", async () => {
  const quick = stand((ms) => (ms < 120 ? "running" : "done"));
  expect([await quick.leave(10_000), quick.lines]).toEqual([150, []]);
  expect(quick.notes).toEqual(["leaves 1000", ...Array(4).fill("command"), "refuses", "ends"]);
  const slow = stand(() => "running");
  expect([await slow.leave(10_000), slow.lines.map(({ message }) => message)]).toEqual([5000, [lost]]);
  expect(slow.notes.slice(-2)).toEqual(["refuses", "ends"]);
  const alone = stand(() => "lost");
  expect([await alone.leave(10_000), alone.lines.map(({ message }) => message)]).toEqual([0, [lost]]);
  const closed = stand((ms) => (ms < 1000 ? "running" : "lost"));
  const left = closed.leave(10_000);
  await turns();
  await closed.calls.close();
  expect([Number(await left) < 1000, closed.lines]).toEqual([true, []]);
});

test("nothing is written by an aborted call, or by a node that is closed", async () => {
  const { calls, notes } = stand();
  await calls.add("visits", 2, undefined);
  await calls.add("visits", 0, undefined);
  expect(notes).toEqual(["adds visits 2 ", "command", "command"]);
  expect([
    await calls.add("visits", 2, undefined, AbortSignal.abort()).catch(errorText),
    await calls.setShared("key", new Uint8Array(), undefined, AbortSignal.abort()).catch(errorText),
    await calls.deleteShared("key", AbortSignal.abort()).catch(errorText),
    await calls.deleteCounter("visits", AbortSignal.abort()).catch(errorText),
  ]).toEqual([
    "ABORTED | counting was aborted",
    "ABORTED | the write was aborted",
    "ABORTED | the deletion was aborted",
    "ABORTED | the deletion was aborted",
  ]);
  const requireOpen = () => {
    throw new Error("closed");
  };
  const closed = stand(undefined, { requireOpen });
  expect([await closed.calls.add("visits", 2, undefined).catch(errorText), closed.notes]).toEqual([
    "Error: closed",
    [],
  ]);
  expect(notes).toHaveLength(3);
});

test("a member with a wrong clock is named, and lost values are counted", () => {
  const { calls, lines, notes } = stand();
  calls.onEvent({ type: "clock-ahead", writer: "b.us", aheadMs: 90_400 } as never);
  calls.onEvent({ type: "state-overflow", lost: 3 } as never);
  expect(lines).toEqual([
    {
      level: "warn",
      fields: { member: "b.us" },
      message: "refused shared keys from b.us: its clock is 90 s ahead of this node's",
    },
  ]);
  expect(notes).toEqual(["lost 3"]);
});
