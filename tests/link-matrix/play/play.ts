/** Plays one row of the matrix with one seed, in virtual time. */
import type { TestPool } from "hearsay/testing";
import type { Row } from "../rows.ts";
import type { Fault } from "../workloads.ts";
import { Calls } from "./calls.ts";
import { type CreatePool, startPool, trafficOf } from "./pool.ts";
import { Writes } from "./writes.ts";

/** The longest wait after a workload. A write, request or message that never arrives counts with this delay: ms. */
export const neverMs = 60_000;
const callIntervalMs = 200;

/** The measurements of one run. Delays are in ms. */
export interface Run {
  /** Delays of the writes at all readers but the edge. */
  readonly writes: readonly number[];
  /** Delays of the writes at the edge: the only reader behind an access link, or the suspended member. */
  readonly edge: readonly number[];
  readonly requests: readonly number[];
  readonly messages: readonly number[];
  /** Number of failed requests. */
  readonly failed: number;
  /** Number of requests that have arrived before the caller's latest write. */
  readonly stale: number;
  /** Number of writes that have reached another member. */
  readonly kept: number;
  /** Number of writes that have reached no other member. */
  readonly lost: number;
  /** Number of times that a member has suspected a member without a fault. */
  readonly suspicions: number;
  readonly bytes: number;
  readonly streams: number;
}

interface Step {
  readonly atMs: number;
  readonly run: () => unknown;
}

export async function play(createPool: CreatePool, { link, workload }: Row, seed: number): Promise<Run> {
  const pool = await startPool(createPool, link, seed);
  const { nodes } = pool;
  const { fault, map = "shared" } = workload;
  const last = nodes.length - 1;
  const writers = Math.min(nodes.length, workload.writers ?? (link.access?.behind === "writer" ? 1 : 3));
  const writes = new Writes(pool, workload);
  const calls = workload.omitsCalls ? undefined : new Calls(pool, writes);

  // The members have used keys and calls before, and have measured their round trips.
  for (const node of nodes.slice(0, writers)) await node[map].set(`first/${node.name}`, 0);
  await pool.advance("8s");
  calls?.warmUp();
  await pool.advance("3s");

  let suspicions = 0;
  const faulty = fault && nodes[fault.kind === "pause" ? last : 0];
  for (const node of nodes)
    node.on("member-suspect", ({ name }) => {
      if (name !== faulty?.name) suspicions++;
    });
  const before = trafficOf(pool);

  const lengthMs = 1000 * workload.seconds;
  const steps = repeat(0, workload.everyMs ?? lengthMs, lengthMs, (turn) => writes.writeBatch(turn % writers));
  if (calls) {
    steps.push(...repeat(50, callIntervalMs, lengthMs, () => void calls.request()));
    steps.push(...repeat(150, workload.messageEveryMs ?? callIntervalMs, lengthMs, () => calls.publish()));
  }
  if (fault) steps.push({ atMs: fault.atMs, run: () => inject(pool, fault) });
  await runSteps(pool, steps);
  await pool.advance("1s");

  // Writes that have ended with their writer cannot arrive any more.
  const hasWriterEnded = fault !== undefined && fault.kind !== "pause";
  const members = [...nodes.keys()];
  const isDone = () => (calls?.areDone ?? true) && writes.delaysAt(members, hasWriterEnded).every(Number.isFinite);
  for (let waitedMs = 0; waitedMs < neverMs && !isDone(); waitedMs += 1000) await pool.advance(1000);

  const after = trafficOf(pool);
  const edge = link.access?.behind === "reader" || fault?.kind === "pause" ? [last] : [];
  const others = members.filter((member) => !edge.includes(member));
  const run = {
    writes: rounded(writes.delaysAt(others, hasWriterEnded)),
    edge: rounded(writes.delaysAt(edge, hasWriterEnded)),
    requests: rounded(calls?.requests ?? []),
    messages: rounded(calls?.messages ?? []),
    failed: calls?.requests.filter((ms) => !Number.isFinite(ms)).length ?? 0,
    stale: calls?.stale ?? 0,
    kept: writes.countKept(),
    lost: writes.count - writes.countKept(),
    suspicions,
    bytes: after.bytes - before.bytes,
    streams: after.streams - before.streams,
  };
  // A crash costs less than `close`, which would hand the keys over.
  for (const member of members.slice(hasWriterEnded ? 1 : 0)) pool.crash(member);
  return run;
}

function repeat(firstMs: number, everyMs: number, untilMs: number, run: (turn: number) => void): Step[] {
  const length = Math.ceil((untilMs - firstMs) / everyMs);
  return Array.from({ length }, (_, turn) => ({ atMs: Math.round(firstMs + turn * everyMs), run: () => run(turn) }));
}

async function runSteps(pool: TestPool, steps: readonly Step[]): Promise<void> {
  let nowMs = 0;
  for (const { atMs, run } of steps.toSorted((a, b) => a.atMs - b.atMs)) {
    if (atMs > nowMs) await pool.advance(atMs - nowMs);
    nowMs = atMs;
    await run();
  }
}

async function inject(pool: TestPool, fault: Fault): Promise<void> {
  if (fault.kind === "pause") pool.pause(pool.nodes.length - 1, fault.forMs);
  else if (fault.kind === "crash") pool.crash(0);
  else await pool.until(pool.nodes[0]!.leave(), "5m");
}

const rounded = (delays: readonly number[]) => delays.map((ms) => Math.min(Math.round(ms), neverMs));
