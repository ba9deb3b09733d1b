/** `hearsay plan`: flags and output. */

import { readFileSync } from "node:fs";
import { parseCommand } from "@hearsay/agent/cli/parse";
import { lanConfig } from "@hearsay/core";
import * as sim from "@hearsay/sim";
import { describe, expect, test, vi } from "vitest";
import { main } from "../../../agent/test/composed.ts";
import { inputsOf } from "./plan-flags.ts";
import { PLAN_SETTINGS } from "./plan-settings.ts";
import { PLAN_SPEC } from "./plan-spec.ts";
import { value } from "./plan-text.ts";

function cli(...argv: string[]): Promise<{ code: number; out: string; err: string }> {
  return watched(argv);
}

/** @param onProgress called with each progress line, as on a terminal */
async function watched(argv: readonly string[], onProgress?: (text: string) => void) {
  const run = { code: -1, out: "", err: "" };
  run.code = await main(["plan", ...argv], {
    out: (text) => {
      run.out += text;
    },
    err: (text) => {
      run.err += text;
      onProgress?.(text);
    },
    env: {},
    ...(onProgress ? { columns: 120 } : {}),
  });
  return run;
}

test.each([
  ["-latency=500ms", "-latency"],
  ["-latency=2s -loss=1%", "-latency"],
  ["-latency=40ms -loss=30%", "-loss"],
])("with %s, the plan blames %s for healthy members that are declared dead", async (flags, blamed) => {
  const { out } = await cli("-nodes=100", ...flags.split(" "));
  expect(out).toContain(`No. The pool exceeds a limit: healthy members declared dead, whole pool (${blamed})`);
  expect(out).not.toContain("no healthy member is suspected");
});

test("without churn, the plan blames full queues on the cause of the false suspicions", async () => {
  const { out } = await cli("-nodes=5000", "-latency=2s");
  expect(out).toMatch(/^ {2}updates, whole pool .* -latency /m);
});

test("with zones, times that leave out their distance say so, and no figure has an exponent", async () => {
  const { out } = await cli("-nodes=100", "-latency=20ms", "-zones=2", "-zone-latency=150ms");
  expect(out).toContain("Verdict:  Within the zone, members know of a crashed process");
  expect(out).toContain("After the crash of a process, within the zone\n");
  expect(out).toContain("After the loss of a machine, within the zone\n");
  expect(out).not.toMatch(/\de-\d/);
});

