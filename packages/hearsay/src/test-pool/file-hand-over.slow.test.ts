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

/** Space for this many files. */
const roomFor = (count: number) => ({ files: { folder: "/files", maxBytes: count * content.length } });

/** Publishes a further file of the same size. */
async function publishAt(pool: TestPool, node: number, name: string): Promise<void> {
  pool.disk(node).write(`/${name}`, name.padEnd(content.length));
  await pool.until(pool.nodes[node]!.publishFile(`/${name}`, { version: "1" }));
  await pool.advance("1s");
}

/** Lets a node fetch files from a new member. */
async function fetchOthers(pool: TestPool, node: number, names: readonly string[]): Promise<void> {
  await pool.add({ files: { maxBytes: names.length * content.length } });
  for (const name of names) {
    await publishAt(pool, pool.nodes.length - 1, name);
    await pool.until(pool.nodes[node]!.fetchFile(name));
  }
}

async function filesAt(pool: TestPool, node: number): Promise<string[]> {
  const files = await pool.until(pool.nodes[node]!.files());
  return files.flatMap(({ name, state }) => (state === "complete" ? name : []));
}

test.each(["has fetched", "inherits"])(
  "an heir keeps a file that it %s, also after a crash, until the file is withdrawn",
  async (how) => {
    const pool = await publish([{}, { ...roomFor(2), stateFile: "/state" }]);
    if (how === "has fetched") await expectFetch(pool, 1);
    await pool.until(pool.nodes[0]!.leave());
    await fetchOthers(pool, 1, ["a", "b"]);
    pool.crash(1);
    await pool.restart(1);
    await fetchOthers(pool, 1, ["c"]);
    expect(await filesAt(pool, 1)).toEqual(["c", "model"]);
    await pool.until(pool.nodes[2]!.removeFile("model", { everywhere: true }));
    await fetchOthers(pool, 1, ["d"]);
    expect(await filesAt(pool, 1)).toEqual(["c", "d"]);
  },
);

test("only one of several holders keeps the file, and a later leaver relies on the same one", async () => {
  const pool = await publish([{}, {}, roomFor(2), roomFor(2), roomFor(2)]);
  const servers = [2, 3, 4];
  for (const i of servers) await expectFetch(pool, i);
  await pool.until(pool.nodes[0]!.leave());
  await expectFetch(pool, 1);
  await pool.until(pool.nodes[1]!.leave());
  for (const i of servers) await fetchOthers(pool, i, [`a${i}`, `b${i}`]);
  const lists = await Promise.all(servers.map((i) => filesAt(pool, i)));
  expect(lists.filter((names) => names.includes("model"))).toHaveLength(1);
});

test("the duty to keep a file moves on at the heir's leave", async () => {
  const pool = await publish([{}, roomFor(2)]);
  await pool.until(pool.nodes[0]!.leave());
  await pool.add(roomFor(2));
  await pool.until(pool.nodes[1]!.leave());
  await pool.restart(1);
  for (const i of [1, 2]) await fetchOthers(pool, i, [`a${i}`, `b${i}`]);
  expect([await filesAt(pool, 1), await filesAt(pool, 2)]).toEqual([
    ["a1", "b1"],
    ["b2", "model"],
  ]);
});

test("an heir with a full folder evicts a file, unless another member has free space", async () => {
  for (const hasSpareMember of [false, true]) {
    const pool = await publish([{}, roomFor(2)]);
    await fetchOthers(pool, 1, ["a", "b"]);
    if (hasSpareMember) await pool.add({});
    await pool.until(pool.nodes[0]!.leave());
    expect(await filesAt(pool, 1)).toEqual(hasSpareMember ? ["a", "b"] : ["b", "model"]);
  }
});

test.each([1, 2])(
  "each of %i heirs keeps up to half of maxBytes, and the leaver warns about the rest",
  async (heirs) => {
    const { logger, lines } = recordingLogger();
    const pool = await publish([{ logger }, ...Array(heirs).fill(roomFor(3))]);
    await publishAt(pool, 0, "newer");
    await pool.until(pool.nodes[0]!.leave());
    const warnings = lines.filter(({ message }) => message.includes("no other member confirmed that it keeps"));
    if (heirs === 2) {
      expect([warnings, [...(await filesAt(pool, 1)), ...(await filesAt(pool, 2))].sort()]).toEqual([
        [],
        ["model", "newer"],
      ]);
      return;
    }
    expect(warnings).toHaveLength(1);
    // The copy beyond the limit is evictable.
    expect(await filesAt(pool, 1)).toEqual(["model", "newer"]);
    await fetchOthers(pool, 1, ["a", "b"]);
    expect(await filesAt(pool, 1)).toEqual(["a", "b", warnings[0]!.message.includes("file model") ? "newer" : "model"]);
  },
);

test("an inherited copy yields only to the file of a roll-out, with a warning", async () => {
  const { logger, lines } = recordingLogger();
  const pool = await publish([{}, { ...roomFor(2), logger }]);
  await pool.until(pool.nodes[0]!.leave());
  const [heir, operator] = [pool.nodes[1]!, await pool.add({ disk: { "/app": content + content } })];
  await pool.until(operator.publishFile("/app", { version: "2" }));
  await expect(pool.until(heir.fetchFile("app"))).rejects.toMatchObject({ code: "FILE_STORAGE" });
  const part = await pool.until(heir.rollout("app", { version: "1", apply() {} }));
  await pool.advance("5s");
  await pool.until(operator.rollouts.start("app", "2", { stages: [1], requireFiles: false }));
  await pool.until(() => part.version === "2", "1m");
  expect(await filesAt(pool, 1)).toEqual(["app"]);
  expect(lines.map(({ message }) => message).join()).toContain("model 1 was evicted");
});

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
  expect(lines.map(({ message }) => message).join()).toContain(
    "no other member confirmed that it keeps the file model 1",
  );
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
