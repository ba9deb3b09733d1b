import { Aggregates } from "@hearsay/fleet/aggregates/protocol/aggregates";
import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report } from "@hearsay/sim/report/report";
import { cellText } from "@hearsay/sim/report/report-text";
import { describe, expect, it, vi } from "vitest";
import { aggregate } from "./aggregate.ts";
import { AggregatePool } from "./aggregate-pool.ts";
import { sampleOf } from "./aggregate-sample.ts";

function reportOf(changes: Settings): Report {
  const report = new Report("aggregate", 2, {});
  runWhole(aggregate, report, settingsOf(aggregate, changes));
  return report;
}

const small = { nodes: 60, epochs: 3, buckets: 32, extrema: 16, churn: 0.05 };

describe("aggregate", () => {
  const report = reportOf(small);
  const [goals, rounds, epochs] = report.tables.map(({ rows }) => rows) as [...(typeof report.tables)[0]["rows"][]];

  it("reports when the worst member is within 1 % and within a millionth", () => {
    expect(goals!.map(({ condition }) => condition)).toEqual(["quiet", "10 % loss", "10 % loss, 5 % churn"]);
    const [quiet, loss] = goals!;
    expect(quiet!.mean1).toBeLessThanOrEqual(quiet!.mean6 as number);
    for (const key of ["mean1", "count1", "sum1"]) expect(quiet![key]).toBeLessThan(25);
    for (const key of ["mean6", "count6", "sum6"]) expect(quiet![key]).toBeLessThan(50);
    // Lost packets do not change the push-sum mass.
    for (const { mass } of [quiet!, loss!]) expect(mass).toBeLessThan(1e-4);
  });

  it("shows errors that fall round by round", () => {
    const quiet = rounds!.filter(({ condition }) => condition === "quiet");
    expect(quiet.map(({ round }) => round)).toEqual([5, 10, 15, 20, 25, 30, 35, 40, 45, 50]);
    for (let i = 1; i < 8; i++) expect(quiet[i]!.meanTypical).toBeLessThan((quiet[i - 1]!.meanTypical as number) / 3);
    for (const row of quiet) expect(row.mean).toBeLessThanOrEqual(Math.max(1e-12, row.statedMean as number));
  });

  it("keeps errors bounded over several epochs, against the epoch's inputs and against current values", () => {
    expect(epochs).toHaveLength(3);
    for (const row of epochs!) {
      expect(row).toMatchObject({ replaced: 3 });
      expect(row.mean).toBeLessThan(0.2);
      expect(row.count).toBeLessThan(0.1);
    }
    for (const row of epochs!.slice(1)) {
      expect(row.served).toBeLessThan(0.4);
      expect(row.ageS).toBeGreaterThan(15);
      expect(row.ageS).toBeLessThan(100);
    }
    const long = report.plots.find(({ name }) => name === "long")!;
    expect(long.y.scale).toBe("log");
    expect(long.series[0]!.points).toHaveLength(150);
  });

  it("gives the same bytes for the same seed", () => {
    const one = { ...small, nodes: 12, epochs: 2, epochRounds: 12 };
    expect(JSON.stringify(reportOf(one))).toBe(JSON.stringify(reportOf(one)));
  });

  it("formats numbers over many orders of magnitude with an exponent", () => {
    expect(cellText(7.24e-12, { style: "exponent", digits: 1 })).toBe("7.2e-12");
    expect(cellText(25, { style: "exponent" })).toBe("3e1");
    expect(cellText(0, { style: "exponent" })).toBe("0");
  });
});

describe("a pool of aggregates", () => {
  it("has the inputs of an epoch, including those of members that ended during it, and the current values", () => {
    const settings = { maxBuckets: 0, extrema: 8 };
    const options = { seed: 4, nodes: 20, loss: 0, detectMs: 1_000, driftPerMinute: 0.6, settings };
    const pool = new AggregatePool(options);
    pool.world.run(20_000);
    const before = pool.inputs(1);
    expect(before.count).toBe(20);
    for (let i = 0; i < 5; i++) pool.replaceOne();
    pool.world.run(5_000);
    expect(pool.inputs(1)).toEqual(before);
    expect(pool.values().count).toBe(20);
    expect(pool.presents()).toHaveLength(15);
    const sample = sampleOf(pool, 1_000)!;
    expect(sample).toMatchObject({ epoch: 1, members: 15 });
    expect(sample.mass).not.toBe(0);
    // In the next epoch the new members take part, and the grown values are included.
    pool.world.run(40_000);
    expect(pool.inputs(2).count).toBe(20);
    expect(sampleOf(pool, 1_000)!.mean.worst).toBeLessThan(0.1);
  });

  it("tells the living members of each end, detectMs after it", () => {
    const settings = { maxBuckets: 0, extrema: 8 };
    const pool = new AggregatePool({ seed: 4, nodes: 10, loss: 0, detectMs: 3_000, driftPerMinute: 0, settings });
    const known = vi.spyOn(Aggregates.prototype, "handleGone");
    for (let i = 0; i < 3; i++) {
      pool.world.run(10_000);
      known.mockClear();
      pool.replaceOne();
      pool.world.run(2_999);
      expect(known).not.toHaveBeenCalled();
      pool.world.run(1);
      expect(known).toHaveBeenCalledTimes(10);
    }
    known.mockRestore();
  });
});
