/** A story for tests of the trees: members of a test pool write small keys at random times, and the others note the delays. */
import { Rng } from "@hearsay/core";
import type { NodeOptions } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import type { MapName } from "./key-pool.ts";

export interface BusyStory {
  readonly map?: MapName;
  readonly options?: NodeOptions;
  /** Writes a second of the whole pool. */
  readonly rate?: number;
  /** The indices of the members that write, and of those whose delays count. */
  readonly writers?: readonly number[];
  readonly readers?: readonly number[];
  /** The key of each write. Default: a new key. With rewrites, only the traffic is meaningful. */
  readonly keyOf?: (count: number) => string;
  readonly seconds?: number;
  /** Runs before the writes. */
  readonly prepare?: (pool: TestPool) => unknown;
  /** Runs after three seconds of writes, when the measurement begins. */
  readonly fault?: (pool: TestPool) => unknown;
}

export const tenMembers = Array.from({ length: 10 }, (_, i) => i);
const WARM_MS = 3000;
const STEP_MS = 5;

export async function busyWrites(story: BusyStory) {
  const { map = "state", rate = 100, writers = tenMembers, readers = tenMembers, seconds = 3 } = story;
  const { keyOf = (count) => `item/${count}` } = story;
  const pool = await createTestPool({ nodes: tenMembers.map((i) => ({ name: `web-${i}`, ...story.options })) });
  await pool.advance("5s");
  await story.prepare?.(pool);
  const rng = new Rng(1);
  const gapMs = () => (-1000 * Math.log(1 - rng.float())) / rate;
  const measured = new Map<string, { writer: number; at: number }>();
  const delays: number[] = [];
  let suspicions = 0;
  for (const i of readers) {
    pool.nodes[i]!.on("member-suspect", () => suspicions++);
    pool.nodes[i]!.on(`${map}-change`, ({ key }) => {
      const write = measured.get(key);
      if (write && write.writer !== i) delays.push(pool.now() - write.at);
    });
  }
  const sent = () => readers.map((i) => pool.nodes[i]!.stats()).reduce((sum, one) => sum + one.stateBytesSent, 0);
  let sentBefore = 0;
  for (let ms = 0, nextMs = 0, count = 0; ms < WARM_MS + 1000 * seconds; ms += STEP_MS) {
    if (ms === WARM_MS) {
      await story.fault?.(pool);
      sentBefore = sent();
    }
    for (; nextMs <= ms; nextMs += gapMs()) {
      const writer = writers[rng.below(writers.length)]!;
      const key = keyOf(count++);
      const value = Uint8Array.from({ length: 100 }, () => rng.below(256));
      if (ms >= WARM_MS) measured.set(key, { writer, at: pool.now() });
      await pool.nodes[writer]![map].set(key, value);
    }
    await pool.advance(STEP_MS);
  }
  const bytesPerSecond = (sent() - sentBefore) / readers.length / seconds;
  await pool.advance("5s");
  const drops = readers.flatMap((i) => Object.keys(pool.nodes[i]!.stats().drops));
  await pool.close();
  const wanted = [...measured.values()].flatMap(({ writer }) => readers.filter((i) => i !== writer)).length;
  const p99 = delays.sort((a, b) => a - b)[Math.floor(0.99 * wanted)] ?? Number.POSITIVE_INFINITY;
  return { p99, bytesPerSecond, missing: wanted - delays.length, suspicions, drops };
}
