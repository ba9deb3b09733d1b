/** The pool of `hearsay sim run counter` takes the paths of whole nodes, so its totals are as fresh as theirs. */
import { CounterPool } from "@hearsay/experiments/data/counter-pool";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const MEMBERS = 50;
const ROUNDS = 10;
const calm = { seed: 1, counters: 1, loss: 0, duplicates: 0, detectMs: 0, disk: false, settings: {} };
const mean = (values: bigint[]) => Number(values.reduce((a, b) => a + b)) / values.length;

test("while all members add, the experiment and whole nodes lack a similar share of the total", async () => {
  const model = new CounterPool({ ...calm, nodes: MEMBERS });
  await using pool = await createTestPool(MEMBERS);
  const counters = pool.nodes.map((node) => node.counter("requests"));
  for (let i = 0; i < ROUNDS * MEMBERS; i++) {
    const before = model.added;
    model.add(i % MEMBERS);
    await counters[i % MEMBERS]!.add(Number(model.added - before));
    model.world.run(1000 / MEMBERS);
    await pool.advance(1000 / MEMBERS);
  }
  const lackOf = (totals: bigint[]) => Number(model.added) - mean(totals);
  const ratio = lackOf(model.totals()) / lackOf(counters.map((counter) => counter.value()));
  expect(ratio).toBeGreaterThan(1 / 1.5);
  expect(ratio).toBeLessThan(1.5);
});

test("a member that restarts without its disk gets many counters by streams", () => {
  const model = new CounterPool({ ...calm, nodes: 3, counters: 1000 });
  for (let i = 0; i < 5000; i++) model.add(0);
  model.world.run(10_000);
  model.kill(1);
  model.restart(1);
  model.world.run(10_000);
  expect(model.verdict()).toMatchObject({ exact: true, lost: 0 });
  expect(model.world.nodes[0]!.traffic.streamBytesSent).toBeGreaterThan(10_000);
});
