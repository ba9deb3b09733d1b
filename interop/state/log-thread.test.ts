/** Awaited writes do not wait for libuv's thread pool, and survive the faults of the thread that replaces it. The child uses `dist`. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { needsUnix } from "../../tests/needs.ts";
import { launch, mayEnd } from "../children.ts";

const program = fileURLToPath(new URL("./log-thread.mjs", import.meta.url));
/** Files may have 32 blocks of 512 or 1024 bytes. */
const withSmallFiles = ["/bin/sh", "-c", 'ulimit -f 32 && exec "$@"', "sh"];

test.for([
  ["writes resolve while the pool is blocked", "blocked pool", ""],
  ["writes resolve while the pool is blocked, with isolate", "blocked pool", "isolate"],
  ["an exit saves the changes that the thread is writing", "exit", ""],
  ["close() ends the thread", "close", ""],
  ["a blocked event loop and a slow disk start no thread", "idle pool", ""],
  ["writes resolve if the process may start no thread", "no thread", "refused"],
  ["writes resolve if the thread fails at its start", "no thread", "failing"],
  ["a write resolves if the thread ends during the append", "ended thread", "write"],
  ["a write resolves if the thread ends during the check of the lease", "ended thread", "stat"],
  ["a write that does not fit rejects with the system's error, and later writes are saved", "full disk", ""],
] as const)("%s", needsUnix("named pipes"), async ([, story, variant]) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-log-thread-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stateFile = join(folder, "state");
  const command = [...(story === "full disk" ? withSmallFiles : []), process.execPath, program];
  const child = mayEnd(launch([...command, stateFile, story, variant]));
  onTestFinished(() => void child.kill("SIGKILL"));
  let errors = "";
  child.stderr!.on("data", (text) => (errors += text));
  const [code, signal] = await once(child, "close");
  expect(code === 0 || signal === "SIGKILL", errors).toBe(true);

  await using next = await createNode({ name: "web", bind: "127.0.0.1:0", insecure: true, stateFile });
  expect([next.counter("n").value(), next.shared.count()]).toEqual([4n, 4]);
  expect(next.health().reasons).toEqual([]);
});
