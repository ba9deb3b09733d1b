/** The command line of the fault test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type Plan, readEvents, VARIANTS } from "./events.ts";
import { faultKinds } from "./faults.ts";
import { History } from "./history.ts";
import { runNemesis } from "./run.ts";
import { describeViolations, stalledShare, summaryOf, violationsOf } from "./verdict.ts";

const USAGE = `npm run nemesis -- SEED SECONDS [VARIANT] [--routing rooms] [--only FAULT,...] [--keep]
npm run nemesis -- --check FOLDER      judges a stored history again
Variants: ${VARIANTS.join(", ")}
Faults: ${faultKinds.join(", ")}
Needs Linux, root, ip, ss and nft. Several runs can go side by side. The history of a passed run is removed, unless --keep is given.
Exit codes: 0 all promises held; 1 violations; 2 no verdict, because the machine is too busy; 64 wrong arguments`;

/** If a process had no CPU for this share of the time, the promises of speed are not judged. */
const STARVED_SHARE = 0.15;

/** @param buildOld resolves to the built checkout of the last release */
export async function main(args: string[], root: string, buildOld: () => Promise<string>): Promise<number> {
  const order = readArguments(args);
  if (!order) {
    console.error(USAGE);
    return 64;
  }
  if ("check" in order) return report(new History(readEvents(order.check)));
  const { plan, keep } = order;
  // The handlers of `exit` end the members and remove the namespaces.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(2));
  const old = plan.variant === "old" ? await buildOld() : undefined;
  const folder = mkdtempSync(join(tmpdir(), `hearsay-nemesis-${plan.variant}-${plan.seed}-`));
  console.log(`history: ${folder}`);
  const code = report(await runNemesis(plan, { folder, root, old }));
  if (code === 0 && !keep) rmSync(folder, { recursive: true });
  return code;
}

function readArguments(args: string[]): { check: string } | { plan: Plan; keep: boolean } | undefined {
  const text = { type: "string" } as const;
  const options = { routing: text, only: text, check: text, keep: { type: "boolean" } } as const;
  try {
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    const { check, routing, keep = false } = values;
    if (check !== undefined) return args.length <= 2 ? { check } : undefined;
    const [seed = "", seconds = "", name = "plain", surplus] = positionals;
    const variant = VARIANTS.find((one) => one === name);
    const only = values.only?.split(",");
    if (!/^\d{1,9}$/.test(seed) || !/^[1-9]\d{0,4}$/.test(seconds) || !variant || surplus !== undefined)
      return undefined;
    if ((routing !== undefined && routing !== "rooms") || only?.some((kind) => !faultKinds.includes(kind)))
      return undefined;
    return { plan: { seed: Number(seed), seconds: Number(seconds), variant, routing, only }, keep };
  } catch {
    return undefined;
  }
}

/** Prints the verdict, and returns the exit code. */
function report(history: History): number {
  const violations = violationsOf(history);
  const isStarved = stalledShare(history) >= STARVED_SHARE;
  const certain = violations.filter(({ holds }) => holds !== "in time" || !isStarved);
  const code = certain.length > 0 ? 1 : violations.length > 0 ? 2 : 0;
  const verdict = ["all promises held", "promises were broken", "no verdict: the machine is too busy"][code];
  const { seed, seconds, variant } = history.plan;
  console.log(
    [
      ...summaryOf(history),
      ...describeViolations(violations, history),
      `seed ${seed}, ${seconds} s, ${variant}: ${verdict}`,
    ].join("\n"),
  );
  return code;
}
