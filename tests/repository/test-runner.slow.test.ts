/** The last lines of `npm test` name the cause of a red run, even if every test has passed. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

// As a filter, this name also matches this file, so the runner starts no build.
const name = "test-runner.slow.test.ts";

/** Runs a test file with this text. */
function runFile(text: string) {
  const dir = mkdtempSync(join(tmpdir(), "hearsay-runner-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const config = join(dir, "vitest.config.mjs");
  writeFileSync(config, `export default { test: { globals: true, dir: ${JSON.stringify(dir)} } };`);
  writeFileSync(join(dir, name), text);
  return spawnSync(process.execPath, [join(root, "scripts/test.mjs"), "--config", config, name], { encoding: "utf8" });
}

test.each([
  ["Unhandled Rejection", 'Promise.reject(new Error("planted"))'],
  ["Uncaught Exception", 'setImmediate(() => { throw new Error("outer", { cause: new Error("planted") }); })'],
])("an %s counts as a failure, with its file, test and message", (type, fault) => {
  const { status, stdout } = runFile(`test("passes", async () => { ${fault}; await new Promise(setImmediate); });`);

  expect(stdout).toMatch(
    new RegExp(`\nfailed: ${type} in .*${name} > passes\n.*planted.*\n1 passed, 1 failed\n$`, "s"),
  );
  expect(status).toBe(1);
});

test("the last lines show a wrong value, a timeout and a failed hook", () => {
  const { status, stdout } = runFile(`
    test("differs", () => expect({ a: { b: ["x".repeat(50), "planted"] } }).toMatchObject({ a: { b: ["x".repeat(50)] } }));
    test("hangs", { timeout: 1 }, () => new Promise(() => {}));
    describe("suite", () => { afterAll(() => { throw new Error("in the hook"); }); test("passes", () => {}); });`);

  const lastLines = stdout.slice(stdout.indexOf("\nfailed: "));
  expect(lastLines).toMatch(
    /in the hook.* > differs\n.*\+ +"planted".* > hangs\n +Test timed out.*\n1 passed, 3 failed\n$/s,
  );
  expect(status).toBe(1);
});
