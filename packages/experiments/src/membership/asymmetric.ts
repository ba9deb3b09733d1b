/**
 * Faults other than crashes at one member in a hundred: incoming packets lost, outgoing packets lost, most packets lost,
 * or all incoming packets lost for twenty seconds of every forty (the faults in the evaluation of Rapid: Suresh et al.,
 * USENIX ATC 2018). It measures which faulty and healthy members the healthy ones remove, which members flap, and how
 * many different cluster sizes the healthy members see where a strongly consistent service would show one. With
 * `--detector both`, the pool with the cut detector gets the same faults as the one with SWIM.
 */

import { type Machine, Rng, type SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report, Table } from "@hearsay/sim/report/report";
import type { Network } from "@hearsay/sim/world/network";
import type { NetworkNode, SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";
import { hearsayPool, machinesSetting, memberlistPool } from "../tools/machines.ts";
import { duration, groups, shortfall, total } from "../tools/phrases.ts";
import { type Observer, sent, sizesSeen, viewsAgree, type WatchedPool, watchPool } from "../tools/pool-watch.ts";
import { mean, median, seconds } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { drawn } from "../tools/slow-members.ts";
import { Tracker } from "../tools/tracker.ts";
import { type Detector, detectorTitles } from "./detector-pool.ts";

/** A fault of the faulty members: its start, and changes while it lasts. */
interface Fault {
  readonly title: string;
  begin<M extends Machine<E>, E>(world: World<M, E>, faulty: readonly SimNode<M, E>[], lossShare: number): void;
  tick?(faulty: readonly NetworkNode[], elapsedMs: number, flipMs: number): void;
  /** The fault is permanent: the others should agree that these members are dead. */
  readonly final?: boolean;
  /** `named`: it runs only if it is chosen by its name. `compared`: it also runs when detectors are compared. */
  readonly only?: "named" | "compared";
}

const faults: Readonly<Record<string, Fault>> = {
  crash: {
    title: "crash",
    final: true,
    begin: (world, faulty) => faulty.forEach((node) => void world.crash(node, { host: true })),
  },
  "process-crash": {
    title: "process crash",
    final: true,
    only: "named",
    begin: (world, faulty) => faulty.forEach((node) => void world.crash(node)),
  },
  "tcp-resets": {
    title: "TCP reset",
    only: "named",
    begin: (world, faulty) => {
      for (const node of faulty) {
        world.resetStreams(node, "into");
        world.resetStreams(node, "from");
      }
    },
  },
  ingress: { title: "ingress lost", begin: (world, faulty) => setLoss(world, faulty, 1, 0) },
  "egress-loss": {
    title: "most outgoing packets lost",
    only: "compared",
    begin: (world, faulty, share) => setLoss(world, faulty, 0, share),
  },
  egress: { title: "egress lost", begin: (world, faulty) => setLoss(world, faulty, 0, 1) },
  loss: {
    title: "most packets lost",
    begin: (world, faulty, share) => setLoss(world, faulty, share, share),
  },
  "flip-flop": {
    title: "ingress flip-flops",
    begin: (world, faulty) => setLoss(world, faulty, 1, 0),
    tick(faulty, elapsedMs, flipMs) {
      const isCut = Math.floor(elapsedMs / flipMs) % 2 === 0;
      for (const node of faulty) node.ingressLoss = isCut ? 1 : 0;
    },
  },
};

const declared = {
  nodes: setting.integer("members", 1000, [10, 10_000]),
  fault: setting.choice("one fault instead of all; process-crash and tcp-resets run only if chosen here", "all", [
    "all",
    ...Object.keys(faults),
  ]),
  faultyShare: setting.share("share of members with the fault", 0.01, [0, 0.5]),
  faultForMs: setting.duration("length of the fault", 80_000, [10_000, 3_600_000]),
  flipMs: setting.duration("flip-flop links: length of each cut, and of the pause after it", 20_000, [1000, 600_000]),
  lossShare: setting.share("packets lost, in and out, where most are lost", 0.8, [0, 1]),
  healMs: setting.duration("longest wait for agreement afterwards", 120_000, [1000, 3_600_000]),
  repeat: setting.integer("runs of each fault; the tables sum them up", 1, [1, 100]),
  machines: machinesSetting,
  detector: setting.choice(
    "failure detector; cut and both need complete Hearsay nodes, and also measure the time and the packets",
    "swim",
    ["swim", "cut", "both"],
  ),
};

type Values = ValuesOf<typeof declared>;

export const asymmetric = defineExperiment({
  name: "asymmetric",
  summary: "crashes, one-way loss and flip-flop links at 1 % of the members: who is removed, who flaps, sizes seen",
  settings: declared,
  run,
});

const settleMs = 5000;
/**
 * Interval at which the sizes are sampled, shorter than the spread of an update, and interval of the plotted points: ms.
 */
const sampleMs = 200;
const drawMs = 1000;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { fault: wanted, detector } = settings;
  const detectors: readonly Detector[] = detector === "both" ? ["swim", "cut"] : [detector];
  const cases = Object.entries(faults)
    .filter(([key, { only }]) => {
      if (wanted !== "all") return wanted === key;
      return only === undefined || (only === "compared" && comparesDetectors(settings));
    })
    .flatMap(([name, fault]) => detectors.map((each) => ({ name, fault, detector: each })));
  const { repeat } = settings;
  const output = new Output(report, settings);
  const tracker = new Tracker(cases.length * repeat);
  for (const { name, fault, detector } of cases) {
    const start = (i: number) => {
      const options = { seed: runSeed(report.seed, `asymmetric ${name} ${i}`), nodes: settings.nodes };
      return settings.machines === "hearsay" || comparesDetectors(settings)
        ? strike(hearsayPool(options, { detector }), fault, settings, options.seed)
        : strike(memberlistPool(options), fault, settings, options.seed);
    };
    const outcomes = yield* tracker.repeat(`${fault.title}, ${detector}`, repeat, start, settings.faultForMs + 20_000);
    output.draw(name, fault, detector, outcomes[0]!);
    output.add(fault, detector, outcomes);
  }
  output.conclude();
}

