/** An exit writes the changes that no call has awaited, whatever becomes of the system call that is under way. The child uses `dist`. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { launch, mayEnd } from "../children.ts";

const exiting = fileURLToPath(new URL("./exiting.mjs", import.meta.url));
const importing = fileURLToPath(new URL("./importing.mjs", import.meta.url));

/** Runs a program until it exits, and starts a node on its state file. */
async function nodeAfter(program: string, ...args: string[]) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-exits-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stateFile = join(folder, "state");
  const [code] = await once(mayEnd(launch([process.execPath, program, stateFile, ...args])), "close");
  expect(code).toBe(0);
  return createNode({ name: "job", bind: "127.0.0.1:0", insecure: true, stateFile });
}

test.each([
  ["write", ".log", "never"],
  ["write", ".log", "after"],
  ["write", ".keys", "before"],
  ["write", ".keys", "after"],
  ["rename", ".keys", "never"],
  ["rename", ".keys", "before"],
  ["rename", ".keys", "after"],
])("an exit during a %s of %s (takes effect: %s)", async (...call) => {
  await using next = await nodeAfter(exiting, ...call);
  expect([next.counter("n").value(), next.shared.get("step"), next.shared.count()]).toEqual([3n, 3, 4]);
  expect(next.health().reasons).toEqual([]);
});

test("an exit while the key log is full", async () => {
  await using next = await nodeAfter(importing);
  expect(next.shared.count()).toBe(400);
});
