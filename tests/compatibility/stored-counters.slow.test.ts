/**
 * Later versions must read counters and keys that expire or are deleted. The folder `shop` of each archive has the state files of eight
 * servers, and each server's count of orders. In those of 0.12.0, two counts of one file can have the same version.
 */
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { storedFile, versionsSince } from "./samples.ts";

/** Whether two counts of a counter have the same version, which is the fourth number of a tally. */
function hasEqualVersions(file: Buffer): boolean {
  const lists = file.toString().match(/"tallies":\[.*\]/g) ?? [];
  const versions = lists.map((list) => (JSON.parse(`{${list}}`).tallies as number[][]).map((tally) => tally[3]));
  return versions.some((one) => new Set(one).size < one.length);
}

const ordersOf = (version: string): number[] => JSON.parse(storedFile(version, "shop/orders.json").toString());
const filesOf = (version: string) => ordersOf(version).map((_, i) => storedFile(version, `shop/${i}.state`));

/** A pool of one server, whose clock is `later` after the start of the stored pool. */
async function opened(file: Buffer, later: string) {
  const pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/state" }] });
  pool.crash(0);
  pool.setClock(0, later);
  pool.disk(0).write("/state", file);
  await pool.restart(0);
  return pool;
}

test("the files of 0.12.0 have counts with equal versions", () => {
  expect(filesOf("0.12.0").some(hasEqualVersions)).toBe(true);
});

describe.each(versionsSince("0.10.0"))("%s", (version) => {
  test.each([
    { later: "10m", key: true, count: 2n },
    { later: "2h", key: undefined, count: 0n },
  ])("each server has its counts and deletions after $later", async ({ later, key, count }) => {
    const orders = ordersOf(version);
    for (const [i, file] of filesOf(version).entries()) {
      await using pool = await opened(file, later);
      const node = pool.nodes[0]!;
      expect(Number(node.counter("orders").value())).toBe(orders[i]);
      expect(node.counters().filter((name) => name.startsWith("parts/"))).toEqual(["parts/98", "parts/99"]);
      expect([node.shared.get("expiring"), node.counter("expiring").value()]).toEqual([key, count]);
      expect(node.health().reasons.filter(({ code }) => code === "state-file")).toEqual([]);
    }
  });
});
