/**
 * Small runs of all experiments. `registry.txt` records the parts of their reports that are the same for every seed: the layout, the
 * settings, the theory and the verdicts. After an intended change, `npm test -- experiments/src/registry -u` writes the new ones.
 */

import { type Experiment, type Setting, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { type Plot, Report, type Table } from "@hearsay/sim/report/report";
import { reportText } from "@hearsay/sim/report/report-text";
import { expect, it } from "vitest";
import { detect } from "./membership/detect.ts";
import { experiments } from "./registry.ts";

/**
 * Small runs of each experiment. Nearly all settings differ from their defaults, so that one that is ignored or mixed up with
 * another gives other results.
 */
const small: Readonly<Record<string, readonly string[]>> = {
  spread: [
    "nodes=10 gossipNodes=2 gossipIntervalMs=300 fanouts=3 intervals=100 repeat=2 loss=0.1 latencyMs=2 payloadBytes=100 epidemicRuns=5",
  ],
  copies: ["nodes=12 loss=0,0.1 serf=0.25 events=3 burst=200 payloadBytes=60"],
  detect: [
    "nodes=8 loss=0.1 slow=2 slowForMs=5000 wellForMs=6000 slowKind=process repeat=1 crashes=2 quietMs=5000 probeIntervalMs=500 streamPings=false phiModel=exponential phiThreshold=4 phiFloorMs=100 phiPauseMs=200",
    "detector=phi nodes=8 loss=0 slow=0 repeat=1 crashes=1 crashOf=process quietMs=0",
  ],
  strategies: [
    "nodes=8 intervalMs=800 missed=4 phi=3 suspicionMult=3 crashes=2 lossNodes=9 losses=0.3 lossMs=20000 troubleNodes=8 faultMs=10000",
  ],
  lifeguard: [
    "detector=both nodes=12 slow=3 durationMs=12000 intervalMs=100 thresholdMs=20000 runMs=15000 quiesceMs=5000 suspicionMult=3 suspicionMaxTimeoutMult=4 phiModel=exponential phiThreshold=4 phiFloorMs=100 phiPauseMs=200",
  ],
  asymmetric: ["nodes=12 faultyShare=0.2 faultForMs=20000 flipMs=8000 lossShare=0.9 healMs=30000 detector=both"],
  churn: ["nodes=12 stableShare=0.6 rates=0.5,20 crashShare=0.8 runMs=10000 settleMs=60000 metaBytes=50 gossipNodes=2"],
  partition: ["nodes=10 splitMs=10000 shares=0.3 repeat=2 healMs=60000 reconnectIntervalMs=5000"],
  zones: ["zones=3 members=4 latencyMs=20 loss=0.02 restMs=30000 broadcasts=2"],
  levels: ["zones=3 members=8 agents=2 latencyMs=20 loss=0.02 broadcasts=2"],
  regions: ["regions=2 zones=2 members=3 latencyMs=5 farMs=50 restMs=20000 broadcasts=2"],
  restart: [
    "nodes=10 batches=2 pauseMs=4000 downMs=1000 seeds=2 repeat=1 settleMs=60000",
    "nodes=6 batches=3 stop=term machines=hearsay seeds=1 repeat=1 settleMs=60000",
  ],
  overload: [
    "nodes=8 keys=16 packetWrites=4 load=0.8 factor=3 normalMs=3000 overloadMs=5000 afterMs=5000 syncIntervalMs=500 latencyMs=5",
  ],
  state: [
    "nodes=10 keys=2 valueBytes=20 mode=push gossipNodes=2 gossipIntervalMs=100 syncIntervalMs=800 repeat=2 restMs=5000 loss=0.1 latencyMs=2",
  ],
  "state-partition": [
    "nodes=8 splitMs=20000 share=0.25 keys=2 sharedKeys=10 valueBytes=20 writes=40 repeat=1 syncIntervalMs=500 streamThresholdBytes=200 loss=0.05 withinMs=100 healMs=30000 watchMs=5000",
  ],
  aggregate: [
    "nodes=30 roundMs=500 epochRounds=30 epochs=2 loss=0.2 churn=0.1 detectMs=3000 drift=0.2 buckets=16 extrema=8",
  ],
  counter: [
    "nodes=6 counters=2 addsPerSecond=3 runMs=20000 loss=0.2 duplicates=0.3 kills=2 downMs=1000 gone=1 detectMs=3000 roundMs=500 limitMs=60000",
  ],
  views: [
    "nodes=200 failed=0.5,0.9 broadcasts=5 rounds=5 tree=true active=4 passive=20",
    "nodes=100 failed=0.6 broadcasts=5 rounds=5 tree=false",
  ],
  firmware: [
    "devices=400 imageBytes=2000000 periodMs=300000 awakeMs=40000 powered=0.3 churn=0.05 loss=0.05 linkBytes=250000 stages=0.05,1 gateMs=1200000 failing=0.5",
  ],
};

function settingsFrom({ settings }: Experiment, text: string): Settings {
  return Object.fromEntries(
    text.split(" ").map((word) => {
      const [name = "", value = ""] = word.split("=");
      const { kind } = settings.find((one) => one.name === name)!;
      return [name, kind === "list" || kind === "text" ? value : kind === "flag" ? value === "true" : Number(value)];
    }),
  );
}

/** The recorded columns of each experiment, by their keys. */
const recorded: Readonly<Record<string, string>> = {
  spread: "nodes mode fanout recurrence formula gossipNodes gossipIntervalMs broadcast",
  copies: "nodes loss way missing",
  detect: "detector nodes lossPercent slow missed suspectTheoryS deadTheoryS everyoneTheoryS failTheoryPercent",
  strategies: "strategy nodes crashes incomplete loss fault",
  lifeguard: "configuration slow",
  asymmetric: "fault detector faulty healthyRemoved",
  churn: "rate",
  partition: "sidePercent splitS runs disagreed",
  zones: "peers data missing",
  levels: "what missing",
  regions: "peers",
  restart: "stop batch falseDeaths wronglyDead disagreed",
  overload: "variant atS",
  state: "nodes keys fullEveryS map log mode gossip incomplete",
  "state-partition": "splitS runs unequal wrong missing resurrected",
  aggregate: "condition round epoch",
  counter: "trouble exact",
  views: "failedPercent unreached",
  firmware: "image",
};

/** Columns in which the second row, with the optimisation that the experiment measures, must be below the first. */
const savings: Readonly<Record<string, readonly string[]>> = {
  copies: ["copies", "burstCopies", "burstBytes"],
  zones: ["restKib"],
  regions: ["restKib", "eventKib"],
  firmware: ["installed"],
};

function tableLines({ name, title, columns, rows }: Table, keys: readonly string[]): string[] {
  expect(rows.length, name).toBeGreaterThan(0);
  const shown = columns.filter(({ key }) => keys.includes(key));
  const short = (value: unknown) => (typeof value === "number" ? Number(value.toPrecision(4)) : value);
  return [
    `Table ${name}: ${title}`,
    `  ${columns.map((column) => column.title).join(" | ")}`,
    ...(shown.length > 0 ? rows : []).map(
      (row) => `  ${shown.map(({ key }) => `${key}=${short(row[key])}`).join(", ")}`,
    ),
  ];
}

function plotLine({ name, title, x, y }: Plot): string {
  return `Picture ${name}: ${title}; ${[x, y].map((axis) => `${axis.title} (${axis.scale ?? "linear"})`).join(", ")}`;
}

function checkMeasurements(report: Report): void {
  const { experiment, failures, tables, plots } = report;
  // The run of state-partition has a limit of 100 ms, which no pool meets.
  const expected =
    experiment === "state-partition" ? [expect.stringMatching(/convergence took .* s, but the limit is 0\.1 s$/)] : [];
  expect(failures, experiment).toEqual(expected);
  checkText(report);
  const coordinates = plots.flatMap(({ series }) => series.flatMap(({ points }) => points.flat()));
  expect(coordinates.every(Number.isFinite), experiment).toBe(true);
  const [before, after] = tables[0]!.rows;
  for (const key of savings[experiment] ?? [])
    expect(after![key], `${experiment} ${key}`).toBeLessThan(Number(before![key]));
  if (experiment === "lifeguard") checkFalsePositives(tables[0]!);
}

/** The text begins with the conclusions, which quote measured figures, and fits a terminal. */
function checkText(report: Report): void {
  const text = reportText(report);
  const conclusions = report.conclusions.join(" ");
  expect(text).not.toMatch(/NaN|Infinity|undefined|null/);
  expect(text, "a negative measurement").not.toMatch(/ {2}-\d/);
  expect(text.split("\n").filter((line) => line.length > 120)).toEqual([]);
  expect(text.split("\n\n")[0]!.replaceAll(/\s+/g, " ")).toContain(conclusions);
  expect(conclusions, report.experiment).toMatch(/\d/);
  expect(conclusions, "a missing figure").not.toMatch(/ - /);
}

/** Lifeguard reduces SWIM's false positives by at least an order of magnitude. */
function checkFalsePositives({ rows }: Table): void {
  const rowOf = (name: string) => rows.find(({ configuration }) => configuration === name)!;
  for (const key of ["fp", "fpHealthy"])
    expect(rowOf("Lifeguard")[key], key).toBeLessThan(Number(rowOf("SWIM")[key]) / 10);
}

const withoutNumber = (text: string) => text.replace(/ \d+$/, "");

/** Runs the experiment, and returns what its progress line has shown: each part of the run, but only the first of those that differ in their number. */
function run(experiment: Experiment, report: Report, settings: Settings): string {
  const parts: string[] = [];
  let done = 0;
  for (const { share, doing } of experiment.run(report, settings)) {
    if (!(share >= done && share <= 1 + 1e-9)) throw new Error(`${experiment.name}: ${share} is done, after ${done}`);
    done = share;
    if (withoutNumber(doing) !== withoutNumber(parts.at(-1) ?? "")) parts.push(doing);
  }
  return `Progress: ${parts.join("; ")}`;
}

it("small runs give the recorded reports", async () => {
  const lines = experiments.flatMap((experiment) =>
    small[experiment.name]!.flatMap((text) => {
      const report = new Report(experiment.name, 1, {});
      const unread = new Set<string | symbol>(Object.keys(settingsFrom(experiment, text)));
      const settings = new Proxy(settingsOf(experiment, settingsFrom(experiment, text)), {
        get(target, name) {
          unread.delete(name);
          return Reflect.get(target, name);
        },
      });
      const progress = run(experiment, report, settings);
      expect([...unread], `settings that ${experiment.name} ignores`).toEqual([]);
      checkMeasurements(report);
      const tables = report.tables.flatMap((table) => tableLines(table, recorded[experiment.name]!.split(" ")));
      return [`# ${experiment.name}`, ...tables, ...report.plots.map(plotLine), progress, ""];
    }),
  );
  await expect(lines.join("\n")).toMatchFileSnapshot("registry.txt");
}, 600_000);

it.each([
  ["levels", "zones=2 members=2 broadcasts=1", /^The median event takes [\d.]+ s/],
  ["partition", "nodes=6 splitMs=300000 shares=0.5 repeat=5 healMs=1000", /Runs that did not converge: \d/],
  ["aggregate", "nodes=30 epochRounds=10 epochs=2 loss=0.5 buckets=8", /still off by 1 %/],
])("%s concludes in the extreme case %s", (name, text, conclusion) => {
  expect(conclusionsOf(name, text)).toMatch(conclusion);
});

function conclusionsOf(name: string, text: string): string {
  const experiment = experiments.find((one) => one.name === name)!;
  const report = new Report(name, 1, {});
  run(experiment, report, settingsOf(experiment, settingsFrom(experiment, text)));
  return report.conclusions.join(" ");
}

it("detect concludes that phi accrual raises fewer false suspicions than SWIM, and sends more packets", () => {
  const text = conclusionsOf("detect", "nodes=16 loss=0.2 slow=0 repeat=1");
  const figuresOf = (label: string) => {
    const [, swim, phi] = new RegExp(`${label}.*?: (\\S+) with SWIM, (\\S+) with phi`).exec(text)!;
    return { swim: Number(swim), phi: Number(phi) };
  };
  const suspicions = figuresOf("False suspicions");
  const packets = figuresOf("Packets");
  expect(suspicions.phi).toBeLessThan(suspicions.swim);
  expect(packets.phi).toBeGreaterThan(packets.swim);
});

it("levels concludes that one of two zones learns of the other's broken link within two minutes", () => {
  const text = conclusionsOf("levels", "zones=2 members=8 broadcasts=1");
  expect(Number(/([\d.]+) s to learn of an unreachable zone/.exec(text)?.[1])).toBeLessThan(120);
});

it("SWIM's median detection times are within a probe interval of the theory", () => {
  // The small run has only one crash. The median of 25 exponential waits has a standard error of a fifth of the interval.
  const text = "detector=swim nodes=8 loss=0 slow=0 repeat=25 crashes=1 quietMs=0 probeIntervalMs=1000";
  const report = new Report(detect.name, 1, {});
  run(detect, report, settingsOf(detect, settingsFrom(detect, text)));
  const row = report.tables[0]!.rows[0]!;
  expect(row).toMatchObject({ samples: 25, missed: 0 });
  for (const key of ["suspect", "dead"])
    expect(Math.abs(Number(row[`${key}S`]) - Number(row[`${key}TheoryS`])), key).toBeLessThan(1);
  // Gossip can be faster than its theory, because its first round starts at once.
  expect(row.everyoneS).toBeGreaterThan(Number(row.deadS));
  expect(row.everyoneS).toBeLessThan(Number(row.everyoneTheoryS) + 1);
});

it("the small runs change all settings but those that choose fewer or longer runs", () => {
  const unchanged = experiments.flatMap((experiment) => {
    const runs = small[experiment.name]!.map((text) => settingsFrom(experiment, text));
    const isDefault = (one: Setting) => runs.every((run) => (run[one.name] ?? one.default) === one.default);
    return experiment.settings.filter(isDefault).map(({ name }) => `${experiment.name} ${name}`);
  });
  expect(unchanged).toEqual([
    "detect full",
    "strategies strategy",
    "lifeguard full",
    "lifeguard repeat",
    "lifeguard machines",
    "asymmetric fault",
    "asymmetric repeat",
    "asymmetric machines",
    "churn repeat",
  ]);
});
