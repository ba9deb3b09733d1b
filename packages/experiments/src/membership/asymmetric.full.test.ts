import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report } from "@hearsay/sim/report/report";
import { describe, expect, it } from "vitest";
import { asymmetric } from "./asymmetric.ts";

function reportOf(changes: Settings): Report {
  const report = new Report("asymmetric", 5, {});
  runWhole(asymmetric, report, settingsOf(asymmetric, changes));
  return report;
}

const small = { nodes: 40, faultyShare: 0.05, faultForMs: 60_000 };

describe("asymmetric", () => {
  const report = reportOf(small);
  const rows = new Map(report.tables[0]!.rows.map((row) => [row.fault as string, row]));

  it("removes the crashed members for good, and no others", () => {
    expect(rows.get("crash")).toMatchObject({
      faulty: 2,
      faultyRemoved: 2,
      faultyGone: 2,
      flapsMost: 0,
      healthyAccused: 0,
      agreedS: 0,
      disagreed: 0,
    });
    // 40, 39, 38: the two deaths are declared apart.
    expect(rows.get("crash")!.sizes).toBe(3);
  });

  it("removes members that receive or send nothing, and takes them back", () => {
    for (const fault of ["ingress lost", "egress lost"]) {
      expect(rows.get(fault), fault).toMatchObject({ faultyRemoved: 2, faultyGone: 2, disagreed: 0 });
    }
  });

  it("shows members with flip-flop links leaving and returning, but crashed members only leaving", () => {
    expect(rows.get("ingress flip-flops")).toMatchObject({ faultyRemoved: 2, disagreed: 0 });
    expect(rows.get("ingress flip-flops")!.flapsMean).toBe(1);
    expect(rows.get("ingress flip-flops")!.faultyGone).toBe(2);
    const whole = reportOf({ ...small, fault: "flip-flop", faultForMs: 80_000 });
    // Two cuts of 20 s are over, and all members have returned in the last half without a cut.
    expect(whole.tables[0]!.rows[0]!.faultyGone).toBe(0);
  });

  it("plots the sizes seen per second, which lie between all members and all without the faulty", () => {
    const plot = report.plots.find(({ name }) => name === "sizes-crash")!;
    expect(plot.series.map(({ name }) => name)).toEqual(["largest", "median", "smallest"]);
    for (const { points } of plot.series) {
      expect(points).toHaveLength(60);
      expect(points[0]![1]).toBe(38 + 2);
      expect(points.at(-1)![1]).toBe(38);
    }
  });

  it("gives the same bytes for the same seed", () => {
    const one = { ...small, fault: "loss", repeat: 2 };
    expect(JSON.stringify(reportOf(one))).toBe(JSON.stringify(reportOf(one)));
  });

  it.each(["memberlist", "hearsay"])("%s: removes nobody because TCP connections are reset", (machines) => {
    const [row] = reportOf({ ...small, machines, fault: "tcp-resets" }).tables[0]!.rows;
    expect(row).toMatchObject({ faulty: 2, faultyRemoved: 0, healthyAccused: 0, sizes: 1, disagreed: 0 });
  });

  it("removes crashed processes of Hearsay nodes", () => {
    const [row] = reportOf({ ...small, machines: "hearsay", fault: "process-crash" }).tables[0]!.rows;
    expect(row).toMatchObject({ faulty: 2, faultyGone: 2, healthyAccused: 0, disagreed: 0 });
  });
});