function comparesDetectors(settings: Values): boolean {
  return settings.detector !== "swim";
}

/** History of one member in the lists of the healthy members. */
interface ObservedOutcome {
  /** Healthy members that list it as dead. */
  readonly holders: Set<number>;
  /** More than half of the healthy members have listed it as dead at the same time. */
  removed: boolean;
  /** Number of deaths and returns in the lists of healthy members. */
  deaths: number;
  returns: number;
}

interface Outcome {
  readonly faulty: number;
  readonly healthy: number;
  /** Listed as dead by more than half of the healthy members: at any time, and at the end of the fault. */
  readonly faultyRemoved: number;
  readonly faultyGone: number;
  readonly faultyReturns: number;
  /** Returns of the member with the most returns, in an average list. */
  readonly mostReturns: number;
  /**
   * Healthy members listed as dead: by more than half of the healthy, and by any of them; and the number of such events.
   */
  readonly healthyRemoved: number;
  readonly healthyAccused: number;
  readonly healthyDeaths: number;
  /** Number of different sizes seen: in total, and at the same time. */
  readonly sizes: number;
  readonly sizesAtOnce: number;
  readonly samples: readonly { readonly atMs: number; readonly sizes: readonly number[] }[];
  readonly agreedMs: number | undefined;
  /** Packets that a healthy member sent in a second of the fault. */
  readonly packetsPerSecond: number;
}

type WatchedEvent = SwimEvent | ExtendedEvent;
type WatchedMachine<E> = Machine<E> & Observer["machine"];

function* strike<M extends WatchedMachine<E>, E extends WatchedEvent>(
  pool: WatchedPool<M, E> & { living(): readonly SimNode<M, E>[] },
  fault: Fault,
  settings: Values,
  seed: number,
): Steps<Outcome> {
  const { world } = pool;
  const count = Math.max(1, Math.round(pool.nodes.length * settings.faultyShare));
  const isFaulty = drawn(pool.nodes.length, count, new Rng(seed).fork("faulty"));
  const faulty = pool.nodes.filter(({ index }) => isFaulty.has(index));
  const healthy = pool.nodes.filter(({ index }) => !isFaulty.has(index));
  yield* advance(world, settleMs);

  const observations = watchFates(pool, isFaulty, healthy.length / 2);
  const packetsBefore = sent(healthy).packets;
  fault.begin(world, faulty, settings.lossShare);
  const samples: { atMs: number; sizes: number[] }[] = [];
  const { faultForMs } = settings;
  for (let elapsed = 0; elapsed < faultForMs; elapsed += sampleMs) {
    fault.tick?.(faulty, elapsed, settings.flipMs);
    yield* advance(world, Math.min(sampleMs, faultForMs - elapsed));
    samples.push({ atMs: elapsed + sampleMs, sizes: sizesSeen(healthy) });
  }
  const faultyGone = faulty.filter(({ index }) => observations[index]!.holders.size > healthy.length / 2).length;
  const outcome = summary(observations, isFaulty, healthy.length, samples);
  const packetsPerSecond = ((sent(healthy).packets - packetsBefore) * 1000) / (healthy.length * faultForMs);
  if (fault.final !== true) world.heal();
  const agreedMs = yield* advanceUntil(world, () => viewsAgree(pool), settings.healMs, 200);
  return { ...outcome, faultyGone, agreedMs, packetsPerSecond };
}

