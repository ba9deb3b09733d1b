/** The rule of `core/src/suspicion/adaptive-timeout.ts`, as a user meets it: busy members stay listed, and they hide no lost machine. */
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { fullOnly } from "../tiers.ts";

async function start(size: number, seed: number, options: TestNodeOptions = {}) {
  const pool = await createTestPool({ nodes: new Array(size).fill(options), seed });
  onTestFinished(() => pool.close());
  const failed = new Set<string>();
  for (const node of pool.nodes) node.on("member-failed", ({ name }) => failed.add(name));
  /** The time until all members from the third on have failed the first. */
  const msUntilFailed = async () => {
    const began = pool.now();
    await pool.until(() => pool.nodes.slice(2).every((node) => node.member("node-0")!.status === "failed"), "5m");
    return pool.now() - began;
  };
  return { pool, failed, msUntilFailed };
}

test.each<[number, TestNodeOptions]>([
  [3, {}],
  ...fullOnly([4, {}], [8, {}]),
  [8, { signedClaims: "enforce" }],
  [5, { detector: "phi" }],
])(
  "among %i members with %j, a late one delays the verdict on a lost machine by at most 2 s",
  async (size, options) => {
    const medianMs = async (turnMs: number) => {
      const times: number[] = [];
      for (const seed of [1, 2, 3, 4, 5]) {
        const { pool, msUntilFailed } = await start(size, seed, options);
        await pool.advance("5s");
        pool.setTurn(1, turnMs);
        await pool.advance("25s");
        pool.crash(0, { powerCut: true });
        times.push(await msUntilFailed());
      }
      return times.sort((a, b) => a - b)[2]!;
    };
    expect((await medianMs(3000)) - (await medianMs(0))).toBeLessThanOrEqual(2000);
  },
);

test.each([...fullOnly([300, "0s"]), [800, "5s"], ...fullOnly([800, "45s"])])(
  "20 members with turns of %i ms find a process that freezes at %s within 15 s",
  async (turnMs, age) => {
    const times: number[] = [];
    for (const seed of [1, 2, 3]) {
      const { pool, failed, msUntilFailed } = await start(20, seed);
      for (const index of pool.nodes.keys()) pool.setTurn(index, turnMs);
      await pool.advance(age);
      pool.pause(0, "25s");
      times.push(await msUntilFailed());
      expect([...failed]).toEqual(["node-0"]);
      // The wait for the first probe is random, with or without a lag.
      const evidence = pool.nodes.slice(1).flatMap((node) => node.why("node-0")!.evidence);
      const pingedAt = evidence.flatMap((one) => (one.type === "probe-failed" ? [+one.time - one.elapsedMs] : []));
      expect(pool.now() - Math.min(...pingedAt)).toBeLessThanOrEqual(15_000);
    }
    expect(times.sort((a, b) => a - b)[1]).toBeLessThanOrEqual(15_000);
  },
);

test.each([
  [5000, 15_000],
  [7000, 18_000],
  [12_000, 50_000],
])("members that block together for %i ms in every %i find a frozen process", async (stallMs, everyMs) => {
  const { pool, failed } = await start(5, 1);
  await pool.advance("1m");
  pool.pause(0, "4m");
  for (let ms = 0; ms + everyMs <= 180_000; ms += everyMs) {
    for (const index of [1, 2, 3, 4]) pool.pause(index, stallMs);
    await pool.advance(everyMs);
  }
  expect([...failed]).toEqual(["node-0"]);
});

// About one pool in six fails such a member.
test("most pools keep two members whose stalls grow to 12 s", async () => {
  const pools = 24;
  let failing = 0;
  for (let seed = 1; seed <= pools; seed++) {
    const { pool, failed } = await start(5, seed);
    await pool.advance("1m");
    for (const ms of [4000, 4000, 6000, 8000, 12_000, 12_000]) {
      pool.pause(0, ms);
      pool.pause(1, ms);
      await pool.advance(ms + 1000);
    }
    expect(["node-0", "node-1"]).toEqual(expect.arrayContaining([...failed]));
    if (failed.size > 0) failing++;
  }
  expect(failing).toBeLessThan(pools / 2);
});

