// @ts-check
/**
 * `npm test`: installs, builds, and runs the type check, the linter and the unit tests, which takes a few minutes. With
 * `CI=true` it also runs the tests in `leftOut`, and a test that cannot run counts as failed. With arguments (`npm test --
 * --project unit packages/core`) it only runs vitest with them.
 *
 * The last lines name the tests that did not run, with the reason, and then `N passed, N failed`, as counted by vitest.
 */
import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join, relative } from "node:path";
import { root, run, runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";
import { endLeftovers, markedEnvironment } from "./leftovers.mjs";
import { bringHttpPeers, bringPeers, findPeers, missing, missingShells, toolPath } from "./peers.mjs";

const args = process.argv.slice(2);
const whole = args.length === 0;
const inCi = !["", "0", "false", undefined].includes(process.env.CI);

/** Tests that run only with `CI=true`: a description, and their files as glob patterns. */
const leftOut = [
  {
    what: "agents of Serf, of this and of older versions in one pool, the installed package, and the pages in a browser",
    files: ["interop/**"],
  },
  {
    what: "pools of real nodes on loopback",
    files: [
      "packages/node/src/{coming-back,conformance*,isolate/isolated-node}.test.ts",
      "packages/features/src/*/node/conformance*.test.ts",
      "tests/{counter-ends,fidelity,join-rush,programs,rest,serf-dissemination}.test.ts",
    ],
  },
  {
    what: "long simulations of whole pools",
    files: [
      "tests/{checkers,explore,extended-pool,leave,scenarios,story,swarm-seeds}.test.ts",
      "tests/node-swarm/{planted,seeds}.test.ts",
      "tests/{serf-asking,serf-pool,state-troubles}.test.ts",
      "packages/sim/src/plan/**",
      "packages/experiments/src/{registry.test.ts,{data,membership,spread,strategies,zones}/**}",
      "packages/sim/src/*/{latency,phi-pool,examples,state-pool}.test.ts",
      "packages/features/src/**/{aggregate-pool,counter-newcomer,heartbeat-watch,swarm}.test.ts",
      "packages/hearsay/src/commands/plan.test.ts",
    ],
  },
  {
    what: "long runs of random input",
    files: [
      "packages/features/src/**/{aggregate-lies,counter-lies,laws}.test.ts",
      "packages/{wire/src/robustness,agent/src/rpc/state-fuzz}.test.ts",
    ],
  },
];

async function main() {
  await build();
  const checks = whole ? await Promise.all([check("types", tsc()), check("biome", biome())]) : [];
  const environment = { ...markedEnvironment(), PATH: toolPath, ...(await peerEnvironment()) };
  const result = await vitest(selection(), environment);
  const leftovers = await endLeftovers(environment);

  const problems = checks.filter((name) => name !== undefined).map((name) => `${name}: failed, see above`);
  for (const command of leftovers) problems.push(`still running after the tests: ${command}`);
  for (const problem of problems) console.log(problem);
  if (whole) await tellWhatDidNotRun(result.notRun);
  console.log(`${result.passed} passed, ${result.failed} failed`);

  const sound = problems.length === 0 && result.failed === 0 && !(whole && inCi && result.notRun.length > 0);
  return result.code !== 0 ? result.code : sound ? 0 : 1;
}

/** The arguments for vitest. */
function selection() {
  if (!whole) {
    // Without a project, every unit test would run twice, see vitest.config.ts.
    const named = args.some((arg) => arg.startsWith("--project"));
    return named ? args : ["--project", "unit", "--project", "interop", ...args];
  }
  const unit = ["--project", "unit-*"];
  if (inCi) return [...unit, "--project", "interop"];
  return [...unit, ...leftOut.flatMap(({ files }) => files.flatMap((glob) => ["--exclude", glob]))];
}

/** Tells the interop tests where their peers are. Only a CI run may install them. */
async function peerEnvironment() {
  if (whole && !inCi) return {};
  const peers = await (whole ? bringPeers() : findPeers());
  if (whole) await bringHttpPeers();
  return {
    HEARSAY_SERF: peers.serf ?? "",
    HEARSAY_PROMETHEUS: peers.prometheus ?? "",
    HEARSAY_ALERTMANAGER: peers.alertmanager ?? "",
    HEARSAY_NETNS: peers.namespaces ? "1" : "",
    HEARSAY_CHROMIUM: peers.chromium ?? "",
  };
}

/** @param {readonly string[]} skipped */
async function tellWhatDidNotRun(skipped) {
  for (const suite of skipped) console.log(`not run: ${suite}`);
  const hints = skipped.length === 0 ? [] : inCi ? missing(await findPeers()) : missingShells();
  for (const hint of hints) console.log(`  for ${hint}`);
  if (inCi) {
    if (skipped.length > 0) console.log("a test that did not run is a failure here, because CI is set");
    return;
  }
  for (const { what, files } of leftOut) console.log(`left out: ${what} (${files.join(", ")})`);
  console.log("CI=true npm test runs these too; as root it installs the Debian packages that they need");
}

function tsc() {
  const bin = join(root, "node_modules/typescript/bin/tsc");
  return run(process.execPath, [bin, "-p", "tsconfig.test.json", "--pretty", "false"]);
}

function biome() {
  const bin = join(root, "node_modules/@biomejs/biome/bin/biome");
  return run(process.execPath, [bin, "check", "--error-on-warnings", "."]);
}

/** Waits for a step. If it has failed, prints its output and returns its name.
 *  @param {string} name
 *  @param {Promise<{ code: number, output: string }>} running */
async function check(name, running) {
  const { code, output } = await running;
  if (code === 0) return undefined;
  console.log(`${name}:\n${output.trim()}\n`);
  return name;
}

/** @param {readonly string[]} selected
 *  @param {Record<string, string>} environment */
async function vitest(selected, environment) {
  const dir = mkdtempSync(join(tmpdir(), "hearsay-test-"));
  const report = join(dir, "report.json");
  const bin = join(root, "node_modules/vitest/vitest.mjs");
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${report}`];
  try {
    const child = spawn(process.execPath, [bin, "run", ...reporters, ...selected], {
      cwd: root,
      stdio: "inherit",
      env: { ...process.env, ...environment },
    });
    // Ctrl-C in a terminal reaches the child directly. Signals sent only to this process are forwarded.
    const forward = () => child.kill("SIGTERM");
    process.on("SIGTERM", forward).on("SIGINT", () => {});
    /** @type {number} */
    const code = await new Promise((resolve) => {
      child.on("error", () => resolve(127));
      child.on("exit", (status, signal) => resolve(status ?? 128 + (signal ? constants.signals[signal] : 0)));
    });
    return { code, ...summary(report) };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** @param {string} path of vitest's JSON report */
function summary(path) {
  let report;
  try {
    report = JSON.parse(readFileSync(path, "utf8"));
  } catch {
    return { passed: 0, failed: 1, notRun: [] }; // it ended before it could report
  }
  let failed = report.numFailedTests;
  const notRun = [];
  for (const file of report.testResults) {
    const name = relative(root, file.name);
    const states = file.assertionResults.map((/** @type {{ status: string }} */ test) => test.status);
    // A file that cannot be loaded contains no tests, but counts as a failure.
    if (file.status === "failed" && !states.includes("failed")) failed++;
    const skipped = states.filter((/** @type {string} */ state) => state !== "passed" && state !== "failed").length;
    if (skipped > 0) notRun.push(`${name} (${skipped === states.length ? "all" : skipped} of ${states.length} tests)`);
  }
  return { passed: report.numPassedTests, failed, notRun };
}

await runMain(main);
