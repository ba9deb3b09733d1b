/** The promises of docs/guides/scheduled-jobs.md, through the public API. */
import { type HearsayNode, rendezvous } from "hearsay";
import { type ScheduleOptions, schedule } from "hearsay/app";
import { expect, test } from "vitest";
import { poolWith, sleep } from "../../ring/node/testing/documents.ts";

async function setUp(ticks: ScheduleOptions, runMs: number, { seed = 1, nodes = 3, more = {} } = {}) {
  const { pool, warnings, options } = await poolWith("job-failed", nodes, seed, more);
  const runs: { node: HearsayNode; tick: number; began: number; ended?: number; isAborted?: boolean }[] = [];
  const register = (node: HearsayNode) =>
    schedule(node, "job", ticks, async ({ time, signal }) => {
      const run = { node, tick: time.getTime(), began: pool.now() };
      runs.push(run);
      await Promise.race([sleep(node, runMs), new Promise((end) => signal.addEventListener("abort", end))]);
      Object.assign(run, { ended: pool.now(), isAborted: signal.aborted });
    });
  const finished = () => runs.filter(({ isAborted }) => isAborted === false).map(({ tick }) => tick);
  const gaps = () => [...new Set(finished().flatMap((tick, i, all) => (i > 0 ? tick - all[i - 1]! : [])))];
  const overlaps = () => runs.filter(({ began }, i) => i > 0 && !(runs[i - 1]!.ended! <= began)).length;
  async function nextRun() {
    const count = runs.length;
    await pool.until(() => runs.length > count, "3m");
    return runs[count]!;
  }
  /** The nodes in the order in which they own the job. */
  const ranked = rendezvous(
    "job",
    pool.nodes.map(({ name }) => name),
    nodes,
  ).map((name) => pool.nodes.find((node) => node.name === name)!);
  return { pool, warnings, options, runs, register, finished, gaps, overlaps, nextRun, ranked };
}

test.each([1, 2])("each tick finishes once through deploys: seed %i", async (seed) => {
  const { pool, options, register, finished, gaps, overlaps } = await setUp({ everyMs: 3000 }, 700, { seed });
  pool.nodes.forEach(register);
  for (let i = 0; i < 12; i += 2) {
    await pool.advance(2000 + 170 * i);
    register(await pool.add(options));
    register(await pool.add(options));
    await pool.until(Promise.all([pool.nodes[i]!.leave(), pool.nodes[i + 1]!.leave()]));
  }
  expect([gaps(), overlaps(), finished()[0]! % 3000]).toEqual([[3000], 0, 0]);
});

test.each([3, 36])("%i members that register at once run the latest missed tick once", async (nodes) => {
  const { pool, register, finished } = await setUp({ everyMs: 5000 }, 10, { nodes });
  await pool.advance(5100 - (pool.now() % 5000));
  const first = register(pool.nodes[0]!);
  await pool.advance("3s");
  await pool.until(first.close());
  await pool.advance(15_100 - (pool.now() % 5000));
  const latest = pool.now() - (pool.now() % 5000);
  pool.nodes.forEach(register);
  await pool.advance("4s");
  expect([finished(), pool.nodes[0]!.shared.entries()]).toEqual([[latest], []]);
});

test.each([false, true])("a join aborts no long run; cut pair: %s", async (isCut) => {
  const { pool, register, nextRun, ranked, overlaps } = await setUp({ everyMs: 60_000 }, 45_000);
  if (isCut) pool.cut(pool.nodes.indexOf(ranked[0]!), pool.nodes.indexOf(ranked[1]!));
  register(ranked[1]!);
  const first = await nextRun();
  register(ranked[0]!);
  const second = await nextRun();
  expect([first.isAborted, second.node.name, second.tick - first.tick, overlaps()]).toEqual([
    false,
    ranked[0]!.name,
    60_000,
    0,
  ]);
});

test.each([
  ["a short leave", 0],
  ["a crash", 0],
  ["a long leave", 60_000],
])("after %s during a run, the next tick is %i ms later", async (end, gap) => {
  const { pool, register, nextRun, overlaps, warnings } = await setUp({ everyMs: 60_000 }, 15_000);
  pool.nodes.forEach(register);
  const { node, tick } = await nextRun();
  if (end === "a crash") pool.crash(pool.nodes.indexOf(node));
  else void node.leave(gap > 0 ? { timeoutMs: 30_000 } : {});
  expect([(await nextRun()).tick - tick, overlaps(), warnings]).toEqual([gap, 0, []]);
});

test("a paused owner repeats no tick that its successor has run", async () => {
  const { pool, register, nextRun, finished, runs } = await setUp({ everyMs: 7000 }, 10);
  pool.nodes.forEach(register);
  const { node } = await nextRun();
  await pool.advance("2s");
  pool.pause(pool.nodes.indexOf(node), "30s");
  await pool.advance("50s");
  expect(finished()).toEqual([...new Set(finished())]);
  expect([runs[1]!.node === node, runs.at(-1)!.node === node]).toEqual([false, true]);
});

test("an error is reported, and finishes its tick", async () => {
  const { pool, warnings } = await setUp({ everyMs: 1 }, 0);
  const ticks = [3000, 5000].map((ms) => new Date(pool.now() + ms));
  for (const node of pool.nodes)
    schedule(node, "bad", { next: (after) => ticks.find((tick) => tick > after) }, () =>
      Promise.reject(new Error("no")),
    );
  await pool.advance("20s");
  expect(warnings).toEqual(
    ticks.map((tick) => `the job "bad" failed in its run scheduled for ${tick.toISOString()}: no`),
  );
});

test("a function that ignores its argument is refused, and one without further ticks is not", async () => {
  const { pool } = await setUp({ everyMs: 1 }, 0, { nodes: 1 });
  const add = (next: () => Date | null) => schedule(pool.nodes[0]!, "job", { next }, () => {});
  expect(() => add(() => new Date(pool.now() + 1000))).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  expect(() => add(() => null)).not.toThrow();
});

test("a member runs 40 jobs, and refuses a taken name and jobs that do not fit its tags", async () => {
  const { pool } = await setUp({ everyMs: 1 }, 0);
  const ran = new Set<number>();
  const add = (i: number) => schedule(pool.nodes[0]!, `job-${i}`, { everyMs: 1000 }, () => ran.add(i));
  for (let i = 0; i < 40; i++) add(i);
  await pool.until(() => ran.size === 40, "3s");
  expect(() => add(0)).toThrow(expect.objectContaining({ code: "ALREADY_OPEN" }));
  expect(() => Array.from({ length: 20 }, (_, i) => add(40 + i))).toThrow(
    expect.objectContaining({ code: "TAGS_TOO_LARGE" }),
  );
  await pool.until(pool.nodes[0]!.leave(), "2s");
});