test("a plan as text", async () => {
  const { code, out, err } = await cli("--nodes", "5000", "-loss=2%", "--meta", "200", "-churn", "5/min");
  expect([code, err]).toEqual([0, ""]);
  const lines = out.split("\n");
  expect(lines[0]).toBe(
    "5,000 members, lan profile, 0.5 ms one way, 2 % loss, names of 12 bytes, 200 bytes of meta, 5 changes a minute",
  );
  expect(out).toMatch(/^ {2}probes +\d+ B\/s {2}\(ping \+ ack/m);
  expect(out).toMatch(/^ {2}push\/pull +11\.6 kB\/s {2}2 x list/m);
  expect(out).toMatch(/^ {2}all members, median +\d+ ms {2}n u = ln 2 {2}\[\d+\]$/m);
  expect(out).toMatch(/^First to break as the pool grows: .*\(-nodes\)/m);
  // The values of a group must be right-aligned.
  const ends = lines.filter((line) => / {2}\[4\]$/.test(line)).map((line) => line.search(/ {2}(2 x|interval|n[ /])/));
  expect(new Set(ends).size).toBe(1);
  for (const line of lines) expect(line.length).toBeLessThanOrEqual(120);
});

test.each([
  ["-nodes=2000", "Yes"],
  ["-nodes=2001", "Probably"],
  ["-nodes=10000", "Probably"],
  ["-nodes=10000 -name-bytes=32 -meta=30", "Probably"],
  ["-nodes=10001", "Unknown"],
  ["-nodes=100 -budget=100", "No"],
])("the plan of %s begins with the answer %s", async (flags, answer) => {
  const [summary] = (await cli(...flags.split(" "))).out.split("\n\n");
  expect(summary!.match(/^[\w-]+(?=:)/gm)).toEqual(["Fits", "Cost", "Memory", "News", "Verdict", "Roll-out", "Tested"]);
  expect(summary).toContain(`Fits:     ${answer}.`);
});

/** If a difference is intended, `npm test -- commands/plan -u` writes the new ones. */
test("plans have the recorded figures", async () => {
  const flags = [
    ["-nodes=30"],
    ["-nodes=5000", "-loss=2%", "-meta=200", "-churn=5/min"],
    ["-nodes=400", "-profile=wan", "-latency=80ms", "-loss=10%", "-indirect-checks=1", "-stream-pings=false"],
    ["-nodes=2", "-profile=local", "-churn=1/day", "-loss=0.1%"],
    [
      "-nodes=20000",
      "-churn=20/s",
      "-budget=20kB/s",
      "-broadcast-bytes=600",
      "-gossip-nodes=1",
      "-max-packet-bytes=600",
    ],
    ["-nodes=900", "-push-pull-interval=0ms", "-suspicion-mult=2", "-loss=25%", "-nacks=false", "-buddy=false"],
    ["-nodes=600", "-zones=3", "-zone-latency=60ms", "-churn=2/min", "-max-packet-bytes=3000"],
    ["-nodes=1200", "-zones=12", "-regions=3"],
    ["-nodes=100", "-host-grace=500ms"],
  ];
  const texts = await Promise.all(
    flags.map(async (argv) => `$ hearsay plan ${argv.join(" ")}\n${(await cli(...argv)).out}`),
  );
  await expect(texts.join("\n")).toMatchFileSnapshot("plan.txt");
});

test("the same as JSON, with formulas and sources", async () => {
  const { code, out } = await cli("-nodes=100", "-json", "-gossip-nodes=4", "-gossip-interval", "100ms");
  expect(code).toBe(0);
  const plan = JSON.parse(out);
  expect(plan.inputs).toMatchObject({ nodes: 100, loss: 0, config: { gossipNodes: 4, gossipIntervalMs: 100 } });
  expect(plan.figures.traffic.packetsPerSecond).toMatchObject({ value: 2, unit: "packets/s" });
  expect(plan.figures.detection.firstSuspicionMs.source).toContain("SWIM");
  expect(plan.limits[0].share).toBeGreaterThan(plan.limits[1].share);
  expect(plan.verification).toBeUndefined();
});

test("-buddy and -nacks are settings of the pool, in the plan and in what -verify measures", async () => {
  const plan = async (...more: string[]) => {
    const { code, out } = await cli("-nodes=30", "-loss=30%", "-stream-pings=false", "-json", ...more);
    expect(code).toBe(0);
    return JSON.parse(out);
  };
  const [usual, without] = [await plan(), await plan("--buddy=false", "--nacks=false")];
  expect(usual.inputs.config).toMatchObject({ buddy: true, nacks: true });
  expect(without.inputs.config).toMatchObject({ buddy: false, nacks: false });
  const { mistakes } = without.figures;
  expect(mistakes.suspicionsPerMemberDay.value).toBeGreaterThan(usual.figures.mistakes.suspicionsPerMemberDay.value);
  expect(mistakes.deathsPerMemberDay.formula).toContain("no buddy system");
  expect(mistakes.suspicionsPerMemberDay.formula).toContain("no nacks");
  // With many relays, nacks are a tenth of the packets. With three, a single false suspicion outweighs them.
  const measured = async (...more: string[]) =>
    (
      await plan("-verify", "-indirect-checks=20", "-broadcasts=1", "-crashes=1", ...more)
    ).verification.tables[0].rows.find((row: { quantity: string }) => row.quantity === "packets").measured;
  expect(await measured("--nacks=false")).toBeLessThan(await measured());
});

test("accepts the extreme values that a node accepts", async () => {
  const { code, out } = await cli("-nodes=1000000", "-latency=10s", "-retransmit-mult=100", "-json");
  expect(code).toBe(0);
  expect(JSON.parse(out).figures.convergence.halfMs.value).toBeGreaterThan(20_000);
});

test.each([
  ["-loss=2%", { loss: 0.02 }],
  ["-loss=.02", { loss: 0.02 }],
  ["-churn=2/s", { churnPerSecond: 2 }],
  ["-churn=3/sec", { churnPerSecond: 3 }],
  ["-churn=30/min", { churnPerSecond: 0.5 }],
  ["-churn=7200/h", { churnPerSecond: 2 }],
  ["-churn=86400/day", { churnPerSecond: 1 }],
  ["-churn=0", { churnPerSecond: 0 }],
  ["-budget=500", { budgetBytesPerSecond: 500 }],
  ["-budget=2kB/s", { budgetBytesPerSecond: 2000 }],
  ["-budget=1.5MB", { budgetBytesPerSecond: 1_500_000 }],
  ["-budget=1GB/s", { budgetBytesPerSecond: 1e9 }],
  ["-latency=1.5ms", { latencyMs: 1.5 }],
  ["-meta=200", { metaBytes: 200 }],
  ["-name-bytes=20", { nameBytes: 20 }],
  ["-broadcast-bytes=100", { broadcastBytes: 100 }],
  ["-zones=3", { zones: 3, zoneLatencyMs: 40 }],
  ["-zone-latency=5ms", { zoneLatencyMs: 5 }],
  ["-zones=6 -regions=2", { zones: 6, regions: 2 }],
])("%s", (flag, inputs) => {
  expect(inputsOf(parseCommand(PLAN_SPEC, ["-nodes=90", ...flag.split(" ")]).flags, sim)).toMatchObject(inputs);
});

test("on a terminal, -verify shows its progress in one line and removes it", async () => {
  let now = 0;
  // Each step takes 150 ms, and the line is drawn every 200 ms.
  const clock = vi.spyOn(Date, "now").mockImplementation(() => (now += 150));
  const drawn: string[] = [];
  try {
    const out = { out: () => {}, err: (text: string) => void drawn.push(text), env: {}, columns: 40 };
    expect(await main(["plan", "-nodes=2", "-verify", "-broadcasts=1", "-crashes=1"], out)).toBe(0);
  } finally {
    clock.mockRestore();
  }
  expect(drawn.pop()).toBe(`\r${" ".repeat(39)}\r`);
  expect(drawn.length).toBeGreaterThan(3);
  for (const line of drawn) expect(line).toMatch(/^\r(?=.{39}$) *\d+ % {2}(about \d+ s left {2})?\w/);
  expect(drawn[0]).not.toContain("left");
  expect(drawn.at(-1)).toContain("left");
});

test("-verify: predictions and measurements, identical in two runs", async () => {
  const argv = ["-nodes=40", "-verify", "-broadcasts=3", "-crashes=1", "-seed=5"];
  const first = await cli(...argv);
  expect([first.code, first.err]).toEqual([0, ""]);
  expect(first.out).toContain("Prediction and measurement, 40 members, seed 5\n");
  expect(first.out).toMatch(/all together +\d+ B\/s +\d+ B\/s +[-+]?\d+\.\d %/);
  expect(first.out).toMatch(/lost machine: all know it, mean/);
  expect((await cli(...argv)).out).toBe(first.out);
  const { verification } = JSON.parse((await cli(...argv, "-json")).out);
  expect(verification).toMatchObject({ seed: 5, complete: true, settings: { broadcasts: 3, crashes: 1 } });
});

test("Ctrl-C keeps the measurements so far; the exit code shows that they are incomplete", async () => {
  const ignore = () => {};
  process.on("SIGINT", ignore);
  try {
    // The idle pool has been measured, and the next step has begun.
    const { code, out, err } = await watched(["-nodes=100", "-verify", "-broadcasts=1000"], (text) => {
      if (text.includes("broadcast")) process.emit("SIGINT");
    });
    expect(code).toBe(130);
    expect(err).toContain("interrupted");
    expect(out).toContain("(interrupted)");
    expect(out).toContain("at rest, by packets");
    expect(out).not.toContain("lost machine: all know it, mean");
  } finally {
    process.off("SIGINT", ignore);
  }
});

describe("refused in one line", () => {
  test.each([
    [[], "-nodes is required: the number of members in the pool"],
    [["-nodes=many"], '-nodes must be a non-negative integer, received "many"'],
    [["-nodes=1"], "-nodes must be between 2 and 1000000, received 1"],
    [["-nodes=9", "-loss=two"], '-loss must be a percentage or fraction such as 2% or 0.02, received "two"'],
    [["-nodes=9", "-loss=80%"], "-loss must be between 0 and 0.5, received 0.8"],
    [["-nodes=9", "-latency=11s"], "-latency must be between 0.001 ms and 10000 ms, received 11000 ms"],
    [["-nodes=9", "-retransmit-mult=101"], "-retransmit-mult must be between 1 and 100, received 101"],
    [["-nodes=9", "-churn=5"], '-churn must be a rate such as 5/min, 2/s, 100/h or 50/day, received "5"'],
    [["-nodes=9", "-latency=soon"], '-latency must be a duration such as 200ms, 1.5s or 5m, received "soon"'],
    [["-nodes=9", "-budget=lots"], '-budget must be a rate such as 125kB/s or 1MB/s, received "lots"'],
    [["-nodes=9", "-profile=mars"], '-profile must be lan, wan or local, received "mars"'],
    [["-nodes=9", "-probe-timeout=2s"], "-probe-timeout must be between 1 ms and the probe interval, received 2000 ms"],
    [["-nodes=9", "-gossip-node=3"], "unknown flag -gossip-node; did you mean -gossip-nodes?"],
    [["-nodes=10001", "-verify"], "-verify supports at most 10000 members, received 10001"],
    [["-nodes=9", "-seed=4"], "-seed requires -verify"],
    [["-nodes=9", "-verify", "-crashes=9"], "-crashes must be at most 4 with 9 members, received 9"],
    [["-nodes=9", "-verify", "-broadcasts=0"], '-broadcasts must be an integer of at least 1, received "0"'],
  ])("%j", async (argv, message) => {
    const { code, out, err } = await cli(...argv);
    expect([code, out, err]).toEqual([1, "", `${message} (see "hearsay plan -h")\n`]);
  });
});

test("flags are unique, and settings are the protocol's", () => {
  const names = PLAN_SPEC.flags.map((flag) => flag.name);
  expect(new Set(names).size).toBe(names.length);
  for (const [key, { kind }] of Object.entries(PLAN_SETTINGS)) {
    const setting = lanConfig[key as keyof typeof lanConfig];
    expect(typeof setting, key).toBe(kind === "switch" ? "boolean" : "number");
  }
});

test.each([
  [101, "bytes/s", "101 B/s"],
  [51_130_000, "bytes/s", "51.1 MB/s"],
  [18, "ms", "18 ms"],
  [17_930.7, "ms", "17.9 s"],
  [270_000, "ms", "4.5 min"],
  [0.02, "share", "2 %"],
  [1.8527e-5, "share", "1 in 54,000"],
  [323, "per day", "323/day"],
  [0.0646, "per day", "1 in 15.5 days"],
  [0, "per day", "never"],
  [0.0833, "per second", "5/min"],
  [176_471, "count", "176,471"],
  // The limits between two units.
  [999.4, "bytes", "999 B"],
  [999.5, "bytes", "1 kB"],
  [999_500, "bytes", "1 MB"],
  [999_500_000, "bytes", "1 GB"],
  [999.5, "ms", "1 s"],
  [119_900, "ms", "120 s"],
  [120_000, "ms", "2 min"],
  [0, "per second", "0/s"],
  [0.1, "per second", "0.1/s"],
  [0.002, "per second", "0.12/min"],
  [0.001, "per second", "86.4/day"],
  [1, "per day", "1/day"],
  [1 / 729, "per day", "1 in 729 days"],
  [1 / 730.5, "per day", "1 in 2 years"],
  [1 / (1e6 * 365.25), "per day", "never"],
  [0.001, "share", "0.1 %"],
  [0.0009, "share", "1 in 1,100"],
  [1e-12, "share", "never"],
  [0, "share", "never"],
  [12.34, "packets/s", "12.3/s"],
  [99.94, "count", "99.9"],
  [2_345_678, "packets/s", "2,350,000/s"],
  [0.0000001, "count", "0"],
  [3.1e-42, "bytes/s", "0 B/s"],
  [Number.POSITIVE_INFINITY, "ms", "never"],
] as const)("%d %s is written %s", (amount, unit, text) => {
  expect(value(amount, unit)).toBe(text);
});

test("docs/fleets/data-centres.md has the planner's traffic between zones", async () => {
  const page = readFileSync(new URL("../../../../docs/fleets/data-centres.md", import.meta.url), "utf8");
  const rows = [...page.matchAll(/^\| Traffic between zones, ([\d,]+) members in (\d+) zones \| (.*) \|$/gm)];
  expect(rows).toHaveLength(3);
  for (const [, members, zones, cells] of rows) {
    const { out } = await cli(`-nodes=${members!.replace(",", "")}`, `-zones=${zones}`, "-meta=30");
    const figures = [...out.matchAll(/^ +(?:at rest, one pool|with the tag zone|with levels) +(\S+ \S+)/gm)];
    expect(cells).toBe(figures.map(([, figure]) => figure).join(" | "));
  }
});
