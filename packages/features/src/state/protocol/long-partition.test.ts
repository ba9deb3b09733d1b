/** The merge of the shared map after a partition that has outlasted the tombstones. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { inspect } from "./testing/internals.ts";
import { bytes, Net, text } from "./testing/net.ts";

const graceMs = 20_000;

test.each([1, 2, 3])("the last write or deletion of each key wins, on whichever side: seed %i", (seed) => {
  const rng = new Rng(seed);
  const net = new Net({ nodes: 5, seed, tickMs: 50, config: { tombstoneGraceMs: graceMs } });
  const expected = new Map<string, string>();
  function changeKeys(keyCount: number): void {
    for (let step = 0; step < 40; step++) {
      const node = net.nodes[rng.below(5)]!;
      const key = `key/${rng.below(keyCount)}`;
      if (rng.below(2) === 0 && node.deleteShared(key, net.now)) expected.delete(key);
      else {
        node.setShared(key, bytes(`${net.now}`), net.now);
        expected.set(key, `${net.now}`);
      }
      net.run(100);
    }
  }
  changeKeys(15);
  net.until(() => net.isEqual(), 20_000);
  // Two pairs drop their tombstones, and the isolated node keeps its own.
  net.split((i) => i % 3);
  changeKeys(30);
  net.run(2 * graceMs);
  expect(inspect(net.nodes[0]!).sharedTombstones).toBe(0);
  net.heal();
  net.run(graceMs);
  for (const node of net.nodes)
    expect(new Map(node.sharedEntries().map(({ key, value }) => [key, text(value)]))).toEqual(expected);
});
