import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report, type Row, type Table } from "@hearsay/sim/report/report";
import { describe, expect, it } from "vitest";
import { strategyNames } from "./cluster.ts";
import { strategies } from "./strategies.ts";
import { behaviour, type TroubleFacts } from "./strategies-trouble.ts";

const small: Settings = {
  nodes: "10,40",
  crashes: 4,
  lossNodes: 20,
  losses: "0.2",
  lossMs: 30_000,
  troubleNodes: 12,
  faultMs: 40_000,
};

function run(changes: Settings, seed = 1): Report {
  const settings = settingsOf(strategies, { ...small, ...changes });
  const report = new Report("strategies", seed, settings as Report["settings"]);
  runWhole(strategies, report, settings);
  return report;
}

function table(report: Report, name: string): Table {
  return report.tables.find((each) => each.name === name)!;
}

function row(report: Report, name: string, wanted: Row): Row {
  return table(report, name).rows.find((each) => Object.entries(wanted).every(([key, value]) => each[key] === value))!;
}

const whole = run({});

describe("the experiment", () => {
  it("gives the same bytes for the same seed", () => {
    expect(JSON.stringify(run({}))).toBe(JSON.stringify(whole));
    expect(JSON.stringify(run({ strategy: "swim" }, 2).tables)).not.toBe(
      JSON.stringify(run({ strategy: "swim" }).tables),
    );
  });

  it("fills all columns of its tables, and no others", () => {
    for (const { columns, rows } of whole.tables) {
      expect(rows.length).toBeGreaterThan(0);
      for (const each of rows) expect(Object.keys(each).sort()).toEqual(columns.map(({ key }) => key).sort());
    }
  });

  it("loads the master as much as all-to-all loads every member, and SWIM's members equally at any size", () => {
    for (const nodes of [10, 40]) {
      expect(Number(row(whole, "cost", { strategy: "central", nodes }).busiestMessages)).toBeCloseTo(
        2 * (nodes - 1),
        0,
      );
      expect(Number(row(whole, "cost", { strategy: "all-to-all", nodes }).messages)).toBeCloseTo(nodes - 1, 5);
      expect(Number(row(whole, "cost", { strategy: "swim", nodes }).busiestMessages)).toBeLessThan(7);
    }
    const gossip = [10, 40].map((nodes) => Number(row(whole, "cost", { strategy: "gossip", nodes }).bytes));
    expect(gossip[1]! / gossip[0]!).toBeGreaterThan(2);
  });

  it("concludes that all-to-all sends N/2 times the messages of a master, and that only the master is indispensable", () => {
    const text = whole.conclusions.join(" ");
    const [central, allToAll] = [...text.matchAll(/40 nodes send ([\d.]+) messages/g)].map(([, rate]) => Number(rate));
    expect(allToAll).toBe(40 * 39);
    expect(allToAll! / central!).toBeCloseTo(40 / 2, 0);
    expect(text).toContain("0 of 3 with central, 3 of 3 with all-to-all, 3 of 3 with gossip, 3 of 3 with swim");
  });

  it("detects every crash at all members, first at some, near the theoretical time", () => {
    for (const each of table(whole, "detection").rows) {
      expect(each.incomplete).toBe(0);
      expect(Number(each.firstMs)).toBeLessThanOrEqual(Number(each.everyoneMs));
    }
    for (const nodes of [10, 40]) {
      for (const strategy of ["central", "all-to-all"]) {
        const { firstMs, everyoneWorstMs } = row(whole, "detection", { strategy, nodes });
        expect(Number(firstMs)).toBeGreaterThan(5500);
        expect(Number(everyoneWorstMs)).toBeLessThan(6510);
      }
      // The median is T ln 2 + T + suspicion, and rarely a period or two more.
      const swim = 1000 * (Math.LN2 + 1 + 4 * Math.log10(nodes));
      expect(Number(row(whole, "detection", { strategy: "swim", nodes }).everyoneMs)).toBeGreaterThan(swim - 1500);
      expect(Number(row(whole, "detection", { strategy: "swim", nodes }).everyoneMs)).toBeLessThan(swim + 3000);
    }
  });

  it("counts false alarms: many with a short timeout, few with a long one", () => {
    const hasty = row(run({ strategy: "all-to-all", missed: 1 }), "false-alarms", { strategy: "all-to-all" });
    const longTimeout = row(run({ strategy: "all-to-all", missed: 20 }), "false-alarms", { strategy: "all-to-all" });
    // 380 pairs, 30 s, one heartbeat in five lost: each loss after an arrival is a verdict.
    expect(Number(hasty.verdicts)).toBeGreaterThan(380 * 30 * 0.16 * 0.8);
    expect(Number(hasty.verdicts)).toBeLessThan(380 * 30 * 0.16 * 1.2);
    expect(hasty.accused).toBe(20);
    expect(longTimeout.verdicts).toBe(0);
    expect(longTimeout.longestMs).toBe(0);
  });

  it("confirms the textbooks on faults", () => {
    const words = (fault: string, strategy: string) => String(row(whole, "trouble", { fault, strategy }).behaviour);
    expect(words("node 0 dies", "central")).toContain("all 8 members left are unseen from then on");
    for (const strategy of ["all-to-all", "gossip", "swim"]) {
      expect(words("node 0 dies", strategy)).toContain("3 crashes after that are known to everyone");
    }
    for (const fault of ["link dies", "one-way link"]) {
      expect(words(fault, "central")).toContain("node 11, which is alive, is considered dead by all 11 others");
      expect(words(fault, "all-to-all")).toContain("node 0 alone considers node 11 dead");
      expect(words(fault, "gossip")).toBe("no living node is considered dead");
      expect(words(fault, "swim")).toBe("no living node is considered dead");
    }
    for (const strategy of strategyNames) {
      expect(words("mute", strategy)).toContain("node 11, which is alive, is considered dead by all 11 others");
    }
  });

  it("gives the same results for a single strategy as for all", () => {
    const alone = run({ strategy: "swim" });
    for (const { name, rows } of alone.tables) {
      expect(rows).toEqual(table(whole, name).rows.filter(({ strategy }) => strategy === "swim"));
    }
  });

  it("has a progress that never decreases", () => {
    const settings = settingsOf(strategies, small);
    let last = 0;
    for (const { share } of strategies.run(new Report("strategies", 1, {}), settings)) {
      expect(share).toBeGreaterThanOrEqual(last);
      last = share;
    }
    expect(last).toBeGreaterThan(0.9);
    expect(last).toBeLessThanOrEqual(1);
  });
});

