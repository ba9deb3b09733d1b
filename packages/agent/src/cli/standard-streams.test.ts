import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { needs } from "../../../../tests/needs.ts";

const built = fileURLToPath(new URL("../../dist/cli/standard-streams.js", import.meta.url));
/** That of util-linux, which gives a command a terminal of its own. */
const hasScript = process.platform === "linux" && spawnSync("script", ["--version"]).status === 0;

test.skipIf(!existsSync(built))(
  "a process whose terminal was closed ends with its exit code",
  needs("Linux (script of util-linux)", hasScript),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-terminal-"));
    const status = join(folder, "status");
    const program = `
    import { isatty } from "node:tty";
    import { guardStandardStreams } from "${built}";
    guardStandardStreams("agent");
    setInterval(() => isatty(1) || process.exit(7), 20);
    console.log("ready");`;
    const line = `trap "" HUP; "$NODE" --input-type=module --eval "$PROGRAM"; echo $? > "${status}"`;
    const env = { ...process.env, SHELL: "/bin/sh", NODE: process.execPath, PROGRAM: program };
    const terminal = spawn("script", ["--quiet", "--command", line, "/dev/null"], {
      env,
      stdio: ["ignore", "pipe", "ignore"],
    });
    try {
      await once(terminal.stdout, "data");
      terminal.kill("SIGKILL");
      await expect.poll(() => existsSync(status) && readFileSync(status, "utf8")).toBe("7\n");
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);

test.each([
  ["an uncaught exception", 'throw new Error("planted")', 1],
  ["an unhandled rejection", 'Promise.reject(new Error("planted"))', 1],
  ["process.exit", "process.exit(3)", 3],
  ["an empty event loop", "", 0],
])("an agent that ends by %s loses no log line", (_, ending, code) => {
  const program = `
    import { batchedWriters } from "${pathToFileURL(built)}";
    const { out } = batchedWriters();
    process.on("exit", () => out("last"));
    setTimeout(() => {
      for (let i = 0; i < 300; i++) out(i + "\\n");
      ${ending};
    });`;
  const { stdout, status } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
  });
  expect(stdout.split("\n")).toEqual([...Array.from({ length: 300 }, (_, i) => String(i)), "last"]);
  expect(status).toBe(code);
});
