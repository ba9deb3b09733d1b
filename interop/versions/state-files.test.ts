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
      expect([node.shared.entries().length, total]).toEqual([i, 300 * counters + i]);
      await node.shared.set(`key/${i}`, i);
      await node.saveState();
      await node.counter(oldCounter(0)).add(1);
      cpSync(folder(i), folder(i + 1), { recursive: true });
    }
    const warnings = lines.filter(({ level }) => level === "warn" || level === "error");
    expect(warnings).toMatchObject(counters === 1 ? [] : [{ message: expect.stringContaining("back it up") }]);
  },
);

test("a node beside a later process of the last release merges its saves, and does not lock it out", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const options = { bind: `${loopback}:0`, stateFile: join(folder, "state"), logger: recordingLogger().logger };
  await using current = await createNode({ ...options, name: "current" });
  await using old = await (await releasedLibrary()).createNode({ ...options, name: "old" });
  for (const [i, node] of [old, current, old, current].entries()) {
    await node.shared.set(`key/${i}`, i);
    await node.saveState();
  }
  await old.close();
  await current.close();
  await using next = await createNode({ ...options, name: "next" });
  expect(next.shared.count()).toBe(4);
});