/** Records how the healthy members list all others. */
function watchFates<M extends WatchedMachine<E>, E extends WatchedEvent>(
  pool: WatchedPool<M, E>,
  isFaulty: ReadonlySet<number>,
  half: number,
): ObservedOutcome[] {
  const observations = pool.nodes.map(
    (): ObservedOutcome => ({ holders: new Set(), removed: false, deaths: 0, returns: 0 }),
  );
  watchPool(pool, {
    dead(observer, subject) {
      if (isFaulty.has(observer.index)) return;
      const observed = observations[subject]!;
      observed.deaths++;
      observed.holders.add(observer.index);
      if (observed.holders.size > half) observed.removed = true;
    },
    joined(observer, subject) {
      const observed = observations[subject]!;
      if (observed.holders.delete(observer.index)) observed.returns++;
    },
  });
  return observations;
}

function summary(
  observations: readonly ObservedOutcome[],
  isFaulty: ReadonlySet<number>,
  healthy: number,
  samples: Outcome["samples"],
): Omit<Outcome, "faultyGone" | "agreedMs" | "packetsPerSecond"> {
  const ofFaulty = observations.filter((_, index) => isFaulty.has(index));
  const ofHealthy = observations.filter((_, index) => !isFaulty.has(index));
  const sum = (of: readonly ObservedOutcome[], what: "deaths" | "returns") =>
    of.reduce((all, observed) => all + observed[what], 0);
  return {
    faulty: ofFaulty.length,
    healthy,
    faultyRemoved: ofFaulty.filter(({ removed }) => removed).length,
    faultyReturns: sum(ofFaulty, "returns"),
    mostReturns: ofFaulty.reduce((most, { returns }) => Math.max(most, returns), 0) / healthy,
    healthyRemoved: ofHealthy.filter(({ removed }) => removed).length,
    healthyAccused: ofHealthy.filter(({ deaths }) => deaths > 0).length,
    healthyDeaths: sum(ofHealthy, "deaths"),
    sizes: new Set(samples.flatMap(({ sizes }) => sizes)).size,
    sizesAtOnce: samples.reduce((most, { sizes }) => Math.max(most, new Set(sizes).size), 0),
    samples,
  };
}

/** Loss of all incoming packets acts like a cut link, also for streams. */
function setLoss(world: { readonly network: Network }, nodes: readonly NetworkNode[], ingress: number, egress: number) {
  for (const node of nodes) {
    node.ingressLoss = ingress;
    node.egressLoss = egress;
  }
  world.network.uneven();
}

class Output {
  readonly #report: Report;
  readonly #table: Table;
  readonly #distinct;
  readonly #comparesDetectors: boolean;

