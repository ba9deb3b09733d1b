/**
 * The experiments of the Lifeguard paper (Dadgar, Phillips, Currey: arXiv 1707.00788, section 5) with Hearsay's machines.
 * Some members are slow: their incoming and outgoing messages are delayed while their timers run on. There are two kinds
 * of runs:
 *
 * - *Threshold*: C members are slow once, at the same time, for D. Measures the time until one is declared dead, and until all
 *   healthy members list it as dead. Here the detection of a slow member is correct.
 * - *Interval*: C members are slow for D, then normal for I, repeatedly until the end. Measures how often healthy members are
 *   declared dead, at all members (FP) and at healthy members (FP-), and the traffic.
 *
 * Five configurations run with the same seeds: SWIM alone, each of Lifeguard's three parts, and all parts. Two more use
 * phi accrual instead of failed probes, alone and with all of Lifeguard; the handling of suspicions is the same. These
 * two run on complete nodes, which exchange heartbeats, the others on `Swim` alone unless `--machines` says otherwise. `--full` runs the paper's 9 C x 8 D x
 * 8 I, ten times each; the default is a small part of that, which shows the differences in about a minute.
 */

import { type ExperimentConfig, type Machine, Rng, type SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { advance, type Progress, SettingError, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { hearsayPool, machinesSetting, memberlistPool } from "../tools/machines.ts";
import { sent, type WatchedPool, watchPool } from "../tools/pool-watch.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { drawn, slowDown } from "../tools/slow-members.ts";
import { Tracker } from "../tools/tracker.ts";
import { type Detector, detectorPool, detectorSetting, detectorsOf, phiSettings } from "./detector-pool.ts";
import { LifeguardOutput, LifeguardTally } from "./lifeguard-output.ts";

/** Parameters of the paper: C, and D and I in ms. */
const paper = {
  slow: [1, 4, 8, 12, 16, 20, 24, 28, 32],
  durationMs: [128, 512, 1024, 2048, 4096, 8192, 16_384, 32_768],
  intervalMs: [1, 4, 16, 64, 256, 1024, 4096, 16_384],
  repeat: 10,
};

/** The paper's S = 8, which means scores from 0 to 8. memberlist's scores end one lower. */
const healthScores = 8 + 1;

const swim = { awarenessMaxMult: 1, suspicionMaxTimeoutMult: 1, buddy: false, nacks: false, plainVerdicts: true };

const all = { awarenessMaxMult: healthScores, suspicionMaxTimeoutMult: 6, buddy: true, nacks: true };

type WatchedEvent = SwimEvent | ExtendedEvent;
type Named<E> = Machine<E> & { readonly name: string };

interface Configuration {
  readonly detector: Detector;
  /** Settings that switch the parts of Lifeguard on or off. */
  readonly config: Partial<ExperimentConfig>;
}

export const configurations: Readonly<Record<string, Configuration>> = {
  SWIM: { detector: "swim", config: swim },
  "LHA-Probe": { detector: "swim", config: { ...swim, awarenessMaxMult: healthScores, nacks: true } },
  "LHA-Suspicion": { detector: "swim", config: { ...swim, suspicionMaxTimeoutMult: 6 } },
  "Buddy System": { detector: "swim", config: { ...swim, buddy: true } },
  Lifeguard: { detector: "swim", config: all },
  phi: { detector: "phi", config: swim },
  "phi, Lifeguard": { detector: "phi", config: all },
};

const most = 3_600_000;

const declared = {
  detector: { ...detectorSetting, default: "swim" },
  full: setting.flag("the paper's size: half a day", false),
  nodes: setting.integer("members", 128, [8, 2000]),
  slow: setting.integers("C: members slow at once", "4,12,24", [1, 1000]),
  durationMs: setting.list("D: length of a slow phase, Interval runs", "16384", [1, most]),
  intervalMs: setting.list("I: length of the normal phase after it", "64", [1, most]),
  thresholdMs: setting.list("D of Threshold runs", "32768", [1, most]),
  repeat: setting.integer("runs of each", 1, [1, 1000]),
  runMs: setting.duration("length of an Interval run", 120_000, [1000, most]),
  quiesceMs: setting.duration("undisturbed before each run", 15_000, [0, most]),
  suspicionMult: setting.integer("alpha", 5, [1, 100]),
  suspicionMaxTimeoutMult: setting.integer("beta, where LHA-Suspicion is on", 6, [1, 100]),
  ...phiSettings,
  machines: machinesSetting,
};

type Values = ValuesOf<typeof declared>;

export const lifeguard = defineExperiment({
  name: "lifeguard",
  summary: "the Lifeguard paper's experiments: false positives, latencies and load with slow members, part by part",
  settings: declared,
  run,
});

/** Time after the slow phase of a Threshold run, for pending suspicions and gossip: ms. */
const afterMs = 30_000;

interface Cell {
  readonly kind: "interval" | "threshold";
  readonly slow: number;
  readonly durationMs: number;
  readonly intervalMs: number;
  readonly repetition: number;
}

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { nodes } = settings;
  const cells = cellsOf(settings).filter(({ slow }) => slow < nodes);
  if (cells.length === 0) throw new SettingError(`slow must be at most ${nodes - 1} with ${nodes} nodes`);
  const detectors = detectorsOf(settings.detector);
  const chosen = Object.entries(configurations).filter(([, { detector }]) => detectors.includes(detector));
  const output = new LifeguardOutput(
    report,
    chosen.map(([name]) => name),
  );
  // The time of a run is proportional to the time that it simulates.
  const cost = (cell: Cell) => settings.quiesceMs + lengthMs(cell, settings.runMs);
  const tracker = new Tracker(cells.reduce((sum, cell) => sum + cost(cell), 0) * chosen.length);
  for (const cell of cells) {
    for (const [name, configuration] of chosen) {
      const doing = `${cell.kind}: ${name}, C ${cell.slow}, D ${cell.durationMs} ms, I ${cell.intervalMs} ms`;
      const tally = new LifeguardTally();
      const seed = runSeed(report.seed, `lifeguard ${Object.values(cell).join(" ")}`);
      yield* tracker.follow(doing, play(settings, cell, configuration, seed, tally), cost(cell), cost(cell));
      output.add({ name, kind: cell.kind, tally });
    }
    output.write();
  }
  output.conclude();
}

/** One run: a phase without slow members, then a phase with them. */
function* play(
  settings: Values,
  cell: Cell,
  { detector, config }: Configuration,
  seed: number,
  tally: LifeguardTally,
): Steps {
  const { quiesceMs } = settings;
  const disturbedMs = lengthMs(cell, settings.runMs);
  const options = {
    seed,
    nodes: settings.nodes,
    config: {
      ...config,
      suspicionMult: settings.suspicionMult,
      suspicionMaxTimeoutMult: config.suspicionMaxTimeoutMult === 1 ? 1 : settings.suspicionMaxTimeoutMult,
    },
  };
  const run = function* <M extends Named<E>, E extends WatchedEvent>(pool: WatchedPool<M, E>) {
    yield* advance(pool.world, quiesceMs);
    yield* disturb(pool, cell, seed, disturbedMs, tally);
  };
  if (detector === "phi") yield* run(detectorPool(settings, { ...options, detector }));
  else if (settings.machines === "hearsay") yield* run(hearsayPool(options));
  else yield* run(memberlistPool(options));
}

function cellsOf(settings: Values): Cell[] {
  const {
    slow: slows,
    durationMs: durations,
    intervalMs: intervals,
    thresholdMs,
    repeat,
  } = settings.full ? { ...paper, thresholdMs: paper.durationMs } : settings;
  const cells: Cell[] = [];
  for (let repetition = 0; repetition < repeat; repetition++) {
    for (const slow of slows) {
      for (const durationMs of thresholdMs) {
        cells.push({ kind: "threshold", slow, durationMs, intervalMs: 0, repetition });
      }
      for (const durationMs of durations) {
        for (const intervalMs of intervals) cells.push({ kind: "interval", slow, durationMs, intervalMs, repetition });
      }
    }
  }
  return cells;
}

/** Length of the phase with slow members: whole cycles, at least `runMs`. */
function lengthMs(cell: Cell, runMs: number): number {
  if (cell.kind === "threshold") return cell.durationMs + afterMs;
  const cycleMs = cell.durationMs + cell.intervalMs;
  return Math.ceil(runMs / cycleMs) * cycleMs;
}

/** Slows members down and counts the consequences. */
function* disturb<M extends Named<E>, E extends WatchedEvent>(
  pool: WatchedPool<M, E>,
  cell: Cell,
  seed: number,
  length: number,
  tally: LifeguardTally,
): Steps {
  const { world } = pool;
  const slow = drawn(pool.nodes.length, cell.slow, new Rng(seed).fork("slow members"));
  const healthyCount = pool.nodes.length - slow.size;
  const began = world.now;
  /** By slow member: the healthy members that list it as dead. */
  const holders = new Map(Array.from(slow, (index) => [index, new Set<number>()]));
  const known = new Set<number>();
  watchPool(pool, {
    dead(observer, subject, now, declared) {
      const healthy = !slow.has(observer.index);
      if (!slow.has(subject)) {
        tally.falsePositive(healthy, declared);
        return;
      }
      const held = holders.get(subject)!;
      if (!healthy || known.has(subject)) return;
      if (cell.kind === "threshold" && !tally.detected.has(subject)) tally.detected.set(subject, now - began);
      held.add(observer.index);
      if (held.size < healthyCount) return;
      known.add(subject);
      if (cell.kind === "threshold") tally.disseminated.push(now - began);
    },
    joined(observer, subject) {
      holders.get(subject)?.delete(observer.index);
    },
  });
  const before = sent(pool.nodes);
  const members = pool.nodes.filter(({ index }) => slow.has(index));
  const intervalMs = cell.kind === "threshold" ? length : cell.intervalMs;
  slowDown(world, members, { durationMs: cell.durationMs, intervalMs }, began + length);
  yield* advance(world, length);
  const after = sent(pool.nodes);
  tally.packets = after.packets - before.packets;
  tally.bytes = after.bytes - before.bytes;
  tally.slow = slow.size;
}
