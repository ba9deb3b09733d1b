/** Counters of a signed pool after a power cut of their writer. The tests of this version and of mixed pools run these stories. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished } from "vitest";

const [neighbour, writer, witness] = [0, 1, 2];

async function signedPool() {
  const options = { signedClaims: "enforce", identityFile: "/data/identity", stateFile: "/data/state" } as const;
  const nodes = ["neighbour", "writer", "witness"].map((name) => ({ name, ...options }));
  const pool = await createTestPool({ disk: "memory", nodes });
  onTestFinished(() => pool.close());
  const totals = () => pool.nodes.map((node) => Number(node.counter("total").value()));
  const add = async (amount: number) => {
    await pool.until(pool.nodes[writer]!.counter("total").add(amount));
    await pool.until(() => totals()[neighbour] === totals()[writer]);
  };
  const save = (index: number) => pool.until(pool.nodes[index]!.saveState());
  return { pool, totals, add, save };
}

/** The peers have counts that the writer's file lacks. They drop the proofs with an expired counter while the writer is down. */
export async function expectCountsWithoutProofs(): Promise<void> {
  const { pool, totals, add, save } = await signedPool();
  await pool.until(pool.nodes[writer]!.counter("window").add(1, { ttl: 1000 }));
  await add(16);
  await save(writer);
  await add(8);
  pool.crash(writer, { powerCut: true });
  await pool.advance("7m");
  await pool.restart(writer, { wait: false });
  expect(totals()).toEqual([24, 16, 24]);
  for (let starts = 0; starts < 2; starts++) {
    const node = pool.nodes[writer]!;
    await pool.until(node.ready(), "5s");
    expect(totals()).toEqual([24, 24, 24]);
    expect(node.health().reasons).toEqual([]);
    expect(Object.keys(node.stats().drops).join()).not.toContain("data-unsigned");
    await pool.advance("10s");
    await pool.restart(writer);
  }
}

/** The writer takes its neighbour's unsigned counts, and then meets a witness whose signed counts are older than the writer's file. */
export async function expectSavedCountsToStay(): Promise<void> {
  const { pool, totals, add, save } = await signedPool();
  await add(10);
  await pool.until(() => totals()[witness] === 10);
  pool.partition([witness]);
  await add(1000);
  await save(writer);
  await add(5);
  await save(neighbour);
  for (const index of [neighbour, writer]) pool.crash(index, { powerCut: true });
  await pool.advance("5s");
  for (const index of [neighbour, writer]) await pool.restart(index);
  await pool.advance("15s");
  pool.heal();
  await pool.advance("60s");
  expect(new Set(totals()).size).toBe(1);
  expect(totals()[writer]).toBeGreaterThanOrEqual(1010);
}

/** The writer takes the unsigned counts of its restarted neighbour, and then meets a witness that holds the same counts with proofs. */
export async function expectContributionToReturn(partitionMs: number): Promise<void> {
  const { pool, totals, add, save } = await signedPool();
  await add(1000);
  await save(writer);
  await add(8);
  await pool.until(() => totals()[witness] === 1008);
  await save(neighbour);
  for (const index of [neighbour, writer]) pool.crash(index, { powerCut: true });
  pool.partition([witness]);
  for (const index of [neighbour, writer]) await pool.restart(index);
  await pool.until(() => totals()[writer] === 1008);
  await pool.advance(partitionMs);
  pool.heal();
  await pool.until(() => pool.nodes[writer]!.alive().length === 2);
  for (let starts = 0; starts < 2; starts++) {
    await pool.advance("15s");
    expect(pool.nodes[writer]!.counter("total").contribution()).toBe(1008n);
    // After a long partition, the log already has the process without its writer. Only a complete save corrects that line.
    if (partitionMs > 0) await save(writer);
    await pool.restart(writer);
  }
}