  constructor(report: Report, settings: Values) {
    this.#report = report;
    this.#comparesDetectors = comparesDetectors(settings);
    this.#table = report.table("asymmetric", "Views of the healthy members during the fault", [
      { key: "fault", title: "fault" },
      ...(this.#comparesDetectors ? [{ key: "detector", title: "detector" }] : []),
      { key: "faulty", title: "faulty" },
      { key: "faultyRemoved", title: "removed" },
      { key: "faultyGone", title: "still removed at the end" },
      { key: "flapsMean", title: "returns per member, mean", digits: 2 },
      { key: "flapsMost", title: "returns, max", digits: 2 },
      { key: "healthyRemoved", title: "healthy removed" },
      { key: "healthyAccused", title: "healthy declared dead" },
      { key: "healthyDeaths", title: "false death events" },
      { key: "sizes", title: "distinct pool sizes" },
      { key: "sizesAtOnce", title: "distinct sizes at once" },
      { key: "agreedS", title: "converged after fault, s", digits: 1 },
      { key: "disagreed", title: "runs not converged" },
      ...(this.#comparesDetectors
        ? [
            { key: "knownS", title: "all know after, s", digits: 1 },
            { key: "packets", title: "packets/s per node", digits: 1 },
          ]
        : []),
    ]);
    this.#distinct = report.plot(
      "distinct-sizes",
      "Different cluster sizes seen by healthy members",
      { title: "seconds since the fault began" },
      { title: "sizes at one time" },
    );
    report.notes.push(
      "Removed: more than half of the healthy members declared the member dead at some time. Returns: how often an average " +
        `healthy member saw it come back during the ${settings.faultForMs / 1000} s of the fault.`,
      "Pool sizes count alive and suspect members, sampled five times per second on the healthy members. The plots show the " +
        "extremes of each second. Counts are sums over all runs. The time to converge is a median, and starts when the fault is " +
        "healed; crashes are not healed.",
      `Ingress or egress lost: ${(settings.faultyShare * 100).toFixed(1)} % of the members lose all packets and streams in ` +
        `that direction. Most packets lost: ${settings.lossShare * 100} % in both directions. Flip-flop: all ingress is lost ` +
        `for ${settings.flipMs / 1000} s, then works for as long.`,
      "Members do not agree on views, so a member with a one-way fault can be dead for one peer and alive for another. A service " +
        "with consistent views, such as Rapid, would show one pool size at a time.",
    );
  }

  add(fault: Fault, detector: Detector, outcomes: readonly Outcome[]): void {
    const sum = (of: (outcome: Outcome) => number) => outcomes.reduce((all, outcome) => all + of(outcome), 0);
    const most = (of: (outcome: Outcome) => number) => Math.max(...outcomes.map(of));
    const agreed = outcomes.flatMap(({ agreedMs }) => agreedMs ?? []);
    const known = outcomes.flatMap(({ samples, healthy }) => {
      return samples.find(({ sizes }) => sizes[0] === healthy && sizes.at(-1) === healthy)?.atMs ?? [];
    });
    this.#table.rows.push({
      fault: fault.title,
      detector: detectorTitles[detector],
      faulty: sum(({ faulty }) => faulty),
      faultyRemoved: sum(({ faultyRemoved }) => faultyRemoved),
      faultyGone: sum(({ faultyGone }) => faultyGone),
      flapsMean: sum(({ faultyReturns }) => faultyReturns) / sum(({ faulty, healthy }) => faulty * healthy),
      flapsMost: most(({ mostReturns }) => mostReturns),
      healthyRemoved: sum(({ healthyRemoved }) => healthyRemoved),
      healthyAccused: sum(({ healthyAccused }) => healthyAccused),
      healthyDeaths: sum(({ healthyDeaths }) => healthyDeaths),
      sizes: most(({ sizes }) => sizes),
      sizesAtOnce: most(({ sizesAtOnce }) => sizesAtOnce),
      agreedS: seconds(median(agreed)),
      disagreed: outcomes.length - agreed.length,
      knownS: seconds(median(known)),
      packets: mean(outcomes.map(({ packetsPerSecond }) => packetsPerSecond)),
    });
  }

  conclude(): void {
    const { rows } = this.#table;
    this.#report.conclusions.push(
      ...groups(rows, "detector").map(
        ([name, some]) =>
          `With ${name}, the pool removed ${total(some, "faultyRemoved")} of ${total(some, "faulty")} faulty members and ` +
          `${total(some, "healthyRemoved")} of the healthy members, over all runs. After a fault, the member lists take ` +
          `${duration(some, "agreedS", "s")} to converge (medians).`,
      ),
      ...shortfall(rows, "disagreed", "Runs that did not converge"),
    );
  }

  /** Draws the first run of each fault. */
  draw(name: string, fault: Fault, detector: Detector, { samples }: Outcome): void {
    const plot = this.#report.plot(
      `sizes-${name}`,
      `Cluster sizes seen by healthy members: ${fault.title}`,
      { title: "seconds since the fault began" },
      { title: "members" },
    );
    const prefix = this.#comparesDetectors ? `${detectorTitles[detector]}, ` : "";
    for (let i = 0; i < samples.length; i += drawMs / sampleMs) {
      const group = samples.slice(i, i + drawMs / sampleMs).map(({ sizes }) => sizes);
      const at = samples[i]!.atMs / 1000;
      this.#report.series(plot, `${prefix}largest`).points.push([at, Math.max(...group.map((sizes) => sizes.at(-1)!))]);
      this.#report.series(plot, `${prefix}median`).points.push([at, median(group[0]!)!]);
      this.#report.series(plot, `${prefix}smallest`).points.push([at, Math.min(...group.map((sizes) => sizes[0]!))]);
      const distinct = Math.max(...group.map((sizes) => new Set(sizes).size));
      this.#report.series(this.#distinct, prefix + fault.title).points.push([at, distinct]);
    }
  }
}
