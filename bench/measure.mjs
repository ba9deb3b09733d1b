// @ts-check
/**
 * Runs benchmarks, saves the Markdown tables that they print in `results/`, and writes these into the pages.
 *
 *   node bench/measure.mjs                        all parts
 *   node bench/measure.mjs crash cache            some parts
 *   node bench/measure.mjs requests -- --runs 9   with further flags for the script
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { toolPath } from "../scripts/peers.mjs";
import { parts } from "./parts.mjs";
import { writePages } from "./tables.mjs";

await runMain(async () => {
  const words = process.argv.slice(2);
  const flags = words.includes("--") ? words.splice(words.indexOf("--")).slice(1) : [];
  const unknown = words.find((name) => !Object.hasOwn(parts, name));
  if (unknown) throw new SetupError(`there is no part "${unknown}"; the parts are ${Object.keys(parts).join(", ")}`);
  await build();
  const failed = Object.entries(parts)
    .filter(([name]) => words.length === 0 || words.includes(name))
    .filter(([name, line]) => !measure(name, [...line.split(" "), ...flags]));
  writePages();
  for (const [name] of failed) console.error(`${name} has failed, see above. Its result file is unchanged`);
  return Number(failed.length > 0);
});

/** Returns whether the script has succeeded and printed a table.
 *  @param {string} name
 *  @param {string[]} args */
function measure(name, args) {
  const command = `node ${args.join(" ")}`;
  console.log(`\n${name}: ${command}`);
  const began = performance.now();
  const { status, stdout } = spawnSync(process.execPath, args, {
    cwd: root,
    env: { ...process.env, PATH: toolPath },
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
  });
  console.log(stdout);
  const tables = stdout.match(/(^\|.*\n)+/gm)?.map((table) => table.trim().split("\n"));
  if (status !== 0 || !tables) return false;
  /** @type {import("./tables.mjs").Result} */
  const result = {
    command,
    version: JSON.parse(readFileSync(join(root, "package.json"), "utf8")).version,
    machine: `${cpus().length} × ${cpus()[0]?.model.trim()}, Node.js ${process.versions.node}`,
    date: new Date().toISOString().slice(0, 10),
    seconds: Math.round((performance.now() - began) / 1000),
    tables,
  };
  mkdirSync(join(root, "bench/results"), { recursive: true });
  writeFileSync(join(root, "bench/results", `${name}.json`), `${JSON.stringify(result, undefined, 2)}\n`);
  return true;
}
