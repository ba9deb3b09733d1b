/** The writes ahead of messages have one budget for the whole node (docs/start/guarantees.md#writes-and-messages). */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { idOf, valueFor } from "../node-swarm/checker.ts";

interface Saves {
  readonly count: number;
  readonly bytes: number;
  readonly everyMs: number;
}

/** The first member saves a document, and announces each version to all others. */
async function poolOf(size: number, prepare: (pool: TestPool) => void = () => {}) {
  const warnings: string[] = [];
  const warn = ({ event }: { event?: string }, text: string) =>
    void (event === "writes-overtaken" && warnings.push(text));
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const pool = await createTestPool({ nodes: [{ logger }, ...Array(size - 1).fill({})] });
  onTestFinished(() => pool.close());
  const [writer, ...readers] = pool.nodes as [HearsayNode, ...HearsayNode[]];
  let notices: { reader: HearsayNode; delayMs: number; isStale: boolean }[] = [];
  for (const reader of readers)
    void (async () => {
      for await (const { value } of reader.channel<{ version: number; at: number }>("saved").subscribe()) {
        const held = idOf(reader.shared.get("document")) ?? 0;
        notices.push({ reader, delayMs: pool.now() - value.at, isStale: held < value.version });
      }
    })().catch(() => {});
  prepare(pool);
  await pool.advance("8s");
  let version = 0;
  async function save({ count, bytes, everyMs }: Saves) {
    notices = [];
    for (let i = 0; i < count; i++) {
      await writer.shared.set("document", valueFor(++version, bytes));
      writer
        .channel("saved")
        .publish({ version, at: pool.now() })
        .catch(() => {});
      await pool.advance(everyMs);
    }
    await pool.until(() => notices.length === count * readers.length);
    const delays = notices.map(({ delayMs }) => delayMs).sort((a, b) => a - b);
    return {
      medianMs: delays[delays.length >> 1]!,
      stale: notices.filter(({ isStale }) => isStale).map(({ reader }) => reader.name),
    };
  }
  const overtakings = () =>
    writer.metrics().find(({ name }) => name === "hearsay_state_overtaking_messages_total")!.samples[0]!.value;
  return { pool, save, warnings, overtakings };
}

test("many distant peers together leave room on the writer's uplink, and the node says so once", async () => {
  const { save, warnings, overtakings } = await poolOf(12, (pool) =>
    pool.setLink(0, { bytesPerSecond: 60_000, delayMs: 30 }),
  );
  const { medianMs, stale } = await save({ count: 100, bytes: 1000, everyMs: 100 });
  expect(medianMs).toBeLessThan(120);
  expect(stale.length).toBeGreaterThan(0);
  expect(overtakings()).toBeGreaterThanOrEqual(stale.length);
  expect(warnings).toEqual([expect.stringContaining("wait: true")]);
});

test("a rewritten key does not flood a near link whose frames arrive whole", async () => {
  const { save } = await poolOf(8, (pool) => pool.setLink(0, { bytesPerSecond: 6_250_000 }));
  expect((await save({ count: 150, bytes: 20_000, everyMs: 12 })).medianMs).toBeLessThan(50);
});

test("a fast LAN keeps its order at 4.5 MB/s, also beside a pause and a busy receiver", async () => {
  const { pool, save, warnings, overtakings } = await poolOf(16);
  pool.pause(1, 1000);
  pool.setTurn(2, 40);
  expect((await save({ count: 12, bytes: 60_000, everyMs: 200 })).stale).toEqual([]);
  expect([warnings, overtakings()]).toEqual([[], 0]);
});

test("small writes keep their order on wide distant links between busy event loops", async () => {
  const { pool, save } = await poolOf(8, (pool) => pool.setLink(0, { delayMs: 40 }));
  for (const index of pool.nodes.keys()) pool.setTurn(index, 15);
  expect((await save({ count: 150, bytes: 500, everyMs: 150 })).stale).toEqual([]);
});

test("a thin reader does not cost the other distant readers their order", async () => {
  const { save } = await poolOf(5, (pool) => {
    pool.setLink(0, { delayMs: 20 });
    pool.setLink(4, { bytesPerSecond: 16_000 });
  });
  const { stale } = await save({ count: 60, bytes: 5000, everyMs: 200 });
  expect(new Set(stale)).toEqual(new Set(["node-4"]));
});

test("small writes regain their order after a route has become much longer", async () => {
  const { pool, save } = await poolOf(6, (pool) => pool.setLink(0, { delayMs: 40 }));
  const saves = { bytes: 300, everyMs: 200 };
  await save({ ...saves, count: 25 });
  pool.setLink(0, { delayMs: 160 });
  await save({ ...saves, count: 300 });
  expect((await save({ ...saves, count: 100 })).stale).toEqual([]);
});

test("values above the first budget get their order on a wide distant link", async () => {
  const { save } = await poolOf(3, (pool) => pool.setLink(0, { delayMs: 20 }));
  const saves = { bytes: 30_000, everyMs: 1000 };
  expect((await save({ ...saves, count: 2 })).stale).not.toEqual([]);
  expect((await save({ ...saves, count: 10 })).stale).toEqual([]);
});
