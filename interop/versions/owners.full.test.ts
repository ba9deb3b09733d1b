/** Scheduled jobs and documents in memory, through a rolling upgrade from 0.5.0 and its rollback. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type HearsayNode, rendezvous } from "hearsay";
import { schedule } from "hearsay/app";
import { expect, onTestFinished, test } from "vitest";
import { fifthRelease, released } from "../../scripts/released.mjs";
import { waitFor } from "../harness.ts";

const current = { createNode, schedule };
/** The jobs have different owners, so most steps of a deploy move one. */
const JOBS = [..."abcdef"];
const DOCUMENTS = 20;
const TICK_MS = 400;
/** A leave aborts some runs, and waits for others. */
const RUN_MS = 700;

async function oldLibrary(): Promise<typeof current> {
  const require = createRequire(join(await released(fifthRelease), "packages/hearsay/package.json"));
  return { ...require("hearsay"), ...require("hearsay/app") };
}

test("an upgrade and a rollback finish each tick once, and lose no confirmed edit", async () => {
  const old = await oldLibrary();
  const serving: HearsayNode[] = [];
  const rows = new Map<string, number[]>();
  const finished = new Map(JOBS.map((job) => [job, [] as number[]]));
  const [confirmed, problems] = [[] as number[], [] as string[]];
  /** The open tick of each job. */
  const due = new Map<string, number>();
  let edits = 0;

  async function start(library: typeof current, name: string) {
    const ignore = () => {};
    const warn = (fields: object, text: string) =>
      void (/^(job|release)-failed/.test(Object(fields).condition) && problems.push(text));
    const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: warn };
    const seeds = serving.map(({ port }) => `127.0.0.1:${port}`);
    const node = await library.createNode({ name, bind: "127.0.0.1:0", seeds, logger });
    onTestFinished(() => node.close());
    const open = new Map<string, number[]>();
    node.ring().onRelease(async ({ isReleased }) => {
      const moving = [...open].filter(([id]) => isReleased(id));
      for (const [id] of moving) open.delete(id);
      await sleep(50);
      for (const [id, list] of moving) rows.set(id, list);
    });
    node.handle<[string, number]>(
      "edit",
      ([id, edit]) => void open.set(id, [...(open.get(id) ?? rows.get(id) ?? []), edit]),
    );
    for (const [job, ticks] of finished) {
      // Each tick follows the last finished one, so a slow machine collapses none.
      const next = (after: Date) =>
        [...ticks, due.get(job) ?? 0].map((tick) => new Date(tick)).find((tick) => tick > after);
      library.schedule(node, job, { next }, async ({ time, signal }) => {
        await sleep(RUN_MS, undefined, { signal });
        ticks.push(Number(time));
        due.set(job, Date.now() + TICK_MS);
      });
    }
    await node.ready();
    serving.push(node);
  }

  async function eachJobRuns() {
    const awaited = [...due];
    const missing = () => awaited.filter(([job, tick]) => !finished.get(job)!.includes(tick));
    await waitFor(
      () => missing().length === 0,
      undefined,
      () => `${missing()} ${problems}`,
    );
  }

  for (const i of [0, 1, 2]) await start(old, `first-${i}`);
  for (const job of JOBS) due.set(job, Date.now() + TICK_MS);
  const editing = setInterval(() => {
    const edit = edits++;
    const id = `${edit % DOCUMENTS}`;
    // The first member is the next to leave.
    const request = serving[1 + (edit % 2)]!.ring().request(id, "edit", [id, edit], { timeoutMs: 30_000 });
    request.then(
      () => confirmed.push(edit),
      (error) => problems.push(`edit ${edit}: ${error}`),
    );
  }, 20);
  onTestFinished(() => clearInterval(editing));
  await eachJobRuns();
  for (const [i, library] of [current, current, current, old, old, old].entries()) {
    await start(library, `next-${i}`);
    await serving.shift()!.leave();
    await eachJobRuns();
    expect(serving.flatMap((node) => node.shared.entries())).toEqual([]);
  }
  clearInterval(editing);
  await waitFor(() => confirmed.length + problems.length >= edits);
  await Promise.all(serving.map((node) => node.leave()));

  expect(problems).toEqual([]);
  expect([...rows.values()].flat().sort()).toEqual(confirmed.sort());
  for (const ticks of finished.values()) expect(ticks).toEqual([...new Set(ticks)]);
});

test("a failure raises no alert once a member of 0.5.0 owns the job", async () => {
  const old = await oldLibrary();
  const [first, second] = rendezvous("job", ["a", "b"], 2) as [string, string];
  await using node = await createNode({ name: second, bind: "127.0.0.1:0" });
  const failing = () => node.metrics().find(({ name }) => name === "hearsay_job_failing")!.samples[0]!.value;
  schedule(node, "job", { everyMs: 1000 }, () => Promise.reject(new Error("planned")));
  await waitFor(() => failing() === 1);
  await using owner = await old.createNode({ name: first, bind: "127.0.0.1:0", seeds: [`127.0.0.1:${node.port}`] });
  await new Promise((ran) => old.schedule(owner, "job", { everyMs: 1000 }, ran));
  expect(failing()).toBe(0);
});
