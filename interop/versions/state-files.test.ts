/** Copies of a running member's state files, as a backup or a crash leaves them, pass between the last release and this version. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { releasedLibrary } from "../../scripts/released.mjs";
import { counterHistory, oldCounter } from "../../tests/counter-history.ts";
import { loopback } from "../../tests/loopback.ts";

test.each([1, 200])(
  "the files of 300 former processes with %i counters open here, and then in the last release",
  async (counters) => {
    const root = mkdtempSync(join(tmpdir(), "hearsay-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const folder = (index: number) => join(root, String(index));
    mkdirSync(folder(0));
    writeFileSync(join(folder(0), "state.log"), counterHistory(300, counters));
    const { logger, lines } = recordingLogger();
    const old = await releasedLibrary();
    for (const [i, version] of [old, { createNode }, old].entries()) {
      const stateFile = join(folder(i), "state");
      await using node = await version.createNode({ name: "a", bind: `${loopback}:0`, stateFile, logger });
      const total = node.counters().reduce((sum, name) => sum + Number(node.counter(name).value()), 0);
      expect([node.shared.entries().length, total]).toEqual([2 * i, 300 * counters + i]);
      await node.shared.set(`saved/${i}`, i);
      await node.saveState();
      await node.shared.set(`logged/${i}`, i);
      await node.counter(oldCounter(0)).add(1);
      cpSync(folder(i), folder(i + 1), { recursive: true });
    }
    const warnings = lines.filter(({ level }) => level === "warn" || level === "error");
    expect(warnings).toMatchObject(counters === 1 ? [] : [{ message: expect.stringContaining("back it up") }]);
  },
);

test.each(["old", "current"])("the %s version takes the files from a running process of the other", async (later) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const options = { bind: `${loopback}:0`, stateFile: join(folder, "state"), logger: recordingLogger().logger };
  const old = (await releasedLibrary()).createNode;
  const [createFirst, createSecond] = later === "old" ? [createNode, old] : [old, createNode];
  await using first = await createFirst({ ...options, name: "first" });
  await first.shared.set("first", 1);
  await using second = await createSecond({ ...options, name: "second" });
  await second.shared.set("second", 2);
  await expect(first.saveState()).rejects.toMatchObject({ code: "STATE_FILE" });
  await first.close();
  await second.close();
  await using next = await createNode({ ...options, name: "next" });
  expect(next.shared.entries().map(({ key }) => key)).toEqual(["first", "second"]);
});
