/** A published file outlives the leave of its holders, and a fetch ends if no member has the file. */
import { expect, onTestFinished, test } from "vitest";
import { recordingLogger } from "../../../node/src/testing/recording-logger.ts";
import type { TestNodeOptions, TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const content = "weights".repeat(80_000);
const unavailable = { code: "FILE_UNAVAILABLE", message: expect.stringContaining("no reachable member has") };

/** The first node publishes the file `model`. */
async function publish(nodes: TestNodeOptions[], scope: "zone" | "all" = "zone"): Promise<TestPool> {
  const pool = await createTestPool({ disk: "memory", nodes });
  onTestFinished(() => pool.close());
  pool.disk(0).write("/model", content);
  await pool.until(pool.nodes[0]!.publishFile("/model", { version: "1", scope }));
  return pool;
}

async function expectFetch(pool: TestPool, node: number): Promise<void> {
  const { path } = await pool.until(pool.nodes[node]!.fetchFile("model"), "2m");
  expect(String(pool.disk(node).read(path!)) === content).toBe(true);
}

async function holders(pool: TestPool, nodes: readonly number[]): Promise<number[]> {
  const lists = await pool.until(Promise.all(nodes.map((i) => pool.nodes[i]!.files())));
  return nodes.filter((_, i) => lists[i]![0]?.state === "complete");
}

test("one copy survives the publisher's leave, and the replacement of all members", async () => {
  const pool = await publish([{}, {}, {}]);
  await pool.until(pool.nodes[0]!.leave());
  expect(await holders(pool, [1, 2])).toHaveLength(1);
  for (const i of [1, 2]) {
    await pool.add({});
    await pool.until(pool.nodes[i]!.leave());
  }
  for (const i of [3, 4]) await expectFetch(pool, i);
});

test("no further copy is made if a member that stays has one, or if the file is withdrawn", async () => {
  const pool = await publish([{}, {}, {}, {}]);
  await expectFetch(pool, 3);
  await pool.until(pool.nodes[0]!.leave());
  expect(await holders(pool, [1, 2, 3])).toEqual([3]);
  await pool.until(pool.nodes[1]!.removeFile("model", { everywhere: true }));
  await pool.advance("1s");
  await pool.until(pool.nodes[3]!.leave());
  expect(await holders(pool, [1, 2])).toEqual([]);
});

test("two holders that leave together do not rely on each other", async () => {
  const pool = await publish([{}, {}, {}]);
  await expectFetch(pool, 1);
  await pool.until(Promise.all([0, 1].map((i) => pool.nodes[i]!.leave())));
  await expectFetch(pool, 2);
});

test("members that are silent, have no space or send no files are passed over", async () => {
  const slow = { files: { downloadRate: 50_000 } };
  const pool = await publish([{}, {}, { files: { maxBytes: 1000 } }, { files: { maxUploads: 0 } }, slow]);
  pool.partition([1]);
  await pool.until(pool.nodes[0]!.leave());
  expect(await holders(pool, [2, 3, 4])).toEqual([4]);
});

test.each(["has fetched", "inherits"])(
  "an heir keeps the latest version that it %s, and refuses the older",
  async (how) => {
    const { logger, lines } = recordingLogger();
    const pool = await publish([{ logger }, { files: { maxBytes: 1.5 * content.length } }]);
    pool.disk(0).write("/model", content.toUpperCase());
    await pool.advance("1s");
    await pool.until(pool.nodes[0]!.publishFile("/model", { version: "2" }));
    await pool.advance("1s");
    if (how === "has fetched") await pool.until(pool.nodes[1]!.fetchFile("model"));
    await pool.until(pool.nodes[0]!.leave());
    expect((await pool.until(pool.nodes[1]!.files())).map(({ state }) => state)).toEqual(["none", "complete"]);
    expect(lines.map(({ message }) => message).join()).toContain(
      "no other member confirmed a copy of the file model 1",
    );
  },
);

test("sixty small files move within a second", async () => {
  const pool = await publish([{}, {}]);
  for (let version = 2; version <= 60; version++) {
    pool.disk(0).write("/model", `weights ${version}`);
    await pool.until(pool.nodes[0]!.publishFile("/model", { version: `${version}` }));
  }
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 1000 }));
  expect((await pool.until(pool.nodes[1]!.files())).map(({ state }) => state)).toEqual(Array(60).fill("complete"));
});

test("another member takes over if the heir crashes", async () => {
  const pool = await publish([{ files: { uploadRate: 100_000 } }, {}, {}]);
  const first = Promise.race(
    [1, 2].map((i) => new Promise<number>((resolve) => pool.nodes[i]!.once("file-progress", () => resolve(i)))),
  );
  const left = pool.nodes[0]!.leave();
  const heir = await pool.until(first);
  pool.crash(heir);
  await pool.until(left);
  await expectFetch(pool, 3 - heir);
});

test("a leave keeps its deadline, and names the file that it leaves behind", async () => {
  const { logger, lines } = recordingLogger();
  const pool = await publish([{ logger, files: { uploadRate: 10_000 } }, {}]);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 2000 }), "2100ms");
  expect(lines.map(({ message }) => message).join()).toContain("no other member confirmed a copy of the file model 1");
});

test("the last member of a zone hands a file of all zones to another zone", async () => {
  const pool = await publish(
    ["eu", "us", "us", "asia"].map((zone) => ({ tags: { zone }, levels: {} })),
    "all",
  );
  await pool.until(pool.nodes[0]!.leave());
  for (const i of [1, 2, 3]) await expectFetch(pool, i);
});

test("a fetch of a file without a holder ends, on members and devices, and works after a new publication", async () => {
  const pool = await publish([{}, { devices: true }, {}]);
  await pool.advance("1s");
  pool.crash(0);
  const device = await pool.addDevice({ periodMs: 20_000, awakeMs: 10_000, power: "battery" });
  const ends = [pool.nodes[1]!, pool.nodes[2]!, device].map((one) => one.fetchFile("model").catch((error) => error));
  expect(await pool.until(Promise.all(ends.slice(0, 2)), "70s")).toMatchObject([unavailable, unavailable]);
  expect(await pool.until(ends[2]!, "5m")).toMatchObject(unavailable);
  pool.disk(2).write("/model", content);
  await pool.until(pool.nodes[2]!.publishFile("/model", { version: "1" }));
  await expectFetch(pool, 1);
});

test("a fetch through two bridges waits for a slow publisher, and ends after its crash", async () => {
  const inZone = (zone: string) => ({ tags: { zone }, levels: { bridges: 0 } });
  const pool = await createTestPool({
    disk: "memory",
    nodes: [inZone("eu"), { ...inZone("eu"), files: { uploadRate: 2000 } }, inZone("us"), inZone("us")],
  });
  onTestFinished(() => pool.close());
  pool.disk(1).write("/model", content);
  await pool.until(pool.nodes[1]!.publishFile("/model", { version: "1", scope: "all" }));
  let error: unknown;
  pool.nodes[3]!.fetchFile("model").catch((reason) => (error = reason));
  await pool.advance("100s");
  expect(error).toBeUndefined();
  pool.crash(1);
  await pool.until(() => error !== undefined, "3m");
  expect(error).toMatchObject(unavailable);
});

test("a fetch outlasts the restart of the only holder", async () => {
  const pool = await publish([{ files: { folder: "/files" } }, {}]);
  await pool.advance("1s");
  pool.crash(0);
  const fetched = pool.nodes[1]!.fetchFile("model");
  await pool.advance("45s");
  await pool.restart(0);
  expect((await pool.until(fetched)).state).toBe("complete");
});
