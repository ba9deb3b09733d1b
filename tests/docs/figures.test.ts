/** The tables of measurements in the pages equal the result files in `bench/results`. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { medianRun } from "../../bench/compare.mjs";
import { parts } from "../../bench/parts.mjs";
import { block, comparison, pages, withFigures } from "../../bench/tables.mjs";
import { root } from "../../scripts/bootstrap.mjs";

const read = (page: string) => readFileSync(join(root, page), "utf8");

test("each block has the saved figures", () => {
  for (const page of pages()) expect(read(page), `${page}: run node bench/tables.mjs`).toBe(withFigures(read(page)));
});

test("each part stands in exactly one block, and so does the headline", () => {
  const shown = pages().flatMap((page) => [...read(page).matchAll(block)].map(([, name]) => name));
  expect(shown.toSorted()).toEqual([...Object.keys(parts), "headline"].toSorted());
});

test("each result file belongs to a part", () => {
  const folder = join(root, "bench/results");
  const names = existsSync(folder) ? readdirSync(folder).map((file) => file.replace(/\.json$/, "")) : [];
  expect(Object.keys(parts)).toEqual(expect.arrayContaining(names));
});

test("a comparison prints both figures of the run with the median ratio", () => {
  // The medians of the columns would be 200 and 100.
  const runs: [number, number][] = [
    [300, 100],
    [50, 100],
    [200, 160],
  ];
  expect(medianRun(runs)).toEqual({ own: 200, other: 160, ratio: "1.25" });
});

test("the page of benchmarks has no table outside a block", () => {
  expect(read("bench/README.md").replace(block, "").match(/^\|.*/gm)).toBeNull();
});

test.each([
  [0.05, "time", "Win: 20 times faster than Serf"],
  [0.9, "time", "About equal to Serf"],
  [1.1, "cost", "About equal to Serf"],
  [0.27, "rate", "Loss: 3.7 times slower than Serf"],
  [1.42, "cost", "Loss: 1.4 times as much as Serf"],
])("the headline calls a ratio of %f of a %s: %s", (ratio, kind, words) => {
  expect(comparison(ratio, kind, "Serf")).toBe(words);
});
