import { Rng } from "@hearsay/core";
import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report, type Row } from "@hearsay/sim/report/report";
import { describe, expect, it } from "vitest";
import { fullState, memberlistIntervalMs } from "./full-state.ts";
import { state } from "./state.ts";

function reportOf(changes: Settings): Report {
  const report = new Report("state", 3, {});
  runWhole(state, report, settingsOf(state, changes));
  return report;
}

function rowsOf(report: Report, name: string): readonly Row[] {
  return report.tables.find((table) => table.name === name)!.rows;
}

const quick = { restMs: 20_000, repeat: 4 };

describe("state", () => {
  const report = reportOf({ ...quick, nodes: "10,100" });
  const [few, many] = rowsOf(report, "rest");

  it("sends the same traffic at rest in pools of any size", () => {
    expect(few!.bytes).toBeGreaterThan(15);
    expect(many!.bytes).toBeLessThan(40);
    expect(Math.abs((many!.bytes as number) / (few!.bytes as number) - 1)).toBeLessThan(0.1);
    expect(many!.packets).toBeCloseTo(1, 1);
  });

  it("sends at most a twentieth of the traffic of full exchanges at rest, even if these are rare", () => {
    expect(many!.fullEveryS).toBe(90);
    expect(many!.times).toBeGreaterThan(20);
    expect(many!.sameTimes).toBeGreaterThan(1000);
  });

  it("reports the actual size of the complete state", () => {
    // 100 maps of 5 keys with 32 bytes each; keys, versions and owners add some.
    const bytes = (many!.stateKib as number) * 1024;
    expect(many!.keys).toBe(501);
    expect(bytes).toBeGreaterThan(500 * (32 + 5));
    expect(bytes).toBeLessThan(500 * (32 + 16) + 100 * 40 + 200);
  });

  it("brings a change to all nodes in about as many hops as the logarithm of their number", () => {
    const [waitMs, latencyMs] = [200 / 20, 10];
    expect(report.conclusions[0]).toContain(`a packet takes ${latencyMs} ms`);
    for (const { nodes, incomplete, everyoneMs, log, worstMs } of rowsOf(report, "changes")) {
      expect(incomplete, `${nodes}`).toBe(0);
      expect(everyoneMs, `${nodes}`).toBeLessThan(waitMs + latencyMs * ((log as number) + 1));
      expect(worstMs, `${nodes}`).toBeLessThan(waitMs + 2 * latencyMs * (log as number));
    }
    const [ten, , hundred] = rowsOf(report, "changes").map(({ everyoneMs }) => everyoneMs as number);
    expect(hundred! - ten!).toBeGreaterThan(latencyMs);
    expect(hundred! / ten!).toBeLessThan(5);
  });

  it("counts the transmissions of a change, and little else", () => {
    for (const { packets, bytes } of rowsOf(report, "changes")) {
      // Every node sends a rare write to three neighbours at most, and confirms as many copies.
      expect(packets as number).toBeGreaterThan(2);
      expect(packets as number).toBeLessThan(7);
      expect((bytes as number) / (packets as number)).toBeGreaterThan(20);
      expect((bytes as number) / (packets as number)).toBeLessThan(150);
    }
  });

  it("compares the modes: push-pull is fastest, and each is near its epidemic", () => {
    const rows = rowsOf(report, "modes");
    expect(rows.map(({ mode, gossip }) => `${mode} ${gossip}`)).toEqual([
      "push off",
      "pull off",
      "push-pull off",
      "push-pull on",
    ]);
    const [push, pull, both, withGossip] = rows.map(({ rounds }) => rounds as number);
    expect(both).toBeLessThan(push!);
    expect(both).toBeLessThan(pull!);
    expect(withGossip).toBeLessThan(both! / 2);
    for (const { rounds, theory, incomplete } of rows.slice(0, 3)) {
      expect(incomplete).toBe(0);
      expect(rounds).toBeGreaterThan(0.4 * (theory as number));
      expect(rounds).toBeLessThan(1.5 * (theory as number));
    }
  });
});

describe("its settings", () => {
  it("reaches all nodes despite packet loss, in each mode", () => {
    // Each report compares the three modes in its largest pool.
    for (const nodes of [2, 20]) {
      const report = reportOf({ ...quick, nodes, gossipNodes: 0, loss: 0.2 });
      expect(rowsOf(report, "modes")).toMatchObject(
        ["push", "pull", "push-pull"].map((mode) => ({ mode, incomplete: 0 })),
      );
    }
  });

  it("measures smaller pools in addition to a single size", () => {
    const report = reportOf({ ...quick, nodes: 31, repeat: 1 });
    expect(rowsOf(report, "rest").map(({ nodes }) => nodes)).toEqual([10, 30, 31]);
  });

  it("gives the same results for the same seed", () => {
    const one = { ...quick, nodes: "5,20", repeat: 2, loss: 0.1 };
    expect(JSON.stringify(reportOf(one))).toBe(JSON.stringify(reportOf(one)));
  });

  it("refuses an unknown mode", () => {
    expect(() => reportOf({ mode: "shout" })).toThrow(RangeError);
  });
});

describe("exchanging everything", () => {
  it("becomes rarer with the size of the pool, as memberlist's push/pull does", () => {
    expect([2, 32, 33, 64, 65, 1000].map(memberlistIntervalMs)).toEqual([
      30_000, 30_000, 60_000, 60_000, 90_000, 180_000,
    ]);
  });

  it("sends the state twice per interval at all times", () => {
    const full = fullState(2, 5000, 10_000, new Rng(1));
    expect(full).toMatchObject({ bytesPerNodeSecond: 1000, everyoneMs: 10_000, bytesPerNode: 10_000 });
    const larger = fullState(1000, 5000, 10_000, new Rng(1));
    expect(larger.everyoneMs).toBeGreaterThanOrEqual(80_000);
    expect(larger.bytesPerNode).toBe(larger.everyoneMs);
  });
});
