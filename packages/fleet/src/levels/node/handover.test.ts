/** Tests the handover of the data of several zones, with a fake protocol machine and in virtual time. */
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { handOver } from "./handover.ts";

type Outcome = "running" | "done" | "lost";

function stand(handover: (ms: number) => Outcome, progressMs = 0) {
  const time = new FakeTime();
  const begin = time.now();
  const { logger, lines } = recordingLogger();
  const notes: string[] = [];
  const note =
    (text: string) =>
    (...given: unknown[]) =>
      void notes.push([text, ...given].join(" "));
  const outcome = (now: number) => handover(now - begin);
  const progressAt = (now: number) => Math.min(now, begin + progressMs);
  const links = { handover: { begin: note("leaves"), outcome, progressAt, end: note("ends") } };
  const levels = { refuseData: note("refuses"), scope: () => links } as never;
  const commands = { closed: false };
  const leave = async (limitMs: number) => {
    let endedAt: number | undefined;
    void handOver(levels, "all", {
      time,
      logger,
      commands,
      hasDeadline: () => false,
      isLate: () => false,
      onCalled: note("command"),
      onTimeout: note("warns"),
    }).then(() => (endedAt = time.now() - begin));
    for (let passed = 0; passed <= limitMs && endedAt === undefined; passed += 10) {
      await turns();
      if (endedAt === undefined) time.advance(10);
    }
    return endedAt;
  };
  return { commands, leave, lines, notes };
}

const lost =
  "this node left the pool, and its cross-zone shared keys and counters may be lost unless they are in its state file: no other member confirmed receiving them";

test("a node that leaves hands over its data, looks every 50 ms, and gives up after five seconds", async () => {
  const quick = stand((ms) => (ms < 120 ? "running" : "done"));
  expect([await quick.leave(10_000), quick.lines]).toEqual([150, []]);
  expect(quick.notes).toEqual(["leaves 1000", ...Array(4).fill("command"), "refuses", "ends"]);
  const slow = stand(() => "running");
  expect([await slow.leave(10_000), slow.lines.map(({ message }) => message)]).toEqual([5000, [lost]]);
  expect(slow.notes.slice(-3)).toEqual(["refuses", "ends", "warns"]);
  expect(await stand(() => "running", 3000).leave(10_000)).toBe(8000);
  const alone = stand(() => "lost");
  expect([await alone.leave(10_000), alone.lines.map(({ message }) => message)]).toEqual([0, [lost]]);
  const closed = stand((ms) => (ms < 1000 ? "running" : "lost"));
  const left = closed.leave(10_000);
  await turns();
  closed.commands.closed = true;
  expect([Number(await left) < 1000, closed.lines]).toEqual([true, []]);
});
