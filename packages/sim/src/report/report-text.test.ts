import { expect, test } from "vitest";
import { Report } from "./report.ts";
import { cellText, reportText, tableText } from "./report-text.ts";

function sample(): Report {
  const report = new Report("spread", 7, { nodes: 1000, loss: 0.05, layer: "memberlist" });
  const table = report.table("by-size", "Rounds until so many know", [
    { key: "nodes", title: "nodes" },
    { key: "how", title: "how" },
    { key: "everyoneMs", title: "everyone knows after this time, s", digits: 2 },
  ]);
  table.rows.push({ nodes: 10, how: "push", everyoneMs: 0.5 }, { nodes: 10_000, how: "push-pull", everyoneMs: null });
  report.table("empty", "Nothing yet", [{ key: "a", title: "a" }]);
  report.notes.push("One sentence.", `Another one, which is ${"very ".repeat(25)}long.`);
  report.conclusions.push("Push takes 0.5 s.");
  return report;
}

test("a complete report, byte by byte", () => {
  expect(reportText(sample())).toBe(`Push takes 0.5 s.

spread, seed 7
  nodes 1000, loss 0.05, layer memberlist

Rounds until so many know
                    everyone knows
                        after this
  nodes  how               time, s
  -----  ---------  --------------
     10  push                 0.50
  10000  push-pull               -

Nothing yet
  (nothing measured)

One sentence.
Another one, which is very very very very very very very very very very very very very very very
very very very very very very very very very very long.
`);
});

test("a stopped run is marked as incomplete", () => {
  const report = sample();
  report.complete = false;
  expect(reportText(report)).toMatch(/^INCOMPLETE: the run was interrupted;/);
});

test.each([
  [5, 1],
  [10, 1],
  [15, 2],
  [40, 4],
])("%i columns of values fit 120 characters in %i parts, each with the labels of the rows", (count, partCount) => {
  const values = Array.from({ length: count }, (_, i) => String(1000 + i));
  const columns = ["mode", "nodes", ...values].map((key) => ({ key, title: "packets per node" }));
  const cells = Object.fromEntries(values.map((key) => [key, Number(key)]));
  const rows = [10, 20].map((nodes) => ({ mode: "push", nodes, ...cells }));
  const lines = tableText({ name: "wide", title: "Wide", columns, rows }).split("\n");
  expect(lines.filter((line) => line.length > 120)).toEqual([]);
  const parts = lines.filter((line) => /^ +push +20 /.test(line));
  expect(parts).toHaveLength(partCount);
  expect(parts.join().match(/\d{4}/g)).toEqual(values);
});

test("a long text continues in its column", () => {
  const columns = ["text", "n"].map((key) => ({ key, title: key }));
  const rows = [{ text: `${"word ".repeat(10)}end`, n: 1 }];
  expect(tableText({ name: "long", title: "Long", columns, rows })).toContain(
    `\n  ${"word ".repeat(9)} 1\n  word end\n`,
  );
});

test("cells", () => {
  const digits = (count?: number) => (count === undefined ? {} : { digits: count });
  expect(cellText(1.005, digits(2))).toBe("1.00");
  expect(cellText(-0.001, digits(2))).toBe("0.00");
  expect(cellText(-0.2, digits())).toBe("0");
  expect(cellText(Number.NaN, digits())).toBe("-");
  expect(cellText(Number.POSITIVE_INFINITY, digits(1))).toBe("-");
  expect(cellText("as it is", digits(1))).toBe("as it is");
});
