/** Shrinks a failing history (delta debugging: Zeller and Hildebrandt, TSE 2002), and prints it as a test. */
import { inspect } from "node:util";
import type { History, NodeSpec } from "./history.ts";
import { type RunOptions, runHistory } from "./run.ts";

/** The smallest history found that still has a violation of this kind. */
export async function shrink(
  history: History,
  kind: string,
  options: RunOptions = {},
  maxRuns = 200,
): Promise<History> {
  let best = history;
  let runs = 0;
  const attempt = async (candidate: History) => {
    if (runs++ >= maxRuns) return false;
    const fails = (await runHistory(candidate, options)).violations.some((violation) => violation.kind === kind);
    if (fails) best = candidate;
    return fails;
  };
  for (let before: History | undefined; before !== best; ) {
    before = best;
    // The periods of a shop are compared with each other, so its steps stay.
    for (
      let size = history.shop ? 0 : Math.ceil(best.steps.length / 2);
      size >= 1;
      size = size === 1 ? 0 : Math.ceil(size / 2)
    )
      for (let at = 0; at < best.steps.length; )
        if (!(await attempt({ ...best, steps: best.steps.toSpliced(at, size) }))) at += size;
    for (let at = 0, candidate: History | undefined; (candidate = simplerPools(best)[at]); )
      if (!(await attempt(candidate))) at++;
  }
  return best;
}

/** The history without one of its machines or settings. */
function simplerPools(history: History): History[] {
  const { nodes, devices, steps, owners, shop } = history;
  if (shop) {
    const names = shop.samples.length > 1 ? shop.samples : [];
    return names.map((name) => ({
      ...history,
      shop: { ...shop, samples: shop.samples.filter((one) => one !== name) },
    }));
  }
  const isUsed = (name: string) => steps.some((step) => "on" in step && step.on === name);
  const withNodes = (changed: readonly NodeSpec[]) => ({ ...history, nodes: changed });
  const needsZones = steps.some((step) => "scope" in step && step.scope === "all");
  const parts = owners && owners.parts.length > 1 ? owners.parts : [];
  const candidates = [
    ...parts.map((part) => ({ ...history, owners: { ...owners!, parts: [part] } })),
    ...devices.map((device) => ({ ...history, devices: devices.filter((one) => one !== device) })),
    ...nodes.filter(({ name }) => !isUsed(name)).map((node) => withNodes(nodes.filter((one) => one !== node))),
    ...(nodes[0]?.zone && !needsZones ? [withNodes(nodes.map((node) => without(node, "zone")))] : []),
    ...(["signedClaims", "isEncrypted", "keptMessages", "hostGraceMs"] as const)
      .filter((setting) => setting in history)
      .map((setting) => without(history, setting)),
    ...(["formerProcesses", "hasStateFile", "isGateway", "subscribes", "resumes", "installs", "lacksStore"] as const)
      .filter((setting) => nodes.some((node) => setting in node))
      .map((setting) => withNodes(nodes.map((node) => without(node, setting)))),
  ];
  return candidates.filter(
    (one) =>
      one.nodes.some(({ isGuest }) => !isGuest) &&
      (one.devices.length === 0 || one.nodes.some(({ isGateway }) => isGateway)),
  );
}

function without<T extends object>(object: T, field: keyof T): T {
  const { [field]: _, ...rest } = object;
  return rest as T;
}

/** A test for `found.slow.test.ts`, which fails until the fault is fixed. */
export function testOf(history: History, kind: string): string {
  const literal = (value: unknown) => inspect(value, { breakLength: Number.POSITIVE_INFINITY }).replaceAll("'", '"');
  const fields = Object.entries(history).flatMap(([name, value]) =>
    Array.isArray(value) && value.length > 0
      ? [`${name}: [`, ...value.map((item) => `  ${literal(item)},`), "],"]
      : [`${name}: ${literal(value)},`],
  );
  const title = JSON.stringify(`seed ${history.seed}: ${kind}`);
  return [`test(${title}, () =>`, "  expectNoViolation({", ...fields.map((line) => `    ${line}`), "  }));"].join("\n");
}
