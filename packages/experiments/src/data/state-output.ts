/** Tables, plots and explanations of the `state` experiment. */

import type { Rng } from "@hearsay/core";
import type { Column, Plot, Report, Table } from "@hearsay/sim/report/report";
import { type Epidemic, roundsToShare, runEpidemic, theoryRounds, uninformedCurve } from "../spread/epidemic.ts";
import { shareMs, uninformedAt } from "../spread/spread-pool.ts";
import { duration, figure, range, shortfall, withLargest } from "../tools/phrases.ts";
import { mean, median, worst } from "../tools/quantile.ts";
import { type FullState, fullState, memberlistIntervalMs } from "./full-state.ts";
import type { Change, MapKind, StatePoint, StateWork } from "./state-measure.ts";

/** Number of runs of each synchronous epidemic. More runs give a steadier mean, and take longer. */
const epidemicRuns = 30;
/** Points of a curve per round. */
const pointsInRound = 4;
const mostRounds = 60;

const timeColumns: readonly Column[] = [
  { key: "halfMs", title: "50 %, ms" },
  { key: "mostMs", title: "99 %, ms" },
  { key: "everyoneMs", title: "100 %, ms" },
  { key: "worstMs", title: "worst, ms" },
];
const costColumns: readonly Column[] = [
  { key: "packets", title: "packets per node", digits: 1 },
  { key: "bytes", title: "bytes per node" },
  { key: "incomplete", title: "incomplete runs" },
];

export class StateOutput {
  readonly #report: Report;
  readonly #base: Omit<StateWork, "seed" | "nodes">;
  readonly #rng: Rng;
  readonly #rest: Table;
  readonly #changes: Table;
  readonly #growth: Plot;
  readonly #restPlot: Plot;
  #modes: Table | undefined;
  #curves: Plot | undefined;

