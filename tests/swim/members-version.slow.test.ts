/** Programs and drivers keep member lists as long as their version stays the same. */
import { expect, it } from "vitest";
import { BusyPool } from "../machines/busy-pool.ts";

it("the version changes with every change of the member list", () => {
  const seen = new Map<string, string>();
  let [changes, versions] = [0, 0];
  const check = (pool: BusyPool) => {
    for (const { index, machine, generation } of pool.living()) {
      const { serf } = machine;
      // The Lamport time of the status is no part of a member that programs see.
      const members = serf.members().map(({ statusLTime: _, ...member }) => member);
      const key = `${index} ${generation}`;
      const list = JSON.stringify(members);
      const before = seen.get(key);
      const after = `${serf.membersVersion} ${list}`;
      if (before === after) continue;
      seen.set(key, after);
      if (before === undefined) continue;
      versions++;
      if (before.slice(before.indexOf(" ") + 1) === list) continue;
      changes++;
      expect(before.split(" ")[0]).not.toBe(after.split(" ")[0]);
    }
  };
  for (let seed = 4; seed < 14 && changes <= 100; seed++) {
    seen.clear();
    const pool: BusyPool = new BusyPool({ seed, onPacket: () => {}, onEvent: () => check(pool) });
    pool.run(60);
  }
  expect(changes).toBeGreaterThan(100);
  expect(versions).toBeLessThan(3 * changes);
});
