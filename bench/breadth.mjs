// @ts-check
/**
 * The CPU time of everyday calls, on small and large inputs, beside the last release. Each build runs in a process of its own, and the two
 * take turns for each row. Needs Linux. Prints a Markdown table for each part.
 *
 *   node bench/breadth.mjs [--only start,members,keys,counters,messages,agent] [--rows PATTERN] [--against COMMIT|FOLDER] [--runs 3] [--ms 40]
 *                          [--members 1000] [--keys 16000] [--counters 10000] [--bytes 100,50000]
 *
 * `--rows` is a regular expression for the rows' titles, and `--against` names a commit or a built checkout. Each size can be a list.
 * A figure is the least of the runs, and counts all threads. "× 16" means 16 calls under way. Short runs include some work of V8's compiler,
 * so confirm a difference with a higher `--ms`.
 */
import { fork } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { lastRelease, released } from "../scripts/released.mjs";
import { parts } from "./breadth/parts.mjs";
import { nextMessage } from "./breadth/processes.mjs";

/** @import { Command, Plan } from "./breadth/runner.mjs" */

const { values: flags } = parseArgs({
  options: {
    only: { type: "string", default: Object.keys(parts).join() },
    rows: { type: "string", default: "" },
    against: { type: "string" },
    runs: { type: "string", default: "3" },
    ms: { type: "string", default: "40" },
    members: { type: "string", default: "1000" },
    keys: { type: "string", default: "16000" },
    counters: { type: "string", default: "10000" },
    bytes: { type: "string", default: "100,50000" },
  },
});

await runMain(async () => {
  const chosen = flags.only.split(",");
  const unknown = chosen.find((name) => !Object.hasOwn(parts, name));
  if (unknown !== undefined)
    throw new SetupError(`there is no part "${unknown}"; the parts are ${Object.keys(parts).join(", ")}`);
  const [[runs = 0], [ms = 0]] = [counts("runs"), counts("ms")];
  const sizes = {
    members: counts("members"),
    keys: counts("keys"),
    counters: counts("counters"),
    bytes: counts("bytes"),
  };
  const { against } = flags;
  await build();
  const other = against && existsSync(join(against, "dist")) ? resolve(against) : await released(against);
  for (const part of chosen) {
    console.log(`| ${part} | CPU µs | in ${against ?? lastRelease.version} | ratio |\n| --- | ---: | ---: | ---: |`);
    await compare(
      [root, other].map((checkout) => ({ checkout, part, sizes, rows: flags.rows, ms })),
      runs,
    );
    console.log();
  }
  return 0;
});

/** @param {Exclude<keyof typeof flags, "against">} flag */
function counts(flag) {
  const numbers = flags[flag].split(",").map(Number);
  if (numbers.every((number) => Number.isInteger(number) && number > 0)) return numbers;
  throw new SetupError(`--${flag} takes positive integers, received ${JSON.stringify(flags[flag])}`);
}

/** Prints the rows of one part.
 *  @param {Plan[]} plans for this build and for the other one
 *  @param {number} runs */
async function compare(plans, runs) {
  const runners = plans.map((plan) => fork(join(root, "bench/breadth/runner.mjs"), [JSON.stringify(plan)]));
  /** @param {Command} command */
  const inTurn = async (command) => {
    const results = [];
    for (const runner of runners) {
      runner.send(command);
      results.push(await nextMessage(runner));
    }
    return results;
  };
  try {
    await Promise.all(runners.map(nextMessage));
    for (let [title] = await inTurn("next"); title; [title] = await inTurn("next")) {
      let [own, other] = [Infinity, Infinity];
      for (let run = 0; run < runs; run++) {
        const [ownUs, otherUs] = await inTurn("measure");
        [own, other] = [Math.min(own, ownUs), Math.min(other, otherUs)];
      }
      console.log(`| ${title} | ${shown(own)} | ${shown(other)} | ${(own / other).toFixed(2)} |`);
    }
  } finally {
    for (const runner of runners) if (runner.connected) runner.disconnect();
  }
}

/** @param {number} us */
function shown(us) {
  return us >= 10 ? Math.round(us).toLocaleString("en") : us.toPrecision(2);
}
