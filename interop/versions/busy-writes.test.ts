/** Members of a release have no trees. A busy pool with such members is as quick as the release's flood, and nothing is refused. */
import type { TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { ninthRelease, twelfthRelease } from "../../scripts/released.mjs";
import { busyWrites, tenMembers } from "../../tests/state/busy-pool.ts";
import { fullOnly } from "../../tests/tiers.ts";
import { withRelease } from "./older-members.ts";

const refusals = /malformed|msgpack|field-range|unknown-type/;

describe.each([["0.12.0", twelfthRelease], ...fullOnly(["0.9.0", ninthRelease])])("%s", (_, commit) => {
  test.each([
    ["one member", (name: string) => name === "web-0"],
    ["every second member", (name: string) => /[02468]$/.test(name)],
  ])("runs on %s", async (_, isOlder) => {
    const flood = await withRelease(
      commit,
      () => true,
      () => busyWrites({}),
    );
    const mixed = await withRelease(commit, isOlder, () => busyWrites({}));
    expect(mixed.missing).toBe(0);
    expect(mixed.drops.join()).not.toMatch(refusals);
    expect(mixed.p99).toBeLessThan(1.25 * flood.p99);
    expect(mixed.bytesPerSecond).toBeLessThan(1.15 * flood.bytesPerSecond);
  });

  test("replaces a member under its name while the trees are in use", async () => {
    let isRolledBack = false;
    let drops: Record<string, number> = {};
    const fault = async (pool: TestPool) => {
      isRolledBack = true;
      const node = await pool.restart(0);
      await pool.advance("1s");
      drops = node.stats().drops;
    };
    const others = tenMembers.slice(1);
    const story = () => busyWrites({ writers: others, readers: others, fault });
    const { missing, p99 } = await withRelease(commit, () => isRolledBack, story);
    expect(missing).toBe(0);
    expect(p99).toBeLessThan(500);
    expect(Object.keys(drops).join()).not.toMatch(refusals);
  });
});
