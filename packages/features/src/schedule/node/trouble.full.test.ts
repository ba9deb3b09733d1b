/** Jobs that end their process, fail, hang or change their schedule, through the public API. */
import { activityOf } from "@hearsay/node/activity";
import { SeedRounds } from "@hearsay/node/engine/seed-rounds";
import type { HearsayNode } from "hearsay";
import { schedule, type Tick } from "hearsay/app";
import type { TestNodeOptions } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { poolWith, sleep } from "../../ring/node/testing/documents.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const givenUp = expect.stringContaining("gave up after two attempts");
const withFile = { stateFile: "/state" };

const never = () => new Promise(() => {});
const aborted = ({ signal }: Tick) => new Promise((end) => signal.addEventListener("abort", end));
const reasonsOf = (nodes: readonly HearsayNode[]) =>
  nodes.flatMap((node) => node.health().reasons.flatMap(({ code }) => (code.startsWith("job") ? code : [])));
const metricOf = (node: HearsayNode, name: string) =>
  node
    .metrics()
    .flatMap(({ samples }) => samples)
    .find((one) => one.name === `hearsay_job_${name}`)!.value;
const rowsOf = (node: HearsayNode) => activityOf(node)!.read().features.schedule;

/** The job's first tick is due in 5 s. */
async function setUp(nodes: number, { everyMs = DAY, more = {} as TestNodeOptions } = {}) {
  const { pool, warnings, options } = await poolWith("job-failed", nodes, 1, more);
  const due = pool.now() + 5000;
  const runs: { index: number; tick: number }[] = [];
  const job = { shiftMs: 0, run: (_index: number, _tick: Tick): unknown => undefined };
  function register(node: HearsayNode) {
    const [index, origin] = [pool.nodes.indexOf(node), due + job.shiftMs];
    const next = (after: Date) => new Date(origin + everyMs * (Math.floor((Number(after) - origin) / everyMs) + 1));
    return schedule(node, "job", { next }, (tick) => {
      runs.push({ index, tick: Number(tick.time) - due });
      return job.run(index, tick);
    });
  }
  const restart = async (index: number) => register(await pool.restart(index));
  /** Resolves to the index of the member that has begun the run with this number. */
  const runner = (count: number) => pool.until(() => runs.length >= count, "2m").then(() => runs[count - 1]!.index);
  /** Sets all clocks to this time after the first tick. */
  function skipTo(ms: number) {
    for (const index of pool.nodes.keys()) pool.setClock(index, due + ms - pool.now());
    return pool.advance("5s");
  }
  const ticks = () => runs.map(({ tick }) => tick);
  return { pool, warnings, options, due, job, register, restart, runner, skipTo, ticks };
}

test.each([
  { nodes: 4, workers: 4, downMs: 5000 },
  { nodes: 4, workers: 4, downMs: 1 },
  { nodes: 2, workers: 2, downMs: 1 },
  { nodes: 6, workers: 1, downMs: 1 },
  { nodes: 1, workers: 1, downMs: 1, more: withFile },
])("a tick ends two processes, and the next tick runs: %j", async ({ nodes, workers, downMs, more }) => {
  const { pool, warnings, job, register, restart, runner, skipTo, ticks } = await setUp(nodes, { more });
  job.run = (index) => {
    pool.crash(index);
    return never();
  };
  pool.nodes.slice(-workers).forEach(register);
  for (const count of [1, 2]) {
    const index = await runner(count);
    await pool.advance(downMs);
    await restart(index);
  }
  await pool.advance("20s");
  expect([ticks(), warnings, reasonsOf(pool.nodes)]).toEqual([[0, 0], [givenUp], ["job-failed"]]);
  job.run = () => {};
  await skipTo(DAY);
  expect([ticks(), reasonsOf(pool.nodes)]).toEqual([[0, 0, DAY], []]);
});

test("state files bound a tick that ends all processes together", async () => {
  const { pool, warnings, job, register, runner, ticks } = await setUp(2, { more: withFile });
  job.run = never;
  pool.nodes.forEach(register);
  for (const count of [1, 2]) {
    await runner(count);
    await pool.advance(100);
    for (const index of [0, 1]) pool.crash(index);
    [await pool.restart(0), await pool.restart(1)].forEach(register);
  }
  await pool.advance("20s");
  expect([ticks(), warnings]).toEqual([[0, 0], [givenUp]]);
});

test("a tick that blocks its event loop is given up after two take-overs", async () => {
  const { pool, warnings, job, register, ticks } = await setUp(3);
  job.run = (index) => {
    pool.pause(index, "15s");
    return pool.advance("18s");
  };
  pool.nodes.forEach(register);
  await pool.advance("80s");
  expect([ticks(), warnings]).toEqual([[0, 0], [givenUp]]);
});

