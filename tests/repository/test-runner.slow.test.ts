/** The last lines of `npm test` name the cause of a red run, even if every test has passed. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

test.each([
  ["Unhandled Rejection", 'Promise.reject(new Error("planted"))'],
  ["Uncaught Exception", 'setImmediate(() => { throw new Error("outer", { cause: new Error("planted") }); })'],
])("an %s counts as a failure, with its file, test and message", (type, fault) => {
  const dir = mkdtempSync(join(tmpdir(), "hearsay-runner-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const config = join(dir, "vitest.config.mjs");
  writeFileSync(config, `export default { test: { globals: true, dir: ${JSON.stringify(dir)} } };`);
  // The filter also matches this file, so the runner starts no build.
  const name = "test-runner.slow.test.ts";
  writeFileSync(join(dir, name), `test("passes", async () => { ${fault}; await new Promise(setImmediate); });`);

  const line = [join(root, "scripts/test.mjs"), "--config", config, name];
  const { status, stdout } = spawnSync(process.execPath, line, { encoding: "utf8" });

  expect(stdout).toMatch(
    new RegExp(`\nfailed: ${type} in .*${name} > passes\n.*planted.*\n1 passed, 1 failed\n$`, "s"),
  );
  expect(status).toBe(1);
});
