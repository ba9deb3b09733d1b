// @ts-check
/**
 * Wrong failures with and without `hostGraceMs: 500`, in the simulator.
 *
 *   node bench/hosts-sim.mjs faults                                              slow members and one-way links
 *   node bench/hosts-sim.mjs loss [--percent 5] [--seeds 24] [--minutes 60]    lost packets
 */
import { parseArgs } from "node:util";
import { build } from "../scripts/build.mjs";

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    percent: { type: "string", default: "5" },
    seeds: { type: "string", default: "24" },
    minutes: { type: "string", default: "60" },
  },
});
await build();
const { Rng } = await import("@hearsay/core");
const { hearsayPool } = await import("../packages/experiments/dist/tools/machines.js");
const { drawn, slowDown } = await import("../packages/experiments/dist/tools/slow-members.js");
const row = (/** @type {unknown[]} */ ...cells) => console.log(`| ${cells.join(" | ")} |`);

/**
 * Counts how often a member is declared failed. The reports of all observers about one incarnation count once.
 * @param {Parameters<typeof hearsayPool>[0]} options
 * @param {number} hostGraceMs
 * @param {(pool: ReturnType<typeof hearsayPool>) => Set<number> | undefined} play returns the members whose failures are right
 */
function wrongFailures(options, hostGraceMs, play) {
  const pool = hearsayPool(options, { hostGraceMs, isWhole: true });
  pool.world.run(15_000);
  /** @type {Map<string, { index: number, isByHost: boolean }>} */
  const failures = new Map();
  pool.world.onEvent = ({ machine }, event) => {
    if (event.type !== "member-failed") return;
    const { name } = event.member;
    const incarnation = machine.swim.member(name)?.incarnation;
    const isByHost = machine.serf
      .why(name)
      .some((one) => one.type === "host-silent" && one.incarnation === incarnation);
    const key = `${name} ${incarnation}`;
    failures.set(key, { index: Number(name.slice(5)), isByHost: isByHost || failures.get(key)?.isByHost === true });
  };
  const spared = play(pool);
  const all = [...failures.values()];
  return {
    wrong: all.filter(({ index }) => !spared?.has(index)).length,
    byHost: all.filter((one) => one.isByHost).length,
  };
}

/** Prints a row with the sums over these seeds.
 *  @param {string} title
 *  @param {number[]} seeds
 *  @param {Omit<Parameters<typeof hearsayPool>[0], "seed">} options
 *  @param {Parameters<typeof wrongFailures>[2]} play */
function compare(title, seeds, options, play) {
  const sums = (/** @type {number} */ hostGraceMs) => {
    const total = { wrong: 0, byHost: 0 };
    for (const seed of seeds) {
      const { wrong, byHost } = wrongFailures({ ...options, seed }, hostGraceMs, play);
      console.error(`${title}, hostGraceMs ${hostGraceMs}, seed ${seed}: ${wrong} wrong, ${byHost} by a silent host`);
      total.wrong += wrong;
      total.byHost += byHost;
    }
    return total;
  };
  const on = sums(500);
  row(title, sums(0).wrong, on.wrong, on.byHost);
}

const head =
  "| fault | wrong failures, option off | option on | failures by a silent host |\n| --- | ---: | ---: | ---: |";

function faults() {
  console.log(head);
  const seeds = [1, 2, 3, 4, 5];
  // The default interval runs of the experiment `lifeguard`, in its configuration "Lifeguard".
  const config = { awarenessMaxMult: 9, suspicionMult: 5, suspicionMaxTimeoutMult: 6 };
  for (const count of [4, 12, 24]) {
    compare(
      `\`lifeguard\`: ${count} of 128 members are slow, 5 × 2 min`,
      seeds,
      { nodes: 128, config },
      ({ world, nodes }) => {
        const slow = drawn(nodes.length, count, new Rng(world.seed));
        const slowNodes = nodes.filter(({ index }) => slow.has(index));
        slowDown(world, slowNodes, { durationMs: 16_384, intervalMs: 64 }, world.now + 120_000);
        world.run(132_000);
        return slow;
      },
    );
  }
  for (const percent of [10, 30]) {
    compare(`${percent} % of the links among 30 members are cut one way, 5 × 2 min`, seeds, { nodes: 30 }, (pool) => {
      const { world, nodes } = pool;
      const rng = new Rng(world.seed);
      for (const a of nodes) {
        for (const b of nodes.slice(a.index + 1)) {
          if (rng.below(100) >= percent) continue;
          if (rng.below(2) === 0) world.network.cut(a, b);
          else world.network.cut(b, a);
        }
      }
      world.run(120_000);
      return undefined;
    });
  }
}

function loss() {
  console.log(head);
  const seeds = Array.from({ length: Number(flags.seeds) }, (_, i) => i + 1);
  compare(
    `${flags.percent} % loss, 100 members, ${seeds.length} × ${flags.minutes} min`,
    seeds,
    { nodes: 100 },
    ({ world }) => {
      world.network.set({ loss: Number(flags.percent) / 100 });
      world.run(Number(flags.minutes) * 60_000);
      return undefined;
    },
  );
}

const part = new Map(Object.entries({ faults, loss })).get(positionals[0] ?? "");
if (!part) throw new Error("name a part: faults or loss");
part();
