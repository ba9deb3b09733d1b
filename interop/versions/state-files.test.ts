/** Copies of a running member's state files, as a backup or a crash leaves them, pass between the releases and this version. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { describe, expect, onTestFinished, test } from "vitest";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { releasedLibrary, releases, testedReleases } from "../../scripts/released.mjs";
import { counterHistory, oldCounter } from "../../tests/counter-history.ts";
import { loopback } from "../../tests/loopback.ts";
import { isFullTier } from "../../tests/tiers.ts";

/** 0.5.0 is the oldest release that reads these copies. CI does not build it, and takes the last release. */
const reader = isFullTier ? "0.5.0" : Object.keys(releases).at(-1)!;

describe.each([1, 200])("300 former processes with %i counters", (counters) => {
  test.each(testedReleases)(`the files of %s open here, and then in ${reader}`, async (_, commit) => {
    const root = mkdtempSync(join(tmpdir(), "hearsay-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const folder = (index: number) => join(root, String(index));
    mkdirSync(folder(0));
    writeFileSync(join(folder(0), "state.log"), counterHistory(300, counters));
    const { logger, lines } = recordingLogger();
    const versions = [await releasedLibrary(commit), { createNode }, await releasedLibrary(releases[reader])];
    for (const [i, version] of versions.entries()) {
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
  });
});
