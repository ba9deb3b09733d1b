/**
 * Compares four failure detection strategies with the same cluster, network and faults: a central heartbeat master,
 * all-to-all heartbeats, gossiped heartbeats, and SWIM. Measures traffic, detection time, false alarms, and the effects
 * of a dead master or link.
 */

import { Rng, suspicionMinMs } from "@hearsay/core";
import { advance, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Plot, Report } from "@hearsay/sim/report/report";
import { duration, figure, shortfall } from "../tools/phrases.ts";
import { median, worst } from "../tools/quantile.ts";
import { ascending, defineExperiment } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { type Cluster, createCluster, type StrategyName, silenceMs, strategyNames } from "./cluster.ts";
import {
  type Cost,
  type Crash,
  headerBytes,
  measureCost,
  measureCrashes,
  measureFalseAlarms,
  warmIntervals,
  windowIntervals,
} from "./strategies-measure.ts";
import { strategiesSettings, type Values } from "./strategies-settings.ts";
import { behaviour, faultNames, measureFault } from "./strategies-trouble.ts";

/** Members per crash in one cluster: at most one in this number crashes. */
const membersPerCrash = 20;

/** How the traffic of the whole cluster depends on its size N, in theory. */
const growth: Readonly<Record<StrategyName, string>> = {
  central: "grows with N",
  "all-to-all": "grows with N^2",
  gossip: "their bytes grow with N^2",
  swim: "grows with N",
};

export const strategies = defineExperiment({
  name: "strategies",
  summary: "Central master, all-to-all heartbeats, gossiped heartbeats and SWIM: cost, detection, mistakes, trouble",
  settings: strategiesSettings,
  run: (report, settings) => new Strategies(report, settings).run(),
});

class Strategies {
  readonly #report: Report;
  readonly #settings: Values;
  readonly #rng: Rng;
  readonly #names: readonly StrategyName[];
  readonly #sizes: readonly number[];
  readonly #losses: readonly number[];
  readonly #intervalMs: number;
  /** For each strategy, the failures after the loss of node 0 that any node has detected, such as "0 of 3". */
  readonly #noticedLater = new Map<StrategyName, string>();
  readonly #tracker: Tracker;

