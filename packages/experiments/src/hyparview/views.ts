/**
 * Broadcasts over partial views (HyParView) after many members have failed at once: the experiment of the paper's section 5.2
 * (Leitão, Pereira, Rodrigues 2007). Members join one after the other through the same contact and exchange peers for some rounds.
 * Then a share of them fails, and random others send broadcasts, without further exchanges in between.
 */

import { Rng } from "@hearsay/core";
import type { Progress } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { range, withLargest } from "../tools/phrases.ts";
import { mean, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { sample, viewDefaults } from "./partial-views.ts";
import { type Overlay, overlayOf, ViewsPool } from "./views-pool.ts";

const declared = {
  nodes: setting.integer("members", 10_000, [10, 100_000]),
  failed: setting.list("shares of the members that fail", "0.1,0.2,0.3,0.4,0.5,0.6,0.7,0.8,0.9,0.95", [0, 0.99]),
  broadcasts: setting.integer("broadcasts after the failure", 100, [1, 10_000]),
  rounds: setting.integer("exchanges of peers before the failure", 50, [0, 1000]),
  tree: setting.flag("send broadcasts through a tree (Plumtree), not over all links", false),
  active: setting.integer("most neighbours of a member", viewDefaults.activeSize, [2, 100]),
  passive: setting.integer("most replacements that a member knows", viewDefaults.passiveSize, [1, 1000]),
};

type Values = ValuesOf<typeof declared>;

export const views = defineExperiment({
  name: "views",
  summary:
    "partial views (HyParView): the members that broadcasts reach after 10 to 95 % of the pool have failed at once",
  settings: declared,
  run,
});

/** Broadcasts in the plot of the recovery. */
const plotted = 10;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { nodes, rounds, broadcasts, failed: shares } = settings;
  const sizes = { ...viewDefaults, activeSize: settings.active, passiveSize: settings.passive };
  const rng = new Rng(runSeed(report.seed, "views"));

  const pool = new ViewsPool(sizes, false, rng);
  for (let i = 0; i < nodes; i++) {
    pool.join();
    if (i % 1000 === 0) yield { share: (0.05 * i) / nodes, doing: "members join" };
  }
  for (let i = 0; i < rounds; i++) {
    pool.shuffle();
    yield { share: 0.05 + (0.45 * i) / rounds, doing: "members exchange peers" };
  }
  addOverlay(report, overlayOf(pool, rng));

  const table = report.table("views", `Broadcasts after failures among ${nodes} members`, [
    { key: "failedPercent", title: "failed, %" },
    { key: "meanPercent", title: "members reached, mean, %", digits: 2 },
    { key: "firstPercent", title: "first broadcast, %", digits: 2 },
    { key: "lastPercent", title: "last broadcast, %", digits: 2 },
    { key: "copies", title: "copies per member, mean", digits: 2 },
    { key: "lastCopies", title: "copies, last broadcast", digits: 2 },
    { key: "hops", title: "max hops" },
    { key: "alone", title: "isolated members" },
  ]);
  const byShare = report.plot(
    "reliability",
    "Members reached after failures",
    { title: "failed, %" },
    { title: "reached, %" },
  );
  const byNumber = report.plot(
    "recovery",
    "Members reached by each broadcast after the failure, by failed members",
    { title: "broadcast" },
    { title: "reached, %" },
  );
  const known = pool.members.map((member) => member!.views);
  for (const [i, share] of shares.entries()) {
    const rest = new ViewsPool(sizes, settings.tree, rng, known);
    const order = sample([...known.keys()], nodes, rng);
    const failed = Math.min(nodes - 1, Math.round(share * nodes));
    rest.fail(order.slice(0, failed));
    const living = order.slice(failed);
    const reached: number[] = [];
    const copies: number[] = [];
    const hops: number[] = [];
    for (let sent = 0; sent < broadcasts; sent++) {
      const result = rest.broadcast(living[rng.below(living.length)]!);
      reached.push((100 * result.reached) / living.length);
      copies.push(result.copies / result.reached);
      hops.push(result.hops);
      if (sent % 10 === 0) {
        yield { share: 0.5 + (0.5 * (i + sent / broadcasts)) / shares.length, doing: `${100 * share} % failed` };
      }
    }
    table.rows.push({
      failedPercent: 100 * share,
      meanPercent: mean(reached),
      firstPercent: reached[0]!,
      lastPercent: reached.at(-1)!,
      copies: mean(copies),
      lastCopies: copies.at(-1)!,
      hops: worst(hops),
      alone: living.filter((index) => rest.members[index]!.views.active.length === 0).length,
    });
    report.series(byShare, "measured").points.push([100 * share, mean(reached)!]);
    const recovery = report.series(byNumber, `${100 * share} %`).points;
    for (const [at, percent] of reached.slice(0, plotted).entries()) recovery.push([at + 1, percent]);
  }
  report.conclusions.push(...conclusions(table.rows));
}

function conclusions(rows: readonly Row[]): string[] {
  const hardest = withLargest(rows, "failedPercent");
  const others = rows.filter((row) => !hardest.includes(row));
  return [others, hardest]
    .filter((some) => some.length > 0)
    .map(
      (some) =>
        `After ${range(some, "failedPercent")} % of the members fail at once, broadcasts reach ${range(some, "meanPercent")} % of the survivors (means).`,
    );
}

function addOverlay(report: Report, overlay: Overlay): void {
  const table = report.table("overlay", "The overlay before the failure", [
    { key: "neighbours", title: "neighbours, mean", digits: 2 },
    { key: "fullPercent", title: "full active views, %", digits: 1 },
    { key: "clustering", title: "clustering coefficient", digits: 5 },
    { key: "path", title: "shortest path, mean", digits: 2 },
    { key: "unreached", title: "unconnected members" },
  ]);
  table.rows.push({ ...overlay });
  report.notes.push(
    "Reached: share of the running members that receive a broadcast. Neighbours of a failed member notice the end of its connection while the first broadcast is on its way.",
  );
}
