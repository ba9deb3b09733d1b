/** After an absence that outlasts the retention, a subscription is told of a loss, also if no member can count it. */
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, test } from "vitest";

const channels = { maxAgeMs: 60_000 };
const inZones = ["eu", "eu", "us", "us"].map((zone) => ({ tags: { zone }, levels: { bridges: 0 } }));

/** The last node subscribes. `told` has the calls of `onMissed`, and `seen` each value with its `missed`. */
async function setUp(nodes: readonly TestNodeOptions[], scope: "zone" | "region" | "all" = "zone") {
  const pool = await createTestPool({ nodes: nodes.map((options) => ({ ...options, channels })) });
  const channel = (i: number) => pool.nodes[i]!.channel<string>("news", { scope });
  const [told, seen]: [string[], string[]] = [[], []];
  await pool.advance("12s");
  const messages = channel(nodes.length - 1).subscribe({
    onMissed: ({ from, missed }) => told.push(`${from} ${missed}`),
  });
  void (async () => {
    for await (const { value, missed } of messages) seen.push(`${value} ${missed}`);
  })();
  await pool.until(messages.ready);
  await pool.advance("3s");
  const publish = async (i: number, value: string) => {
    await pool.until(channel(i).publish(value), "1m");
    await pool.advance("3s");
  };
  const deploy = async (i: number) => {
    await pool.until(pool.nodes[i]!.leave());
    await pool.restart(i);
  };
  return { pool, told, seen, publish, deploy, [Symbol.asyncDispose]: () => pool.close() };
}

test.each([
  { sender: "known", first: ["first"], from: "node-1.eu" },
  { sender: "unknown", first: [], from: "*.eu" },
])("a zone returns whose $sender sender was deployed", async ({ first, from }) => {
  await using run = await setUp(inZones, "all");
  const { pool, publish } = run;
  for (const value of first) await publish(1, value);
  pool.partition([0, 1], [2, 3]);
  await publish(1, "lost");
  await run.deploy(1);
  await pool.advance("100s");
  pool.heal();
  await pool.until(() => run.told.length > 0, "2m");
  await pool.advance("10s");
  for (const value of ["next", "last"]) await publish(1, value);
  expect(run.told).toEqual([`${from} 1`]);
  expect(run.seen.slice(first.length)).toEqual(["next 1", "last 0"]);
});

test.each([
  { region: "north", told: ["*.eu 1"] },
  { region: "south", told: [] },
])(
  "a channel of the region north reports $told when a zone of the region $region returns",
  async ({ region, told }) => {
    const zones = Object.entries({ eu: region, us: "north" });
    await using run = await setUp(
      zones.map(([zone, region]) => ({ tags: { zone }, levels: { region } })),
      "region",
    );
    const { pool } = run;
    pool.partition([0]);
    await pool.advance("100s");
    pool.heal();
    await pool.until(new Promise((resolve) => pool.nodes[1]!.once("zone-returned", resolve)), "2m");
    await pool.advance("10s");
    expect(run.told).toEqual(told);
  },
);

test.each(["partition", "pause"])("a subscriber returns from a %s in which the sender crashed", async (fault) => {
  await using run = await setUp([{}, {}, {}]);
  const { pool, publish } = run;
  await publish(0, "first");
  if (fault === "pause") pool.pause(2, "100s");
  else pool.partition([2]);
  await publish(0, "lost");
  pool.crash(0);
  await pool.restart(0);
  await pool.advance("100s");
  pool.heal();
  await pool.until(() => run.told.length > 0, "2m");
  await pool.advance("10s");
  await publish(0, "next");
  // A paused process still finds one frame in its socket.
  expect([run.told, run.seen.at(-1)]).toEqual([["node-0 1"], "next 1"]);
});

test("a lone subscriber meets only members with new names", async () => {
  await using run = await setUp([{}, {}]);
  const { pool } = run;
  pool.crash(0);
  await pool.advance("100s");
  const { name } = await pool.add();
  await pool.advance("10s");
  expect(run.told).toEqual([`${name} 1`]);
});

test("each long absence is reported, and the next message counts them all", async () => {
  await using run = await setUp([{}, {}]);
  const { pool, publish } = run;
  await publish(0, "first");
  for (let i = 0; i < 2; i++) {
    pool.crash(0);
    await pool.advance("70s");
    await pool.restart(0);
    await pool.advance("10s");
  }
  await publish(0, "next");
  expect([run.told, run.seen.at(-1)]).toEqual([["node-0 1", "node-0 1"], "next 2"]);
});

test.each(["a short crash", "a long time after a leave"])("%s is no loss", async (story) => {
  await using run = await setUp([{}, {}]);
  const { pool, publish } = run;
  await publish(0, "first");
  if (story === "a short crash") pool.crash(0);
  else await pool.until(pool.nodes[0]!.leave());
  await pool.advance(story === "a short crash" ? "20s" : "100s");
  await pool.restart(0);
  await pool.advance("10s");
  await publish(0, "next");
  expect([run.told, run.seen]).toEqual([[], ["first 0", "next 0"]]);
});
