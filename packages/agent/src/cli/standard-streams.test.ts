import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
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
