/** A busy pool that is mixed with the last release loses no write, and nothing is refused. */
import type { TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { busyWrites, tenMembers } from "../../tests/state/busy-pool.ts";
import { withLastRelease } from "./old-members.ts";

const refusals = /malformed|msgpack|field-range|unknown-type/;

test.each([
  ["one member", (name: string) => name === "web-0"],
  ["every second member", (name: string) => /[02468]$/.test(name)],
])("the last release runs on %s", async (_, isOld) => {
  const unmixed = await withLastRelease(
    () => true,
    () => busyWrites({}),
  );
  const mixed = await withLastRelease(isOld, () => busyWrites({}));
  expect(mixed.missing).toBe(0);
  expect(mixed.drops.join()).not.toMatch(refusals);
  expect(mixed.p99).toBeLessThan(1.5 * unmixed.p99);
  expect(mixed.bytesPerSecond).toBeLessThan(1.1 * unmixed.bytesPerSecond);
});

test("the last release replaces a member under its name while the trees are in use", async () => {
  let isRolledBack = false;
  let drops = (): string[] => [];
  const fault = async (pool: TestPool) => {
    isRolledBack = true;
    const node = await pool.restart(0);
    drops = () => Object.keys(node.stats().drops);
  };
  const others = tenMembers.slice(1);
  const story = () => busyWrites({ writers: others, readers: others, fault });
  const { missing, p99 } = await withLastRelease(() => isRolledBack, story);
  expect(missing).toBe(0);
  expect(p99).toBeLessThan(500);
  expect(drops().join()).not.toMatch(refusals);
});