describe("descriptions of faults", () => {
  const base: TroubleFacts = {
    fault: "mute",
    nodes: 10,
    peer: 9,
    faultMs: 60_000,
    crashes: [],
    living: 10,
    wrong: [],
    views: 1,
    changes: 0,
    healedMs: 0,
  };
  const pairs = (observer: number, members: readonly number[]) => members.map((member) => ({ observer, member }));

  it("say which members are considered dead, by how many others, and for how long", () => {
    expect(behaviour(base)).toBe("no living node is considered dead");
    expect(behaviour({ ...base, wrong: [...pairs(1, [9]), ...pairs(2, [9])], healedMs: 1500 })).toBe(
      "node 9, which is alive, is considered dead by 2 of 9 others; 8 members see nothing wrong; recovered 1.5 s after healing",
    );
    expect(behaviour({ ...base, wrong: pairs(9, [0, 1, 2, 3]), healedMs: undefined })).toBe(
      "node 9 alone considers 4 of 9 others dead; 9 members see nothing wrong; not recovered 60.0 s after healing",
    );
  });

  it("say which crashes went undetected", () => {
    const crash = (member: number, known: number, everyoneMs?: number) => ({ member, known, everyoneMs });
    const dies = { ...base, fault: "node 0 dies", living: 7 } as const;
    expect(behaviour({ ...dies, crashes: [crash(0, 7, 6000), crash(9, 0), crash(8, 0)] })).toBe(
      "its death is known to all 7 survivors after 6.0 s; none of 2 crashes after that is noticed by anyone in 60.0 s: " +
        "all 7 members left are unseen from then on",
    );
    expect(behaviour({ ...dies, crashes: [crash(0, 3), crash(9, 7, 5000), crash(8, 0)] })).toBe(
      "its death is known to 3 of 7 survivors; of 2 crashes after that 1 are noticed by no node, 1 by everyone",
    );
    // The time is too short for a conclusion.
    expect(behaviour({ ...dies, faultMs: 1000, crashes: [crash(0, 0), crash(9, 0)] })).toBe(
      "its death is known to none of 7 survivors; none of 1 crashes after that is noticed by anyone in 1.0 s",
    );
    expect(behaviour({ ...dies, crashes: [crash(0, 0), crash(9, 7, 5000), crash(8, 7, 7000)] })).toBe(
      "its death is known to none of 7 survivors; 2 crashes after that are known to everyone within 7.0 s",
    );
  });
});
