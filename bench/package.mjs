// @ts-check
/**
 * Measures the installed package: its size, the CPU time of an import and of a short command, and the memory of an idle agent.
 * Compares it with an empty Node.js process and with `serf agent`. Linux.
 *
 *     node bench/package.mjs
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { root } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { findPeers } from "../scripts/peers.mjs";

const runs = 15;
/** After that the memory of each of these processes no longer changes. */
const restMs = 10_000;

await build();
const folder = mkdtempSync(join(tmpdir(), "hearsay-bench-"));
const command = join(root, "dist/bin.js");
const empty = join(folder, "empty.mjs");
writeFileSync(
  empty,
  `import dgram from "node:dgram"; import net from "node:net";
  dgram.createSocket("udp4").bind(0, "127.0.0.1"); net.createServer().listen(0, "127.0.0.1");`,
);

try {
  const [packed] = JSON.parse(execFileSync("npm", ["pack", "--json", "--dry-run"], { cwd: root, encoding: "utf8" }));
  const [node, version, library] = timesInTurn([
    ["-e", "0"],
    [command, "version"],
    ["--input-type=module", "-e", `await import(${JSON.stringify(pathToFileURL(join(root, "dist/index.js")))})`],
  ]);
  const { serf } = await findPeers();
  if (!serf) throw new Error("this needs HashiCorp's serf: set HEARSAY_SERF to its path");
  const agent = ["agent", "-node=bench", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"];
  const [emptyMb, hearsayMb, serfMb] = await Promise.all([
    restingMb(process.execPath, [empty]),
    restingMb(process.execPath, [command, ...agent]),
    restingMb(serf, agent),
  ]);
  console.log(`| | empty Node.js process | Hearsay | \`serf agent\` |
| --- | ---: | ---: | ---: |
| tarball, kB | | ${Math.round(packed.size / 1000)} | |
| unpacked, kB | | ${Math.round(packed.unpackedSize / 1000)} | |
| \`hearsay version\`, CPU ms | ${node} | ${version} | |
| \`import "hearsay"\`, CPU ms | ${node} | ${library} | |
| resident memory of an idle agent, MB | ${emptyMb} | ${hearsayMb} | ${serfMb} |`);
} finally {
  rmSync(folder, { recursive: true });
}

/** Median CPU time of each command: ms. Wall-clock time would depend on the load of the machine. The commands run in turns.
 *  @param {readonly (readonly string[])[]} commands */
function timesInTurn(commands) {
  /** @type {number[][]} */
  const times = commands.map(() => []);
  const script = 'TIMEFORMAT="%U %S"; time "$@" > /dev/null 2>&1';
  for (let i = 0; i < runs; i++) {
    for (const [j, args] of commands.entries()) {
      const { stderr } = spawnSync("bash", ["-c", script, "bash", process.execPath, ...args], { encoding: "utf8" });
      const [user = 0, system = 0] = stderr.split(" ").map(Number);
      times[j]?.push(1000 * (user + system));
    }
  }
  return times.map((of) => of.sort((a, b) => a - b)[runs >> 1]?.toFixed(0));
}

/** Resident memory of a process at rest.
 *  @param {string} program
 *  @param {readonly string[]} args */
async function restingMb(program, args) {
  const child = spawn(program, args, { stdio: "ignore" });
  await sleep(restMs);
  const status = readFileSync(`/proc/${child.pid}/status`, "utf8");
  child.kill("SIGKILL");
  return (Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) * 1.024e-3).toFixed(1);
}
