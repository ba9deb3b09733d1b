/** The structure that ARCHITECTURE.md describes: the order of the layers, one home for each feature, and the size of the parts. */
import { readFileSync } from "node:fs";
import { dirname } from "node:path/posix";
import { describe, expect, test } from "vitest";
import { importCircles } from "./import-circles.ts";
import { allSources } from "./sources.ts";

const serf = ["core", "wire", "serf"];
const pure = [...serf, "mesh"];
/** The layers that each layer may import. `protocol` is the folder of that name in each feature. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  core: [],
  wire: ["core"],
  serf: ["core", "wire"],
  mesh: serf,
  node: pure,
  agent: [...pure, "node"],
  protocol: pure,
  features: [...pure, "protocol", "node", "agent"],
  sim: [...pure, "protocol"],
  experiments: [...pure, "protocol", "sim"],
  dashboard: ["sim", "experiments", "agent"],
  hearsay: [...pure, "protocol", "node", "agent", "features", "sim", "experiments"],
};

const layerOf = (path: string) => (/^features\/[^/]+\/protocol\//.test(path) ? "protocol" : path.split("/")[0]!);
const featureOf = (path: string) => /^features\/([^/]+)\//.exec(path)?.[1];
const imports = allSources.flatMap(({ path, imports }) =>
  imports.flatMap(({ file }) => (file ? [{ from: path, to: file }] : [])),
);
const features = [...new Set(allSources.flatMap(({ path }) => featureOf(path) ?? []))];

/** The imports between the groups to which the files belong. */
function graphOf(groupOf: (path: string) => string | undefined): Map<string, string[]> {
  const graph = new Map<string, string[]>();
  for (const { from, to } of imports) {
    const [a, b] = [groupOf(from), groupOf(to)];
    if (a && b && a !== b && !graph.get(a)?.includes(b)) graph.set(a, [...(graph.get(a) ?? []), b]);
  }
  return graph;
}

test("a layer imports only the layers below it", () => {
  expect(new Set(allSources.map(({ path }) => layerOf(path)))).toEqual(new Set(Object.keys(mayImport)));
  const isAllowed = (from: string, to: string) => from === to || mayImport[from]!.includes(to);
  expect(imports.filter(({ from, to }) => !isAllowed(layerOf(from), layerOf(to)))).toEqual([]);
});

describe("import cycles", () => {
  test("are found, however long", () => {
    const graph = new Map(Object.entries({ a: ["b", "c"], b: ["c"], c: ["a", "d"], d: ["e"], e: [] }));
    expect(importCircles(graph)).toEqual([["a", "b", "c"]]);
  });

  test.each([
    ["files", (path: string) => path],
    ["folders", dirname],
    ["features", featureOf],
  ])("there are none between %s", (_, groupOf) => {
    expect(importCircles(graphOf(groupOf))).toEqual([]);
  });
});

test.each(features)("the README of %s names the features that it imports", (name) => {
  const readme = readFileSync(new URL(`../packages/features/src/${name}/README.md`, import.meta.url), "utf8");
  const named = [.../^Depends on .*/m.exec(readme)![0].matchAll(/\[([\w-]+)\]/g)].map(([, other]) => other);
  expect(named.sort()).toEqual((graphOf(featureOf).get(name) ?? []).sort());
});

test("outside core, wire and serf, no folder has over 30 source files", () => {
  const folders = allSources.filter(({ path }) => !serf.includes(layerOf(path))).map(({ path }) => dirname(path));
  expect([...new Set(folders)].filter((folder) => folders.filter((one) => one === folder).length > 30)).toEqual([]);
});

test("at most three source files have over 500 lines", () => {
  const long = allSources.filter(({ lines }) => lines > 500).map(({ path }) => path);
  expect(long.length, long.join(", ")).toBeLessThanOrEqual(3);
});
