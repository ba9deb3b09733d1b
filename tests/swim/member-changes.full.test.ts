/** Readers keep a member until the machine reports a change of it. */
import { expect, it } from "vitest";
import { BusyPool } from "../machines/busy-pool.ts";

it("each changed member is reported by name", () => {
  const watched = new WeakMap<object, { listed: Map<string, string>; readonly reported: Set<string> }>();
  let [changes, reports] = [0, 0];
  const check = (pool: BusyPool) => {
    for (const { machine } of pool.living()) {
      const { serf } = machine;
      // The Lamport time of the status is no part of a member that programs see.
      const listed = new Map(
        serf.members().map(({ statusLTime: _, ...member }) => [member.name, JSON.stringify(member)]),
      );
      const before = watched.get(serf);
      const reported = new Set<string>();
      watched.set(serf, { listed, reported });
      serf.watchMembers((name) => reported.add(name));
      if (!before) continue;
      reports += before.reported.size;
      for (const name of new Set([...before.listed.keys(), ...listed.keys()])) {
        if (before.listed.get(name) === listed.get(name)) continue;
        changes++;
        expect(before.reported).toContain(name);
      }
    }
  };
  for (let seed = 4; seed < 14 && changes <= 100; seed++) {
    const pool: BusyPool = new BusyPool({ seed, onPacket: () => {}, onEvent: () => check(pool) });
    pool.run(60);
  }
  expect(changes).toBeGreaterThan(100);
  expect(reports).toBeLessThan(3 * changes);
});
