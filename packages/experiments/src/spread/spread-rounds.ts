/**
 * The part of `spread` that counts rounds: pure epidemics and their theory, by pool size and round by round, compared
 * with the simulated pools.
 */

import type { Rng } from "@hearsay/core";
import type { Steps } from "@hearsay/sim/report/experiment";
import type { Plot, Report, Table } from "@hearsay/sim/report/report";
import { mean, median, worst } from "../tools/quantile.ts";
import {
  type Epidemic,
  epidemicModes,
  formulaRounds,
  nextUninformed,
  roundsToShare,
  runEpidemic,
  theoryRounds,
  uninformedCurve,
  waveResidue,
} from "./epidemic.ts";
import { type Broadcast, shareMs, uninformedAt } from "./spread-pool.ts";

/** The broadcasts in one simulated pool. */
export interface PoolPoint {
  readonly nodes: number;
  readonly gossipNodes: number;
  readonly gossipIntervalMs: number;
  readonly broadcasts: readonly Broadcast[];
}

/** Most points of a pool's curve, which otherwise ends when all nodes have the update. */
const mostRounds = 100;
/** Rounds whose uninformed share a conclusion quotes. */
const quotedRounds = 4;

export class SpreadRounds {
  readonly #report: Report;
  readonly #rng: Rng;
  readonly #gossipNodes: number;
  readonly #loss: number;
  readonly #runs: number;
  readonly #table: Table;
  readonly #growth: Plot;