test.each([
  ["the same", 0],
  ["another", 1],
])("after a long pause of %s member, a frozen process is failed within 16 s", async (_which, paused) => {
  for (const seed of [1, 2, 3]) {
    const { pool, msUntilFailed } = await start(5, seed);
    await pool.advance("65s");
    for (let stop = 0; stop < 2; stop++) {
      pool.pause(paused, "19s");
      await pool.advance("22s");
    }
    expect(pool.nodes[2]!.member("node-0")!.status).toBe("alive");
    pool.pause(0, "1m");
    expect(await msUntilFailed()).toBeLessThanOrEqual(16_000);
  }
});

test("a metric shows the lag, and `why` says what the node waits for", async () => {
  const { pool, msUntilFailed } = await start(5, 1);
  const node = pool.nodes[2]!;
  const lagS = () => node.metrics().find(({ name }) => name === "hearsay_pool_lag_seconds")!.samples[0]!.value;
  await pool.advance("1m");
  expect(lagS()).toBeLessThan(0.01);
  for (const index of [1, 3]) pool.setTurn(index, 3000);
  await pool.advance("30s");
  expect(lagS()).toBeGreaterThan(1);
  pool.pause(0, "1m");
  await msUntilFailed();
  expect(node.why("node-0")!.summary).toMatch(
    /extended its timeout to [\d.]+ s, because the member may be busy \(lag [\d.]+ s, caused by node-[13] and node-[13]\)/,
  );
  for (const index of [1, 3]) pool.setTurn(index, 0);
  await pool.advance("4m");
  expect(lagS()).toBeLessThan(0.1);
});

test.each<[number, number, TestNodeOptions]>([
  [2, 0, {}],
  [4, 0, {}],
  [4, 1, {}],
  [10, 0, {}],
  [4, 0, { detector: "phi" }],
])(
  "among %i members, node-0 has no UDP: pauses of node-%i for 2 s fail no member (%j)",
  async (size, paused, options) => {
    const { pool, failed } = await start(size, 1, options);
    await pool.advance("15s");
    pool.setLink(0, { blocksUdp: true });
    await pool.advance("20s");
    for (let round = 0; round < 5; round++) {
      pool.pause(paused, "2s");
      await pool.advance("45s");
      expect([...failed]).toEqual([]);
      for (const node of pool.nodes) expect(node.alive()).toHaveLength(size - 1);
    }
  },
);

test.each([
  ["swim", 6, 1200],
  ["phi", 6, 1200],
  ["cut", 6, 1200],
  ["cut", 6, 2500],
  ["cut", 16, 1000],
] as const)(
  "with the detector %s and %i members, a member with turns of %i ms stays",
  async (detector, size, turnMs) => {
    const { pool, failed } = await start(size, 1, { detector });
    await pool.advance("15s");
    pool.setTurn(1, turnMs);
    await pool.advance("90s");
    expect([...failed]).toEqual([]);
  },
);

test.each(["new", "restarted"])(
  "%s members, which do not know the lag, fail no member of a late quarter",
  async (kind) => {
    const { pool, failed } = await start(20, 1);
    await pool.advance("30s");
    for (const index of pool.nodes.keys()) pool.pause(index, "12s");
    await pool.advance("13s");
    for (let index = 10; index < 15; index++) {
      const joiner = await (kind === "new" ? pool.add() : pool.restart(index));
      joiner.on("member-failed", ({ name }) => failed.add(name));
    }
    for (const index of [1, 2, 3, 4, 5]) pool.pause(index, "17s");
    await pool.advance("25s");
    expect([...failed]).toEqual([]);
  },
);

test("after a deploy has replaced all members, one frozen member is failed within 15 s", async () => {
  const { pool } = await start(2, 1);
  for (let count = 0; count < 24; count++) await pool.add();
  await pool.until(Promise.all(pool.nodes.slice(0, 2).map((node) => node.leave())));
  pool.pause(2, "1m");
  await pool.advance("15s");
  expect(new Set(pool.nodes.slice(3).map((node) => node.member("node-2")!.status))).toEqual(new Set(["failed"]));
});

test.each([1, 2, 3])("`why` lists waits that begin together only once (seed %i)", async (seed) => {
  const { pool } = await start(4, seed);
  for (const index of [1, 2, 3]) pool.setTurn(index, 3000);
  await pool.advance("20s");
  pool.pause(0, "1m");
  await pool.advance("50s");
  const waits = pool.nodes
    .slice(1)
    .flatMap((node) =>
      node
        .why("node-0")!
        .evidence.flatMap((one) => (one.type === "waited" ? [`${node.name} ${one.time.getTime()} ${one.cause}`] : [])),
    );
  expect(waits.length).toBeGreaterThan(0);
  expect(waits).toEqual([...new Set(waits)]);
});
