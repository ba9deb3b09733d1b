/** A member whose link is slower than a burst of writes catches up after the burst. */
import { Rng } from "@hearsay/core";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const WRITERS = 9;
const KEYS = 2000;

test("220 kB from nine writers cross a link of 15 kB a second within a minute", async () => {
  await using pool = await createTestPool({ nodes: WRITERS + 1 });
  const [remote, ...writers] = pool.nodes;
  const rng = new Rng(1);
  pool.setLink(0, { bytesPerSecond: 15_000 });
  for (let i = 0; i < KEYS; i++) {
    const incompressible = Uint8Array.from({ length: 100 }, () => rng.below(256));
    await writers[rng.below(WRITERS)]!.state.set(`item/${i}`, incompressible);
    await pool.advance(10);
  }
  await pool.advance("60s");
  expect(writers.reduce((sum, { name }) => sum + remote!.state.of(name).count(), 0)).toBe(KEYS);
});
