/** The command line of `npm run year`. */
import { parseArgs } from "node:util";
import { loadBuild } from "./build.ts";
import { playUntilDecided } from "./compare.ts";
import { reportOf } from "./report.ts";
import { stories } from "./stories/index.ts";

const USAGE = `npm run year -- [STORY...] [--beside COMMIT] [--seed N] [--trace]
Plays all stories, or the named ones, on this checkout and on the last release.
  --beside  compares with another commit
  --seed    the first seed (default 1)
  --trace   plays one seed on both builds, and prints each harm with its time and cause, without a verdict
Stories: ${stories.map(({ name }) => name).join(", ")}
Exit codes: 0 no failures; 1 a row exceeds its bound, or is worse without a reason; 64 wrong arguments`;

function readOptions(args: string[]) {
  const options = { beside: { type: "string" }, seed: { type: "string" }, trace: { type: "boolean" } } as const;
  try {
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    const { beside, seed = "1", trace = false } = values;
    const unknown = positionals.find((name) => !stories.some((story) => story.name === name));
    if (unknown !== undefined) return { problem: `unknown story ${unknown}` };
    if (!/^\d{1,9}$/.test(seed)) return { problem: `--seed must be a whole number, received "${seed}"` };
    const chosen = stories.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
    return { chosen, beside, seed: Number(seed), trace };
  } catch (error) {
    return { problem: (error as Error).message };
  }
}

/** @param checkoutOf builds a commit, by default the last release, and returns its path */
export async function main(
  args: string[],
  root: string,
  checkoutOf: (commit?: string) => Promise<string>,
): Promise<number> {
  const options = readOptions(args);
  if (options.problem !== undefined) {
    console.error(`${options.problem}\n\n${USAGE}`);
    return 64;
  }
  const { chosen, beside, seed, trace } = options;
  const ours = await loadBuild(root, root);
  const theirs = await loadBuild(root, await checkoutOf(beside));
  const title = beside?.slice(0, 12) ?? theirs.version;

  if (trace) {
    for (const story of chosen)
      for (const build of [ours, theirs]) {
        console.log(`\n${story.name} on ${build === ours ? "the checkout" : title}, seed ${seed}`);
        await build.play(story, seed, console.log);
      }
    return 0;
  }

  const failures: string[] = [];
  for (const story of chosen) {
    const runs = await playUntilDecided(seed, async (next) => [
      await ours.play(story, next),
      await theirs.play(story, next),
    ]);
    const report = reportOf(story, runs, { title, version: theirs.version });
    console.log(`${report.text}\n`);
    failures.push(...report.failures);
  }
  console.log(failures.join("\n") || `No row exceeds its bound, or is worse than in ${title} without a reason.`);
  return failures.length > 0 ? 1 : 0;
}
