/** A process without free file descriptors cannot create the pipes to a child. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { needsShell } from "../../../../tests/needs.ts";

/** For a process of its own. */
const built = fileURLToPath(new URL("../../dist/handlers/run-script.js", import.meta.url));

test.skipIf(!existsSync(built))("the run fails, and the next one does not", needsShell, () => {
  const script = `
    import { closeSync, openSync } from "node:fs";
    import { runScript } from ${JSON.stringify(built)};
    const run = () => runScript("echo done", { environment: {}, input: new Uint8Array(), signal: new AbortController().signal });
    const open = [];
    try { for (;;) open.push(openSync("/dev/null")); } catch {}
    console.log(await run().catch((error) => error.code));
    for (const fd of open) closeSync(fd);
    console.log((await run()).exitCode);
  `;
  const limited = ["-c", 'ulimit -n 64; exec "$0" --input-type=module --eval "$1"', process.execPath, script];
  const { stdout, stderr } = spawnSync("sh", limited, { encoding: "utf8" });
  expect({ stdout, stderr }).toEqual({ stdout: "EMFILE\n0\n", stderr: "" });
});
