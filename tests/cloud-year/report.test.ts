import { expect, test } from "vitest";
import { playUntilDecided, SEEDS } from "./compare.ts";
import { reportOf } from "./report.ts";
import type { Story } from "./story.ts";

const story: Story = {
  name: "reboot",
  summary: "A machine reboots.",
  servers: 5,
  play: async () => {},
  bounds: { "lost hits": [30, "entries have no replica"] },
};

/** Compares builds that lose these numbers of hits, by seed. */
async function compare(ours: number[], theirs: number[], told = story, version = "0.14.0") {
  const runs = await playUntilDecided(0, async (seed) => [
    { "lost hits": ours[seed]! },
    { "lost hits": theirs[seed]! },
  ]);
  return { ...reportOf(told, runs, { title: version, version }), seeds: runs.ours.length };
}
const always = (value: number) => new Array<number>(SEEDS).fill(value);

test("a steady difference of 1 is worse", async () => {
  const { text, failures, seeds } = await compare(always(11), always(10));
  expect(failures).toEqual(["reboot: lost hits: WORSE"]);
  expect(text).toMatch(/lost hits +11 +10 +30 +WORSE/);
  expect(seeds).toBe(SEEDS);
});

test("the comparison ends as soon as the builds' results overlap", async () => {
  expect(await compare([10], [10])).toMatchObject({ failures: [], seeds: 1 });
  expect(await compare([20, 18, 15], [10, 12, 15])).toMatchObject({ failures: [], seeds: 3 });
});

test("one run over the bound fails, even if the other build is no better", async () => {
  expect((await compare([20, 31], [10, 40])).failures).toEqual(["reboot: lost hits: OVER THE BOUND with seed 1"]);
});

test("a broken promise fails, even if the other build breaks it, too", () => {
  const runs = { seeds: [1], ours: [{ "lost keys": 1 }], theirs: [{ "lost keys": 1 }] };
  const { failures } = reportOf(story, runs, { title: "0.14.0", version: "0.14.0" });
  expect(failures).toEqual(["reboot: lost keys: OVER THE BOUND with seed 1"]);
});

test("a stated price excuses its rows, but not beside a later release", async () => {
  const priced: Story = { ...story, price: { after: "0.14.0", rows: ["lost hits"], reason: "it is safer" } };
  for (const version of ["0.9.0", "0.14.0"]) {
    const { text, failures } = await compare(always(11), always(10), priced, version);
    expect(text).toContain("worse, because it is safer");
    expect(failures).toEqual([]);
  }
  expect((await compare(always(11), always(10), priced, "0.15.0")).failures).toHaveLength(1);
});
