/** The supervision of child processes by `children.ts`. */
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { waitForProcesses } from "../../scripts/leftovers.mjs";
import { launch, mayEnd, supervised } from "../children.ts";
import { Pool, waitFor } from "../harness.ts";

const forever = () => new Promise(() => {});
const shell = (script: string) => launch(["sh", "-c", script]);

test.each([
  ["exit 0", "0"],
  ["exit 3", "3"],
  ["kill -9 $$", "SIGKILL"],
])("a child that runs `%s` fails with its output, and the other children end", async (script, status) => {
  let other: Promise<unknown> | undefined;
  const result = supervised(() => {
    other = once(launch(["cat"]), "exit");
    shell(`echo last words >&2; ${script}`);
    return forever();
  });
  await expect(result).rejects.toThrow(new RegExp(`unexpectedly with ${status}: sh .*\nlast words\n`));
  expect(await other).toEqual([null, "SIGKILL"]);
});

test("a crashed agent fails with its log, and ends the polling", async () => {
  let polling: Promise<unknown> | undefined;
  const result = supervised(async () => {
    await using pool = new Pool("crashed");
    process.kill((await pool.hearsay()).pid, "SIGKILL");
    polling = waitFor(() => false);
    await polling;
  });
  await expect(result).rejects.toThrow(/with SIGKILL: .*-node=crashed.*EventMemberJoin/s);
  await expect(polling).rejects.toThrow("ended unexpectedly");
});

test("a disposed pool has waited for the script that outlives a killed program", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-orphan-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "late");
  {
    await using pool = new Pool("orphan");
    const parent = pool.run(["sh", "-c", '(echo started; sleep 0.5; touch "$0") & wait', file]);
    await once(parent.stdout!, "data");
  }
  expect(existsSync(file)).toBe(true);
});

test("the wait for processes follows one whose environment becomes empty, as it does during each exec", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-exec-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "late");
  const script = `echo started; read line; exec env -i sh -c 'sleep 0.5; touch "$0"' "$0"`;
  const child = mayEnd(launch(["sh", "-c", script, file], { MARK: folder }));
  await once(child.stdout!, "data");
  const remaining = waitForProcesses(`MARK=${folder}`);
  child.stdin!.end();
  expect((await remaining).size).toBe(0);
  expect(existsSync(file)).toBe(true);
});

test("a pause does not allow a child to end", async () => {
  const result = supervised(() => {
    const child = launch(["cat"]);
    child.kill("SIGSTOP");
    child.kill("SIGCONT");
    child.stdin!.end();
    return forever();
  });
  await expect(result).rejects.toThrow("ended unexpectedly");
});

test("a killed child and a declared end fail nothing", async () => {
  const children = [launch(["cat"]), mayEnd(shell("exit 3"))];
  children[0]!.kill();
  await Promise.all(children.map((child) => once(child, "close")));
});

describe.concurrent("each test is supervised by itself", () => {
  let report: (message: unknown) => void;
  const failure = new Promise((resolve) => (report = resolve));

  test.fails("the owner of the child fails", async ({ onTestFailed }) => {
    onTestFailed(({ task }) => report(task.result?.errors?.[0]?.message));
    shell("exit 3");
    await forever();
  });

  test("a concurrent test continues", async ({ expect }) => {
    expect(await failure).toContain("ended unexpectedly with 3");
  });
});