  constructor(report: Report, settings: Values) {
    this.#report = report;
    this.#settings = settings;
    this.#rng = new Rng(report.seed).fork("strategies");
    this.#names = settings.strategy === "all" ? strategyNames : [settings.strategy];
    this.#sizes = ascending(settings.nodes);
    this.#losses = ascending(settings.losses);
    this.#intervalMs = settings.intervalMs;
    const { lossNodes, troubleNodes } = this.#settings;
    const total = this.#names.reduce((all, name) => {
      const sized = this.#sizes.reduce((sum, nodes) => sum + work(name, nodes), 0);
      const watched = this.#losses.length * work(name, lossNodes) + faultNames.length * work(name, troubleNodes);
      return all + sized + watched;
    }, 0);
    this.#tracker = new Tracker(total);
  }

  *run(): Generator<Progress, void, void> {
    yield* this.#bySize();
    yield* this.#underLoss();
    yield* this.#inTrouble();
    this.#conclude();
    this.#explain();
  }

  // Cost and detection

  *#bySize(): Generator<Progress, void, void> {
    const report = this.#report;
    const who = [
      { key: "strategy", title: "strategy" },
      { key: "nodes", title: "nodes" },
    ];
    const cost = report.table("cost", "Cost of a healthy cluster", [
      ...who,
      { key: "messages", title: "messages/s per node", digits: 2 },
      { key: "bytes", title: "bytes/s", digits: 0 },
      { key: "wireBytes", title: "bytes/s with headers", digits: 0 },
      { key: "busiestMessages", title: "busiest node: messages/s in and out", digits: 1 },
      { key: "busiestBytes", title: "busiest node: bytes/s", digits: 0 },
    ]);
    const detection = report.table("detection", "Detection time of a lost machine other than the central server", [
      ...who,
      { key: "crashes", title: "lost machines" },
      { key: "firstMs", title: "first detection, ms" },
      { key: "firstWorstMs", title: "worst" },
      { key: "everyoneMs", title: "all know, ms" },
      { key: "everyoneWorstMs", title: "worst" },
      { key: "incomplete", title: "not known to all" },
    ]);
    const size = { title: "nodes", scale: "log" } as const;
    const busiest = report.plot("busiest", "Messages of the busiest node", size, {
      title: "messages/s in and out",
      scale: "log",
    });
    const known = report.plot("detection", "Until everyone knows of a lost machine (median)", size, {
      title: "seconds",
    });
    this.#theory(busiest, known);
    for (const nodes of this.#sizes) {
      for (const strategy of this.#names) {
        const { costs, crashes } = yield* this.#tracker.follow(
          `${strategy}, ${nodes} nodes`,
          this.#measure(strategy, nodes),
          60 * this.#intervalMs,
          work(strategy, nodes),
        );
        cost.rows.push({ strategy, nodes, ...costs });
        const first = crashes.flatMap(({ firstMs }) => firstMs ?? []);
        const everyone = crashes.flatMap(({ everyoneMs }) => everyoneMs ?? []);
        detection.rows.push({
          strategy,
          nodes,
          crashes: crashes.length,
          firstMs: median(first),
          firstWorstMs: worst(first),
          everyoneMs: median(everyone),
          everyoneWorstMs: worst(everyone),
          incomplete: crashes.length - everyone.length,
        });
        report.series(busiest, strategy).points.push([nodes, costs.busiestMessages]);
        const everyoneMs = median(everyone);
        if (everyoneMs !== null) report.series(known, strategy).points.push([nodes, everyoneMs / 1000]);
      }
    }
  }

  /** Runs as many clusters as the crashes need. In the first one, the traffic at rest is measured before. */
  *#measure(strategy: StrategyName, nodes: number): Steps<{ costs: Cost; crashes: Crash[] }> {
    const wanted = this.#settings.crashes;
    const each = Math.max(1, Math.min(wanted, Math.floor(nodes / membersPerCrash)));
    const clusters = Math.ceil(wanted / each);
    const rng = this.#rng.fork(`crashes ${nodes}`);
    const crashes: Crash[] = [];
    let costs: Cost | undefined;
    for (let i = 0; i < clusters; i++) {
      const cluster = yield* this.#warm(strategy, nodes, rng.fork(`cluster ${i}`).uint32(), 0);
      costs ??= yield* measureCost(cluster, windowIntervals[strategy] * this.#intervalMs);
      const count = Math.min(each, wanted - crashes.length);
      // All strategies get the same crashes at the same times.
      crashes.push(...(yield* measureCrashes(cluster, count, this.#intervalMs, rng.fork(`victims ${i}`))));
    }
    return { costs: costs!, crashes };
  }

  #theory(busiest: Plot, known: Plot): void {
    const report = this.#report;
    const missed = this.#settings.missed;
    for (const nodes of this.#sizes) {
      if (this.#names.includes("all-to-all") || this.#names.includes("central")) {
        const perSecond = 1000 / this.#intervalMs;
        report.series(busiest, "2 (N - 1)", "theory").points.push([nodes, 2 * (nodes - 1) * perSecond]);
        const silent = (silenceMs(this.#intervalMs, missed) - this.#intervalMs / 2) / 1000;
        report.series(known, "heartbeats, theory", "theory").points.push([nodes, silent]);
      }
      if (!this.#names.includes("swim")) continue;
      const suspicion = suspicionMinMs(this.#settings.suspicionMult, nodes, this.#intervalMs);
      const swim = this.#intervalMs * (Math.LN2 + 1) + suspicion;
      report.series(known, "swim, theory", "theory").points.push([nodes, swim / 1000]);
    }
  }

  // False alarms

  *#underLoss(): Generator<Progress, void, void> {
    const { lossNodes, lossMs } = this.#settings;
    const title = `False alarms under packet loss: ${lossNodes} nodes for ${lossMs / 1000} s`;
    const table = this.#report.table("false-alarms", title, [
      { key: "strategy", title: "strategy" },
      { key: "loss", title: "loss", digits: 3 },
      { key: "verdicts", title: "false verdicts" },
      { key: "episodes", title: "episodes" },
      { key: "accused", title: "members accused" },
      { key: "perMemberHour", title: "episodes per member and hour", digits: 3 },
      { key: "longestMs", title: "longest, ms" },
    ]);
    for (const loss of this.#losses) {
      for (const strategy of this.#names) {
        const seed = this.#rng.fork(`loss ${loss}`).uint32();
        const doing = `${strategy}, ${lossNodes} nodes, loss ${loss}`;
        const cluster = yield* this.#tracker.follow(doing, this.#warm(strategy, lossNodes, seed, loss), 1, 0);
        const steps = measureFalseAlarms(cluster, lossMs);
        const alarms = yield* this.#tracker.follow(doing, steps, lossMs, work(strategy, lossNodes));
        const { verdicts, episodes, accused, longestMs } = alarms;
        const perMemberHour = episodes / lossNodes / (lossMs / 3_600_000);
        table.rows.push({ strategy, loss, verdicts, episodes, accused, perMemberHour, longestMs });
      }
    }
  }

  // Faults

  *#inTrouble(): Generator<Progress, void, void> {
    const { troubleNodes, faultMs } = this.#settings;
    const title = `Faults: ${troubleNodes} nodes, each fault for ${faultMs / 1000} s`;
    const table = this.#report.table("trouble", title, [
      { key: "fault", title: "fault" },
      { key: "strategy", title: "strategy" },
      { key: "wrongMembers", title: "living members declared dead" },
      { key: "wrongVerdicts", title: "wrong verdicts" },
      { key: "views", title: "different views" },
      { key: "changes", title: "changed verdicts" },
      { key: "behaviour", title: "outcome" },
    ]);
    for (const fault of faultNames) {
      for (const strategy of this.#names) {
        const seed = this.#rng.fork(`trouble ${fault}`).uint32();
        const doing = `${strategy}, ${fault}`;
        const cluster = yield* this.#tracker.follow(doing, this.#warm(strategy, troubleNodes, seed, 0), 1, 0);
        const steps = measureFault(cluster, fault, faultMs);
        const facts = yield* this.#tracker.follow(doing, steps, faultMs, work(strategy, troubleNodes));
        if (fault === "node 0 dies") {
          const later = facts.crashes.slice(1);
          this.#noticedLater.set(strategy, `${later.filter(({ known }) => known > 0).length} of ${later.length}`);
        }
        table.rows.push({
          fault,
          strategy,
          wrongMembers: new Set(facts.wrong.map(({ member }) => member)).size,
          wrongVerdicts: facts.wrong.length,
          views: facts.views,
          changes: facts.changes,
          behaviour: behaviour(facts),
        });
      }
    }
  }

  *#warm(strategy: StrategyName, nodes: number, seed: number, loss: number): Steps<Cluster> {
    const { intervalMs, missed, phi, suspicionMult } = this.#settings;
    const cluster = createCluster({ strategy, seed, nodes, network: { loss }, intervalMs, missed, phi, suspicionMult });
    yield* advance(cluster, warmIntervals[strategy] * this.#intervalMs);
    return cluster;
  }

  #conclude(): void {
    const rowsOf = (name: string, strategy: StrategyName) =>
      this.#report.tables.find((table) => table.name === name)!.rows.filter((row) => row.strategy === strategy);
    for (const strategy of this.#names) {
      const cost = rowsOf("cost", strategy).at(-1)!;
      const detection = rowsOf("detection", strategy).slice(-1);
      const poolMessages = Number(cost.messages) * Number(cost.nodes);
      this.#report.conclusions.push(
        `With ${strategy}, ${cost.nodes} nodes send ${figure(poolMessages)} messages/s together (${growth[strategy]}), and the busiest ` +
          `node handles ${figure(cost.busiestMessages)}. A lost machine takes ${duration(detection, "everyoneMs", "ms")} to be known to all (median).`,
        ...shortfall(detection, "incomplete", "Lost machines that did not become known to all"),
      );
    }
    const noticed = this.#names.map((name) => `${this.#noticedLater.get(name)} with ${name}`);
    this.#report.conclusions.push(
      `Failures detected after the loss of node 0 (the master, if there is one): ${noticed.join(", ")}.`,
    );
    const alarms = this.#names.map((name) => `${rowsOf("false-alarms", name).at(-1)!.episodes} with ${name}`);
    const { lossNodes, lossMs } = this.#settings;
    this.#report.conclusions.push(
      `False alarms among ${lossNodes} nodes in ${lossMs / 1000} s at ${figure(100 * this.#losses.at(-1)!)} % loss: ${alarms.join(", ")}.`,
    );
  }

  #explain(): void {
    const { missed, phi, suspicionMult, troubleNodes } = this.#settings;
    const silence = silenceMs(this.#intervalMs, missed) / 1000;
    const arrivals = (phi * Math.LN10).toFixed(1);
    this.#report.notes.push(
      "Each crash here is the loss of a whole machine. Hearsay detects a crashed process sooner, because its host refuses connections.",
      `Each node sends one heartbeat or probe every ${this.#intervalMs / 1000} s. Central and all-to-all declare a node dead ` +
        `after a silence of ${silence} s (${missed} missed heartbeats plus half an interval). Gossip does so after ${arrivals} mean ` +
        `intervals without news (phi ${phi} under the exponential model t / (mean ln 10); Cassandra's 8 is 18.4). SWIM does so if a ` +
        `node answers no direct, indirect or TCP ping, and does not refute the suspicion (multiplier ${suspicionMult}).`,
      "The defaults give about equally many false alarms with 100 nodes and 10 % loss. Six heartbeats in a row are lost once in a " +
        "million times, and phi 4 was the lowest integer with as few alarms. SWIM keeps memberlist's LAN profile.",
      "Messages are datagrams. A stream (SWIM's push/pull or TCP ping) counts as two messages of the node that opened it. Bytes " +
        `are payload; headers add ${headerBytes} per datagram. SWIM's pings carry two names and an address, because its members can ` +
        "join and move. The other strategies use a fixed list, and their heartbeats carry no names.",
      "A gossip digest lists every member, and fills eleven datagrams at 1,000 nodes. So its messages grow with N, as its bytes " +
        "do.",
      `Faults with ${troubleNodes} nodes. "node 0 dies": node 0 is the central server and a seed of gossip; three more nodes die ` +
        `later. "link dies": node ${troubleNodes - 1} and node 0 cannot reach each other. "one-way link": packets from node ` +
        `${troubleNodes - 1} to node 0 are lost. "mute": all packets from node ${troubleNodes - 1} are lost. The outcome describes ` +
        "the verdicts at the end of the fault.",
    );
  }
}

/** Approximate effort to simulate one cluster, only for the progress. */
function work(strategy: StrategyName, nodes: number): number {
  const perNode = strategy === "all-to-all" ? nodes : strategy === "gossip" ? 10 + nodes / 2 : 10;
  return nodes * perNode;
}
