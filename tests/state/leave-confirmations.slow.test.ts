/** A leave confirms each recent write once, however many jobs and rings it hands over. */
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

interface Story {
  readonly jobs: number;
  readonly delayMs: number;
  /** The runs of the jobs end one after another, at this interval. */
  readonly gapMs?: number;
}

/** The time and the bytes of the leave of a member with 4,000 recent writes, which all members have. */
async function leaveOf({ jobs, delayMs, gapMs = 0 }: Story) {
  await using pool = await createTestPool({ nodes: Array(3).fill({ compression: false }) });
  const leaver = pool.nodes[0]!;
  for (let i = 0; i < 4000; i++) await leaver.shared.set(`session/${i}`, i);
  await pool.until(() => pool.nodes.every((node) => node.shared.count() === 4000));
  const runs: (() => void)[] = [];
  const run = () => new Promise<void>((resolve) => runs.push(resolve));
  for (let job = 0; job < jobs; job++) schedule(leaver, `job-${job}`, { everyMs: 1000 }, run);
  await pool.until(() => runs.length === jobs);
  for (let job = 0; job < jobs; job++) schedule(pool.nodes[1]!, `job-${job}`, { everyMs: 1000 }, () => {});
  pool.setLink(0, { delayMs });
  await pool.advance("2s");
  const receivedBytes = () =>
    pool.nodes[1]!.metrics().find(({ name }) => name === "hearsay_connection_received_bytes_total")!.samples[0]!.value;
  const [began, before] = [pool.now(), receivedBytes()];
  const left = leaver.leave();
  for (const endRun of runs) {
    endRun();
    if (gapMs > 0) await pool.advance(gapMs);
  }
  await pool.until(left);
  return { ms: pool.now() - began, bytes: receivedBytes() - before };
}

let ofOneJob: ReturnType<typeof leaveOf> | undefined;

test.each([0, 20, 500])("ten jobs that end %i ms apart cost about as many bytes as one job", async (gapMs) => {
  const one = await (ofOneJob ??= leaveOf({ jobs: 1, delayMs: 15 }));
  const ten = await leaveOf({ jobs: 10, delayMs: 15, gapMs });
  expect(one.bytes).toBeGreaterThan(100_000);
  expect(ten.bytes).toBeLessThan(1.5 * one.bytes);
});

test("the sixteen questions of a distant member overlap", async () => {
  const roundTripMs = 200;
  expect((await leaveOf({ jobs: 1, delayMs: roundTripMs / 2 })).ms).toBeLessThan(16 * roundTripMs);
});
