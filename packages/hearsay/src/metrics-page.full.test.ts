/** Runs the programs in docs/production/metrics.md, and the one for events in tracing.md, with the built package, on loopback. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { needsShell } from "../../../tests/needs.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const isBuilt = existsSync(join(root, "dist/index.js"));
const page = readFileSync(join(root, "docs/production/metrics.md"), "utf8");
const programs = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, code]) =>
  code!.replace("127.0.0.1:7946", "127.0.0.1:0").replace("9464", "0"),
);

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-metrics-"));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
  symlinkSync(join(root, "node_modules/prom-client"), join(folder, "node_modules/prom-client"));
});
afterAll(() => rmSync(folder, { recursive: true }));

function run(program: string, env: Readonly<Record<string, string>> = {}) {
  const file = join(folder, "program.mjs");
  writeFileSync(file, program);
  return spawnSync(process.execPath, [file], { encoding: "utf8", env: { ...process.env, ...env } });
}

test("there are two", () => {
  expect(programs).toHaveLength(2);
});

test.skipIf(!isBuilt)("a server of the program's own, with the node's log on standard error", () => {
  const scrape = `
    if (!server.listening) await new Promise((resolve) => server.on("listening", resolve));
    console.log(await (await fetch(\`http://127.0.0.1:\${server.address().port}\`)).text());
    await node.leave();
    process.exit();`;
  const { status, stdout, stderr } = run(programs[0]! + scrape, { NODE_DEBUG: "hearsay" });
  expect({ status, stderr }).toEqual({ status: 0, stderr: expect.stringMatching(/^HEARSAY \d+: info web-1: /) });
  expect(stdout).toContain('\nhearsay_members{status="alive"} 1\n');
});

test.skipIf(!isBuilt)("prom-client", () => {
  const { status, stdout, stderr } = run(programs[1]!);
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  expect(stdout).toContain('\nhearsay_members{node="web-1",status="alive"} 1\n');
});

test.skipIf(!isBuilt)("a subscriber to the events of all nodes", () => {
  const events = `
    import { createNode } from "hearsay";
    const node = await createNode({ name: "web-1", bind: "127.0.0.1:0" });
    await node.leave();`;
  const tracing = readFileSync(join(root, "docs/production/tracing.md"), "utf8");
  const [, program] = /```js\n(import \{ subscribe .*?)```/s.exec(tracing)!;
  const { status, stdout, stderr } = run(program! + events);
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  expect(stdout).toBe("web-1 member-join\nweb-1 member-leave\n");
});

test(
  "the script for the textfile collector uses the agent's account, and keeps its file after a failure",
  needsShell,
  () => {
    const script = /```sh\n(.*?)```/s.exec(page)![1]!.replaceAll("/var/lib/node_exporter", folder);
    const fileAfter = (sudo: string) => {
      spawnSync("/bin/sh", ["-c", `sudo() { ${sudo}; }\n${script}`]);
      return readFileSync(join(folder, "hearsay.prom"), "utf8");
    };
    const command = "-Hu hearsay hearsay info -format=prometheus\n";
    expect([fileAfter('echo "$*"'), fileAfter("false")]).toEqual([command, command]);
  },
);