  /** @param runs number of seeds for each epidemic */
  constructor(report: Report, rng: Rng, gossipNodes: number, loss: number, runs: number) {
    this.#report = report;
    this.#rng = rng;
    this.#gossipNodes = gossipNodes;
    this.#loss = loss;
    this.#runs = runs;
    this.#table = report.table(
      "rounds",
      `Rounds to inform the nodes in a synchronous epidemic (medians of ${runs}), and theory`,
      [
        { key: "nodes", title: "nodes" },
        { key: "mode", title: "mode" },
        { key: "fanout", title: "fan-out" },
        { key: "half", title: "50 %", digits: 1 },
        { key: "most", title: "99 %", digits: 1 },
        { key: "everyone", title: "100 %", digits: 1 },
        { key: "worst", title: "100 %, worst" },
        { key: "recurrence", title: "100 %, recurrence", digits: 1 },
        { key: "formula", title: "100 %, formula", digits: 1 },
      ],
    );
    this.#growth = report.plot(
      "growth",
      "Rounds until everyone knows, over the size of the pool",
      { title: "nodes", scale: "log" },
      { title: "rounds until 100 % know" },
    );
  }

  /** Adds the epidemics for one size. Sizes must be added in ascending order. */
  *addSize(nodes: number): Steps {
    for (const epidemic of this.#epidemics(nodes)) {
      yield 0;
      const histories = this.#histories(epidemic);
      const rounds = (share: number) => histories.flatMap((history) => roundsToShare(history, nodes, share) ?? []);
      const everyone = median(rounds(1));
      const recurrence = theoryRounds(epidemic, 1);
      this.#table.rows.push({
        nodes,
        mode: epidemic.mode,
        fanout: epidemic.fanout,
        half: median(rounds(0.5)),
        most: median(rounds(0.99)),
        everyone,
        worst: worst(rounds(1)),
        recurrence,
        formula: formulaRounds(epidemic) ?? null,
      });
      this.#point(nameOf(epidemic), nodes, everyone);
      this.#report.series(this.#growth, `${nameOf(epidemic)}, recurrence`, "theory").points.push([nodes, recurrence]);
    }
  }

  addPool({ nodes, gossipIntervalMs, broadcasts }: PoolPoint): void {
    const everyone = median(everyoneMs(broadcasts, nodes));
    this.#point("real pool, hops", nodes, median(broadcasts.map(({ hops }) => hops)));
    this.#point("real pool, gossip intervals", nodes, everyone === null ? null : everyone / gossipIntervalMs);
  }

  /** Shares without the update after each round of the epidemics, and after each gossip interval of the pool. */
  uninformed(deep: PoolPoint): void {
    const { nodes } = deep;
    const epidemics = this.#epidemics(nodes);
    const columns = epidemics.flatMap((epidemic) => {
      const measured = this.#meanCurve(epidemic);
      const theory = uninformedCurve(epidemic, measured.length - 1);
      const name = nameOf(epidemic);
      return [
        { key: keyOf(epidemic), name, kind: "measured", curve: measured },
        { key: `${keyOf(epidemic)}Recurrence`, name: `${name}, recurrence`, kind: "theory", curve: theory },
      ] as const;
    });
    const pool = poolCurve(deep);
    const all = [
      ...columns,
      { key: "pool", name: "real pool, by gossip intervals", kind: "measured", curve: pool },
      { key: "poolTheory", name: "one wave, then push", kind: "theory", curve: this.#waveCurve(nodes, pool.length) },
    ] as const;
    const table = this.#report.table(
      "uninformed",
      `Share of uninformed nodes after each round, ${nodes} nodes (means)`,
      [{ key: "round", title: "round" }, ...all.map(({ key, name }) => ({ key, title: name, digits: 4 }))],
    );
    const plot = this.#report.plot(
      "uninformed",
      `Still uninformed after each round, ${nodes} nodes`,
      { title: "round" },
      { title: "share still without it", scale: "log" },
    );
    const rounds = all.reduce((most, { curve }) => Math.max(most, curve.length), 0);
    for (let round = 0; round < rounds; round++) {
      const cells = all.map(({ key, curve }) => [key, curve[round] ?? null] as const);
      table.rows.push({ round, ...Object.fromEntries(cells) });
    }
    for (const { name, kind, curve } of all) {
      // Values below a hundredth of one member are not visible, and 0 has no logarithm.
      const shown = [...curve.entries()].filter(([, u]) => u >= 0.01 / nodes);
      this.#report.series(plot, name, kind).points.push(...shown);
    }
  }

  /** Compares the epidemics of one size in a sentence. */
  conclusion(nodes: number): string {
    const modes = this.#table.rows
      .filter((row) => row.nodes === nodes)
      .map((row) => `${row.everyone ?? "more than simulated"} by ${row.mode} with fan-out ${row.fanout}`);
    return `Synchronous rounds until all know: ${modes.join(", ")}.`;
  }

  /** Says in a sentence how the rounds of push grow with the pool. */
  growthConclusion(): string {
    const sizes = this.#table.rows
      .filter(({ mode, fanout }) => mode === "push" && fanout === this.#gossipNodes)
      .map((row) => `${row.everyone ?? "more than simulated"} for ${row.nodes} nodes`);
    return `Rounds of push with fan-out ${this.#gossipNodes}, by pool size: ${sizes.join(", ")}.`;
  }

  /** Gives the uninformed share of push in a sentence, for the last rounds before all nodes know. */
  uninformedConclusion(nodes: number): string {
    const epidemic: Epidemic = { mode: "push", nodes, fanout: this.#gossipNodes, loss: this.#loss };
    const curve = uninformedCurve(epidemic, Math.min(mostRounds, Math.ceil(theoryRounds(epidemic, 1))));
    const shares = [...curve.entries()]
      .slice(-quotedRounds)
      .map(([round, share]) => `${Number((100 * share).toPrecision(2))} % after round ${round}`);
    return `By the recurrence, the chance that such a push has missed a given node of ${nodes} is ${shares.join(", ")}.`;
  }

  /** All modes with one partner per round, as in the textbooks, and push with the pool's fan-out. */
  #epidemics(nodes: number): Epidemic[] {
    const all: Epidemic[] = epidemicModes.map((mode) => ({ mode, nodes, fanout: 1, loss: this.#loss }));
    if (this.#gossipNodes > 1) all.push({ mode: "push", nodes, fanout: this.#gossipNodes, loss: this.#loss });
    return all;
  }

  #histories(epidemic: Epidemic): number[][] {
    const rng = this.#rng.fork(`epidemic ${epidemic.mode} ${epidemic.nodes} ${epidemic.fanout}`);
    return Array.from({ length: this.#runs }, (_, i) => runEpidemic(epidemic, rng.fork(`run ${i}`)));
  }

  #meanCurve(epidemic: Epidemic): number[] {
    const { nodes } = epidemic;
    const histories = this.#histories(epidemic);
    const length = histories.reduce((most, history) => Math.max(most, history.length), 0);
    return Array.from(
      { length },
      (_, round) => mean(histories.map((history) => 1 - (history[round] ?? nodes) / nodes)) ?? 0,
    );
  }

  /** Theory of gossip on demand: one wave within the first interval, then rounds of push by all nodes that it reached. */
  #waveCurve(nodes: number, length: number): number[] {
    const epidemic: Epidemic = { mode: "push", nodes, fanout: this.#gossipNodes, loss: this.#loss };
    const curve = [1 - 1 / nodes];
    for (let u = waveResidue(this.#gossipNodes, this.#loss); curve.length < length && u < 1; ) {
      curve.push(u);
      u = nextUninformed(epidemic, u);
    }
    return curve;
  }

  #point(series: string, nodes: number, value: number | null): void {
    if (value !== null) this.#report.series(this.#growth, series).points.push([nodes, value]);
  }
}

/** Times until all nodes had the update, for the broadcasts that reached all: ms. */
function everyoneMs(broadcasts: readonly Broadcast[], nodes: number): number[] {
  return broadcasts.flatMap((broadcast) => shareMs(broadcast, nodes, 1) ?? []);
}

/** Mean share without the update at each multiple of the gossip interval, until all nodes have it. */
function poolCurve({ nodes, gossipIntervalMs, broadcasts }: PoolPoint): number[] {
  const curve: number[] = [];
  while (curve.length <= mostRounds && curve.at(-1) !== 0) {
    const ms = curve.length * gossipIntervalMs;
    // The source has sent to some nodes before the first interval ends. The curve nevertheless begins with the source
    // alone, as in theory.
    curve.push(
      curve.length === 0
        ? 1 - 1 / nodes
        : (mean(broadcasts.map((broadcast) => uninformedAt(broadcast, nodes, ms))) ?? 0),
    );
  }
  return curve;
}

function nameOf({ mode, fanout }: Epidemic): string {
  return `${mode}, fan-out ${fanout}`;
}

function keyOf({ mode, fanout }: Epidemic): string {
  return `${mode === "push-pull" ? "pushPull" : mode}${fanout}`;
}