test("a tick is repeated after a partition, but not after any number of them", async () => {
  const { pool, warnings, job, register, runner, ticks } = await setUp(2);
  job.run = (_, tick) => aborted(tick);
  pool.nodes.forEach(register);
  await runner(1);
  async function split() {
    pool.partition([0]);
    await pool.advance("15s");
    pool.heal();
    await pool.advance("45s");
  }
  await split();
  expect([ticks(), warnings]).toEqual([[0, 0, 0], []]);
  await split();
  expect(warnings).toContainEqual(givenUp);
});

test("a frequent job of a lone member does not save the state file at each tick", async () => {
  const { pool, job, register, runner } = await setUp(1, { everyMs: 500, more: withFile });
  const versions = new Set<string>();
  job.run = () => versions.add(`${pool.disk(0).read("/state")}`);
  register(pool.nodes[0]!);
  await runner(30);
  expect(versions.size).toBeLessThanOrEqual(4);
});

test("collapsed ticks share their attempts", async () => {
  const { pool, warnings, job, register, runner, ticks } = await setUp(4, { everyMs: 2000 });
  job.run = never;
  pool.nodes.forEach(register);
  for (const count of [1, 2]) {
    const index = await runner(count);
    await pool.advance("5s");
    pool.crash(index);
  }
  await runner(3);
  expect([new Set(ticks()).size, warnings]).toEqual([3, [givenUp]]);
});

test.each([
  ["leave", 7],
  ["close", 7],
  ["restart", 1],
])("an abort by %s is no attempt, also after a crash", async (stop, nodes) => {
  const { pool, warnings, job, register, restart, runner, ticks } = await setUp(nodes, { more: withFile });
  job.run = (_, tick) => aborted(tick);
  const handles = pool.nodes.map(register);
  for (let count = 1; count < 6; count++) {
    const index = await runner(count);
    if (count === 1) pool.crash(index);
    else await pool.until(stop === "close" ? handles[index]!.close() : pool.nodes[index]!.leave());
    if (stop === "restart") await restart(index);
  }
  await runner(6);
  expect([ticks(), warnings]).toEqual([Array(6).fill(0), []]);
});

test.each([
  [1, 0],
  [2, 1000],
  [3, 0],
])("among %i members, a frozen peer delays a run by %i ms", async (nodes, delayMs) => {
  const { pool, due, job, register, runner } = await setUp(nodes);
  let beganAt = 0;
  job.run = () => (beganAt = pool.now());
  register(pool.nodes[0]!);
  await pool.advance(4900);
  if (nodes > 1) pool.pause(1, "3s");
  await runner(1);
  expect(beganAt - due).toBeCloseTo(delayMs, -2);
});

test("all members show the outcomes and the next tick, also after a deploy", async () => {
  const { pool, options, due, job, register, restart, runner } = await setUp(3, { everyMs: 60_000 });
  job.run = (index) => sleep(pool.nodes[index]!, 2000);
  pool.nodes.forEach(register);
  const owner = pool.nodes[await runner(1)]!;
  job.run = () => Promise.reject(new Error("no\n  database"));
  await runner(2);
  await pool.advance(10);
  const counts = ["runs_total", "failures_total", "duration_seconds_sum"].map((name) => metricOf(owner, name));
  expect([counts, owner.health().ready]).toEqual([[2, 1, expect.closeTo(2, 1)], true]);
  const handles = [];
  for (const index of [0, 1, 2]) {
    await pool.until(pool.nodes[index]!.leave());
    handles.push(await restart(index));
    await pool.advance("3s");
  }
  for (const node of pool.nodes) {
    expect(metricOf(node, "failing")).toBe(1);
    expect(metricOf(node, "last_success_timestamp_seconds")).toBeCloseTo(due / 1000 + 2, 0);
  }
  const withoutJob = await pool.add(options);
  await pool.advance("3s");
  const row = {
    owner: owner.name,
    success: { tick: due },
    failure: { message: "no database" },
    nextTick: due + 120_000,
  };
  for (const node of pool.nodes) expect(rowsOf(node)).toMatchObject([row]);
  expect(reasonsOf(pool.nodes)).toEqual(["job-failed"]);
  await pool.until(Promise.all(handles.map((handle) => handle.close())));
  await pool.advance("3s");
  expect([rowsOf(withoutJob), reasonsOf(pool.nodes)]).toEqual([[], []]);
});

test.each([
  [10_000, 60_000],
  [50_000, 100_000],
])("with ticks every %i ms, a run is stuck after %i ms", async (everyMs, stuckMs) => {
  const { pool, job, register, runner } = await setUp(2, { everyMs });
  const node = pool.nodes[0]!;
  const after = (ms: number) =>
    pool.advance(ms).then(() => [reasonsOf([node]), metricOf(node, "failing"), node.health().ready]);
  job.run = () => sleep(node, stuckMs + 2000);
  register(node);
  await runner(1);
  expect(await after(stuckMs - 1000)).toEqual([[], 0, true]);
  expect(await after(2000)).toEqual([["job-stuck"], 1, true]);
  expect(rowsOf(pool.nodes[1]!)).toMatchObject([{ isStuck: true }]);
  expect(await after(2000)).toEqual([[], 0, true]);
  expect(rowsOf(pool.nodes[1]!)).toMatchObject([{ isStuck: false }]);
});

