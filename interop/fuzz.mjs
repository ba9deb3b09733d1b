// @ts-check
/**
 * Coverage-guided fuzzing of every decoder and of whole nodes (`tests/fuzz/`). No input may cause an exception, much work, or a
 * change of the state if it is refused. What a decoder accepts has to be the same value after encoding and decoding.
 *
 *   node interop/fuzz.mjs [--count 1000000] [--minutes M] [--seed 1] [--explain N] [--save]
 *
 * The same seed repeats the run. It prints the first violation of each kind with the input in hex, and exits with code 1. With
 * `--explain` and the number of that input, the next run also prints what a refused input has changed. `--save` replaces the
 * inputs with which the test begins by the smallest set that reaches the same branches.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { inspect, parseArgs } from "node:util";
import { bundleFuzzer } from "../tests/fuzz/instrument.mjs";

const { values: flags } = parseArgs({
  options: {
    count: { type: "string", default: "1000000" },
    minutes: { type: "string", default: "Infinity" },
    seed: { type: "string", default: "1" },
    explain: { type: "string" },
    save: { type: "boolean", default: false },
  },
});
const count = Number(flags.explain ?? flags.count);
const root = fileURLToPath(new URL("..", import.meta.url));
const saved = new URL("../tests/fuzz/corpus.txt", import.meta.url);
/** Most growth of the memory between the first tenth and the end: bytes. */
const maxGrowth = 500e6;

const folder = mkdtempSync(join(tmpdir(), "hearsay-fuzz-"));
const file = join(folder, "fuzz.mjs");
await bundleFuzzer(file);
/** @type {typeof import("../tests/fuzz/main.ts")} */
const { createFuzzer, parseInputs, formatInputs } = await import(pathToFileURL(file).href);
rmSync(folder, { recursive: true });

const run = createFuzzer(Number(flags.seed), root);
const { fuzzer } = run;
/** The first violation of each kind, and how often it occurred. @type {Map<string, { error: unknown, times: number }>} */
const violations = new Map();

fuzzer.start(parseInputs(readFileSync(saved, "utf8")));
fuzz();
console.log(run.report());
if (flags.save) writeFileSync(saved, formatInputs(run.smallest()));
if (violations.size > 0) process.exitCode = 1;

function fuzz() {
  const interval = Math.ceil(count / 100);
  let settled = 0;
  const end = process.uptime() + 60 * Number(flags.minutes);
  while (fuzzer.inputs < count && (fuzzer.inputs % 1000 !== 0 || process.uptime() < end)) {
    if (flags.explain && fuzzer.inputs === count - 1) for (const member of run.members) member.explains = true;
    try {
      fuzzer.step();
    } catch (error) {
      note(error);
    }
    if (fuzzer.inputs % interval !== 0 && fuzzer.inputs !== count) continue;
    const { rss } = process.memoryUsage();
    if (fuzzer.inputs >= count / 10) settled ||= rss;
    console.log(
      `${String(fuzzer.inputs).padStart(9)} inputs, ${process.uptime().toFixed(0)} s, ` +
        `${(process.cpuUsage().user / 1e6).toFixed(0)} s of CPU, ${(rss / 1e6).toFixed(0)} MB, ` +
        `${fuzzer.branches()} branches, ${violations.size} kinds of violations`,
    );
    if (settled > 0 && rss - settled > maxGrowth) note(new Error("the memory grows"));
  }
}

/** Prints the first violation of each kind. @param {unknown} error */
function note(error) {
  const { message, cause } = /** @type {Error} */ (error);
  const kind = `${message.split(",")[0]}: ${cause instanceof Error ? cause.message.split("\n")[0] : ""}`.replace(
    /\d+/g,
    "N",
  );
  const known = violations.get(kind);
  if (known) known.times++;
  else {
    violations.set(kind, { error, times: 1 });
    console.error(inspect(error, { maxStringLength: 20_000 }));
  }
}
