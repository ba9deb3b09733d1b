import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report } from "@hearsay/sim/report/report";
import { describe, expect, it } from "vitest";
import { restart } from "./restart.ts";

function reportOf(changes: Settings): Report {
  const report = new Report("restart", 4, {});
  runWhole(restart, report, settingsOf(restart, changes));
  return report;
}

const small = { nodes: 24, batches: "2", repeat: 2 };

describe("restart", () => {
  const [leave, kill] = reportOf(small).tables[0]!.rows;

  it("restarts all members before any is declared dead", () => {
    for (const row of [leave, kill]) {
      expect(row).toMatchObject({ trueDeaths: 0, falseDeaths: 0, disagreed: 0, unsettled: 0 });
      expect(row!.agreedS).toBeLessThan(5);
    }
  });

  it("reports every leave and return to each member, and quick kills only to new processes", () => {
    // A member sees its own leave and the 22 of other batches. Timing decides whether it sees the other one of its batch.
    expect(leave!.leavesPerNode).toBeGreaterThanOrEqual(23);
    expect(leave!.leavesPerNode).toBeLessThanOrEqual(24);
    // The 23 members that a new process learns of, and the 22 or 23 that it sees return.
    expect(leave!.joinsPerNode).toBeGreaterThanOrEqual(23 + 22);
    expect(leave!.joinsPerNode).toBeLessThanOrEqual(23 + 23);
    expect(kill).toMatchObject({ leavesPerNode: 0 });
    expect(kill!.joinsPerNode).toBe(23);
  });

  it("has members declared dead if their processes are down for longer than a suspicion", () => {
    const away = reportOf({ ...small, nodes: 16, stop: "kill", downMs: 30_000, repeat: 1 }).tables[0]!.rows[0]!;
    expect(away.trueDeaths).toBe(224);
    expect(away).toMatchObject({ falseDeaths: 0, disagreed: 0 });
  });

  it.each([
    ["killed", "kill", 11],
    ["stopped as planned", "term", 0],
  ])("counts the deaths of Hearsay nodes that are %s, seen by the others", (_name, stop, deathsPerNode) => {
    const [row] = reportOf({ nodes: 12, batches: "1", machines: "hearsay", stop, repeat: 1 }).tables[0]!.rows;
    expect(row).toMatchObject({ trueDeaths: 12 * deathsPerNode, falseDeaths: 0, disagreed: 0 });
  });

  it("splits the pool when all seeds leave at the same time, but not when they are killed", () => {
    const wide = { ...small, batches: "20", seeds: 2, repeat: 1 };
    const [left, killed] = reportOf(wide).tables[0]!.rows;
    expect(left).toMatchObject({ unsettled: 1, disagreed: 0 });
    expect(killed).toMatchObject({ unsettled: 0, disagreed: 0 });
  });

  it("gives the same bytes for the same seed", () => {
    const one = { ...small, nodes: 16, repeat: 1 };
    expect(JSON.stringify(reportOf(one))).toBe(JSON.stringify(reportOf(one)));
  });
});
