/**
 * The rolling upgrade from the last release: five processes in two zones are replaced one at a time by this checkout, while they use all
 * features. They have an encryption key, signed claims and state files. Every feature must make progress before, between and after the
 * replacements, and must lose nothing. `features/` has the load and the checks, and `versions.ts` the options and the upgrade steps.
 */
import { beforeAll, expect, onTestFailed, test } from "vitest";
import { root } from "../../../scripts/bootstrap.mjs";
import { buildTimeoutMs, released } from "../../../scripts/released.mjs";
import { mendedMs, waitFor } from "../../harness.ts";
import { Deployment } from "./deployment.ts";
import type { Feature } from "./feature.ts";
import { features } from "./features/index.ts";
import { members } from "./features/members.ts";
import { socketIo } from "./features/socket-io.ts";
import { zones } from "./features/zones.ts";
import { now, processOf } from "./history.ts";
import { NAMES } from "./versions.ts";

/** The first findings of each feature, by the feature's name. */
const findingsOf = (check: (feature: Feature) => string[], checked = features) =>
  checked.flatMap((feature) =>
    check(feature)
      .slice(0, 5)
      .map((text) => `${feature.name}: ${text}`),
  );

function expectNoProblems(deployment: Deployment): void {
  const problems = (feature: Feature) => deployment.historyOf(feature).all("problem");
  const texts = findingsOf((feature) => problems(feature).map((fact) => `${processOf(fact)}: ${fact.value}`));
  expect(texts).toEqual([]);
}

/** Waits until a check has no findings. A recorded problem ends the wait. */
async function untilNone(title: string, deployment: Deployment, find: () => string[] | Promise<string[]>) {
  let findings: string[] = [];
  const isClear = async () => {
    findings = await find();
    expectNoProblems(deployment);
    return findings.length === 0;
  };
  await waitFor(isClear, mendedMs, () => `${title}:\n${findings.join("\n")}`);
}

function untilProgress(phase: string, deployment: Deployment): Promise<void> {
  const since = now();
  const lacking = (feature: Feature) => feature.lacking(deployment.historyOf(feature, since));
  return untilNone(`No progress ${phase}`, deployment, () => findingsOf(lacking));
}

/** Waits until the members' views of these features are complete. */
function untilWhole(title: string, deployment: Deployment, checked: readonly Feature[]): Promise<void> {
  return untilNone(title, deployment, async () => {
    await deployment.tellAll("view");
    return findingsOf((feature) => feature.losses(deployment.historyOf(feature)), checked);
  });
}

beforeAll(() => released(), buildTimeoutMs);

test("a rolling upgrade under load loses nothing, and all features work in each phase", {
  timeout: 3 * mendedMs,
}, async () => {
  await using deployment = new Deployment({ old: await released(), new: root });
  onTestFailed(() => console.log(deployment.log.join("\n")));
  await deployment.prepare();
  await Promise.all(NAMES.map((name) => deployment.start(name, "old")));
  for (const feature of features) deployment.connect(feature);
  await untilWhole("The old members form no pool", deployment, [members, zones, socketIo]);
  await deployment.tellAll("work");
  await untilProgress("before the upgrade", deployment);

  for (const name of NAMES) {
    await deployment.stop(name);
    await deployment.start(name, "new");
    await deployment.tell(name, "work");
    await untilProgress(`after the upgrade of ${name}`, deployment);
  }

  await deployment.tellAll("rest");
  await untilWhole("Losses", deployment, features);
});