test.each(["leave", "crash"])(
  "a deploy by %s that moves a job starts no run; a later stop catches up",
  async (stop) => {
    const { pool, job, register, restart, skipTo, ticks } = await setUp(3, { more: withFile });
    pool.nodes.forEach(register);
    await pool.advance("8s");
    await skipTo(12 * HOUR);
    job.shiftMs = HOUR;
    for (const index of [0, 1, 2]) {
      if (stop === "crash") pool.crash(index);
      else await pool.until(pool.nodes[index]!.leave());
      await restart(index);
      await pool.advance("5s");
    }
    async function stopAllUntil(ms: number) {
      await pool.until(Promise.all(pool.nodes.map((node) => node.leave())));
      await skipTo(ms);
      [await pool.restart(0), await pool.restart(1), await pool.restart(2)].forEach(register);
      await pool.advance("10s");
      return ticks();
    }
    expect(await stopAllUntil(13 * HOUR)).toEqual([0]);
    expect(await stopAllUntil(DAY + 2 * HOUR)).toEqual([0, DAY + HOUR]);
  },
);

test("the restart of a job's only member with a moved job starts no run", async () => {
  const { pool, job, register, restart, skipTo, ticks } = await setUp(2);
  register(pool.nodes[1]!);
  await pool.advance("8s");
  await skipTo(12 * HOUR);
  job.shiftMs = HOUR;
  await pool.until(pool.nodes[1]!.leave());
  await restart(1);
  await pool.advance("10s");
  expect(ticks()).toEqual([0]);
});

test.each([
  { isFatal: true, more: {} },
  { isFatal: true, more: withFile },
  { isFatal: false, more: withFile },
])("a restarted sole seed waits for its pool's record and attempts: %j", async ({ isFatal, more }) => {
  const { pool, options, warnings, job, register, restart, runner, skipTo, ticks } = await setUp(1, { more });
  // The test pool gives each node several seeds.
  const { set } = SeedRounds.prototype;
  const seeds = [`${pool.nodes[0]!.address}:${pool.nodes[0]!.port}`];
  using _ = vi.spyOn(SeedRounds.prototype, "set").mockImplementation(function (this: SeedRounds) {
    set.call(this, seeds);
  });
  const peer = await pool.add(options);
  if (isFatal) job.run = never;
  register(pool.nodes[0]!);
  await runner(1);
  register(peer);
  await pool.advance("1s");
  if (!isFatal) {
    await skipTo(12 * HOUR);
    job.shiftMs = HOUR;
  }
  await restart(0);
  await pool.advance("10s");
  if (isFatal) await restart(await runner(2));
  await pool.advance("15s");
  expect([ticks(), warnings]).toEqual(isFatal ? [[0, 0], [givenUp]] : [[0], []]);
});

test("a function that throws after its last tick loses no tick", async () => {
  const { pool, warnings, due } = await setUp(2);
  const ticks: number[] = [];
  function next(after: Date) {
    const tick = [due, due + 2000, due + 4000].find((one) => one > Number(after));
    if (tick === undefined) throw new Error("out of range");
    return new Date(tick);
  }
  schedule(pool.nodes[0]!, "job", { next }, ({ time }) => ticks.push(Number(time) - due));
  await pool.advance("12s");
  expect([ticks, warnings]).toEqual([[0, 2000, 4000], [expect.stringContaining("next run time: out of range")]]);
});

test("hand-overs postpone no tick that is relative to the last one", async () => {
  const { pool } = await setUp(4);
  const [start, ticks] = [pool.now(), [] as number[]];
  for (const node of pool.nodes) {
    schedule(node, "job", { next: (after) => new Date(Number(after) + 10_000) }, ({ time }) =>
      ticks.push(Number(time)),
    );
    await pool.advance("3s");
  }
  expect(ticks).toEqual([start + 10_000]);
});

test("a malformed status has no effect", async () => {
  const { pool, due, register, runner } = await setUp(2);
  const [node, peer] = pool.nodes as [HearsayNode, HearsayNode];
  const send = (value: unknown) => pool.until(peer.request(node.name, "hearsay:job", value));
  register(node);
  const statuses = [
    1,
    null,
    { attempts: { tick: due, begun: 1, withdrawn: -5 } },
    { failure: { tick: 1, endedAt: 1 } },
  ];
  for (const value of [null, { name: "", status: {} }, ...statuses.map((status) => ({ name: "job", status }))])
    await expect(send(value)).rejects.toMatchObject({ code: "HANDLER_FAILED" });
  await send({ name: "job", status: { attempts: { tick: due + DAY, begun: 2, withdrawn: 0 } } });
  expect([node.stats().drops["ring: malformed"], await runner(1)]).toEqual([6, 0]);
});