  constructor(report: Report, base: Omit<StateWork, "seed" | "nodes">, rng: Rng) {
    this.#report = report;
    this.#base = base;
    this.#rng = rng;
    const seconds = base.syncIntervalMs / 1000;
    this.#rest = report.table("rest", "Traffic per node at rest, compared with exchanging the full state", [
      { key: "nodes", title: "nodes" },
      { key: "keys", title: "total keys" },
      { key: "stateKib", title: "full state, KiB", digits: 1 },
      { key: "packets", title: "packets/s", digits: 2 },
      { key: "bytes", title: "bytes/s", digits: 1 },
      { key: "fullEveryS", title: "full exchange every, s" },
      { key: "fullBytes", title: "bytes/s", digits: 1 },
      { key: "times", title: "ratio", digits: 1 },
      { key: "sameBytes", title: `full exchange every ${seconds} s: bytes/s` },
      { key: "sameTimes", title: "ratio" },
    ]);
    this.#changes = report.table("changes", "Time and traffic to spread one change", [
      { key: "nodes", title: "nodes" },
      { key: "map", title: "map" },
      ...timeColumns,
      { key: "ticks", title: "100 %, ticks", digits: 1 },
      { key: "log", title: "log2 of nodes", digits: 1 },
      ...costColumns,
      { key: "kib", title: "total KiB", digits: 1 },
      { key: "fullS", title: "full exchange: 100 %, s" },
      { key: "fullKib", title: "full exchange: KiB per node", digits: 1 },
    ]);
    this.#growth = report.plot(
      "growth",
      `One change: time to reach all nodes, latency ${base.latencyMs} ms`,
      { title: "nodes", scale: "log" },
      { title: "ms" },
    );
    this.#restPlot = report.plot(
      "rest",
      "Sent by each node while nothing changes",
      { title: "nodes", scale: "log" },
      { title: "bytes per second", scale: "log" },
    );
  }

  /** Sizes must be added in ascending order. */
  addSize(point: StatePoint): void {
    const { nodes, syncIntervalMs } = point.work;
    const scaled = this.#fullState(point, memberlistIntervalMs(nodes));
    this.#addRest(point, scaled, this.#fullState(point, syncIntervalMs));
    for (const map of ["own", "shared"] as const) this.#addChanges(point, map, scaled);
    this.#addTheory(point.work);
  }

  #addTheory({ nodes, gossipNodes, mode, latencyMs, syncIntervalMs }: StateWork): void {
    const add = (name: string, ms: number) =>
      this.#report.series(this.#growth, name, "theory").points.push([nodes, ms]);
    if (gossipNodes > 0) add("latency x log2 of nodes", latencyMs * Math.log2(nodes));
    else add(`${mode} in synchronous rounds`, syncIntervalMs * theoryRounds({ mode, nodes, fanout: 1, loss: 0 }, 1));
  }

  #fullState({ work, fullStateBytes }: StatePoint, intervalMs: number): FullState {
    return fullState(work.nodes, fullStateBytes, intervalMs, this.#rng);
  }

  #addRest({ work, restPackets, restBytes, fullStateBytes }: StatePoint, scaled: FullState, same: FullState): void {
    const { nodes, keysPerNode, syncIntervalMs } = work;
    this.#rest.rows.push({
      nodes,
      keys: nodes * keysPerNode + 1,
      stateKib: fullStateBytes / 1024,
      packets: restPackets,
      bytes: restBytes,
      fullEveryS: scaled.intervalMs / 1000,
      fullBytes: scaled.bytesPerNodeSecond,
      times: scaled.bytesPerNodeSecond / restBytes,
      sameBytes: same.bytesPerNodeSecond,
      sameTimes: same.bytesPerNodeSecond / restBytes,
    });
    const add = (name: string, bytes: number) => this.#report.series(this.#restPlot, name).points.push([nodes, bytes]);
    add("comparing hashes", restBytes);
    add("whole state, memberlist's interval", scaled.bytesPerNodeSecond);
    add(`whole state every ${syncIntervalMs / 1000} s`, same.bytesPerNodeSecond);
  }

  #addChanges({ work, changes }: StatePoint, map: MapKind, full: FullState): void {
    const { nodes } = work;
    const some = changes.filter((change) => change.map === map);
    const row = changeRow(some, nodes);
    const ticks = row.everyoneMs === null ? null : row.everyoneMs / this.#tickMs;
    this.#changes.rows.push({
      nodes,
      map,
      ...row,
      ticks,
      log: Math.log2(nodes),
      kib: (row.bytes * nodes) / 1024,
      fullS: full.everyoneMs / 1000,
      fullKib: full.bytesPerNode / 1024,
    });
    if (row.everyoneMs !== null) this.#report.series(this.#growth, `${map} key`).points.push([nodes, row.everyoneMs]);
  }

  get #tickMs(): number {
    const { gossipNodes, gossipIntervalMs, syncIntervalMs } = this.#base;
    return gossipNodes > 0 ? gossipIntervalMs : syncIntervalMs;
  }

  // Modes

  beginModes(nodes: number): void {
    this.#modes = this.#report.table("modes", `${nodes} nodes: anti-entropy modes without and with gossip`, [
      { key: "mode", title: "mode" },
      { key: "gossip", title: "gossip" },
      ...timeColumns,
      { key: "rounds", title: "100 %, rounds", digits: 1 },
      { key: "theory", title: "in synchronous rounds", digits: 1 },
      ...costColumns,
    ]);
    this.#curves = this.#report.plot(
      "modes",
      `${nodes} nodes: share without a change, anti-entropy alone`,
      { title: "rounds after it was written" },
      { title: "share without it", scale: "log" },
    );
  }

  addMode({ work, changes }: StatePoint): void {
    const { nodes, mode, gossipNodes, syncIntervalMs } = work;
    const row = changeRow(changes, nodes);
    const alone = gossipNodes === 0;
    const epidemic: Epidemic = { mode, nodes, fanout: 1, loss: 0 };
    this.#modes?.rows.push({
      mode,
      gossip: alone ? "off" : "on",
      ...row,
      rounds: row.everyoneMs === null ? null : row.everyoneMs / syncIntervalMs,
      theory: alone ? this.#synchronous(epidemic) : null,
    });
    if (alone && this.#curves !== undefined) this.#addCurve(this.#curves, work, changes, epidemic);
  }

  #synchronous(epidemic: Epidemic): number | null {
    const { nodes, mode } = epidemic;
    const rounds = Array.from({ length: epidemicRuns }, (_, i) =>
      roundsToShare(runEpidemic(epidemic, this.#rng.fork(`${mode} ${i}`)), nodes, 1),
    );
    return median(rounds.filter((count) => count !== undefined));
  }

  /** Draws the mean over all changes and the recurrence, down to less than one node. */
  #addCurve(
    plot: Plot,
    { nodes, mode, syncIntervalMs }: StateWork,
    changes: readonly Change[],
    epidemic: Epidemic,
  ): void {
    const { points } = this.#report.series(plot, mode);
    for (let i = 0; i <= mostRounds * pointsInRound; i++) {
      const ms = (i * syncIntervalMs) / pointsInRound;
      const share = mean(changes.map((change) => uninformedAt(change, nodes, ms)))!;
      if (share <= 0) break;
      points.push([i / pointsInRound, share]);
    }
    const theory = this.#report.series(plot, `${mode}, synchronous`, "theory").points;
    for (const [round, share] of uninformedCurve(epidemic, mostRounds).entries()) {
      if (share < 1 / nodes) break;
      theory.push([round, share]);
    }
  }

  // Explanations

  conclude(): void {
    const rest = this.#rest.rows.at(-1)!;
    const changes = withLargest(this.#changes.rows, "nodes");
    this.#report.conclusions.push(
      `A change takes ${duration(changes, "everyoneMs", "ms")} to reach all ${rest.nodes} nodes (medians) if a packet takes ` +
        `${this.#base.latencyMs} ms, and costs each node ${range(changes, "bytes")} bytes.`,
      ...shortfall(changes, "incomplete", "Changes that did not reach all nodes"),
      `At rest, a node sends ${figure(rest.bytes)} bytes/s. Exchanging the full state every ${rest.fullEveryS} s would cost ` +
        `${figure(rest.fullBytes)} bytes/s.`,
    );
  }

  explain(): void {
    const { gossipNodes, gossipIntervalMs, syncIntervalMs, keysPerNode, valueBytes, changes } = this.#base;
    const tick = gossipNodes > 0 ? `the gossip interval, ${gossipIntervalMs} ms` : `a round, ${syncIntervalMs} ms`;
    this.#report.notes.push(
      `Every node has ${keysPerNode} keys with values of ${valueBytes} bytes, and starts with the keys of all nodes and one ` +
        `shared key. Times are medians of ${changes} changes. Packets and bytes are means of the traffic beyond that at rest, until ` +
        `the last node has confirmed the change. A tick is ${tick}. Bytes exclude UDP and IP headers.`,
      "With gossip, a write waits for a twentieth of a tick, and then takes one packet's delay for each hop between neighbours. " +
        "The number of hops grows with the logarithm of the number of nodes.",
      "Full exchange: calculated, not simulated. The size is that of one encoded message with all data. Each node starts one " +
        "exchange per interval and answers one on average, which costs 2 x size / interval. memberlist's interval is 30 s, plus 30 " +
        "s for each doubling above 32 members, rounded up. A change needs one interval per round of a push-pull epidemic with one " +
        `partner (median of ${epidemicRuns}).`,
      `Modes: own and shared keys together. A round is the mean time between two exchanges that a node starts, ${syncIntervalMs} ` +
        "ms. Nodes are not synchronised, so a node can forward a change within the same round. The curves are means over all " +
        "changes; the dashed ones are the recurrences for synchronous rounds.",
    );
  }
}

function changeRow(changes: readonly Change[], nodes: number) {
  const ms = (share: number) => changes.flatMap((change) => shareMs(change, nodes, share) ?? []);
  return {
    halfMs: median(ms(0.5)),
    mostMs: median(ms(0.99)),
    everyoneMs: median(ms(1)),
    worstMs: worst(ms(1)),
    packets: mean(changes.map(({ packets }) => packets / nodes)) ?? 0,
    bytes: mean(changes.map(({ bytes }) => bytes / nodes)) ?? 0,
    incomplete: changes.length - ms(1).length,
  };
}
