/** Lost or endangered data is a reason of `health()` while the cause lasts, and changes neither `ready` nor `live`. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, test } from "vitest";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { counterHistory, oldCounter } from "../counter-history.ts";

const start = (...nodes: TestNodeOptions[]) => createTestPool({ disk: "memory", nodes });
const files = { stateFile: "/s", snapshotPath: "/members" };
const aged = { ...files, disk: { "/s.log": counterHistory(300, 200) } };

function reasons(node: HearsayNode): string[] {
  expect(node.health()).toMatchObject({ live: true, ready: true });
  return node.health().reasons.map(({ code, message }) => `${code} ${message}`);
}

test.each(["/s", "/s.log", "/s.history", "/members"])("%s is truncated", async (path) => {
  await using pool = await start(aged);
  await pool.nodes[0]!.counter("orders").add();
  await pool.advance("11s");
  expect(reasons(pool.nodes[0]!)).toEqual([]);
  pool.crash(0);
  pool.disk(0).write(path, pool.disk(0).read(path)!.slice(0, -3));
  const node = await pool.restart(0);
  await pool.advance("170s");
  expect(reasons(node)).toEqual([expect.stringContaining(`"${path}"`)]);
  await pool.advance("20s");
  expect(reasons(node)).toEqual([]);
});

test.each(["at the start", "later"])("the disk is full %s", async (when) => {
  await using pool = await start(files);
  pool.disk(0).isFull = true;
  const node = when === "later" ? pool.nodes[0]! : await pool.restart(0);
  await expect(pool.until(node.counter("orders").add())).rejects.toMatchObject({ code: "STATE_FILE" });
  await pool.add();
  await pool.advance("10m");
  expect(reasons(node).sort()).toEqual(
    [/^snapshot .*full/, /^state-file .*full/].map((one) => expect.stringMatching(one)),
  );
  pool.disk(0).isFull = false;
  await pool.advance("11s");
  expect(reasons(node).join()).not.toContain("state-file");
  await pool.advance("3m");
  expect(reasons(node)).toEqual([]);
});

test("a history that the state file names is missing", async () => {
  await using pool = await start(aged);
  pool.crash(0);
  pool.disk(0).remove("/s.history");
  expect(reasons(await pool.restart(0))).toEqual([expect.stringContaining('"/s.history" is missing: 300 of 300')]);
});

test("each history without a state file is set aside", async () => {
  await using pool = await start(files);
  const disk = pool.disk(0);
  for (const number of [1, 2]) {
    pool.crash(0);
    disk.remove("/s");
    disk.write("/s.history", counterHistory(number, 1));
    const node = await pool.restart(0);
    expect([node.counters(), reasons(node)]).toEqual([[], [expect.stringContaining(`/s.history.orphan-${number}`)]]);
  }
  for (const number of [1, 2])
    expect(new TextDecoder().decode(disk.read(`/s.history.orphan-${number}`))).toBe(counterHistory(number, 1));
});

test("the state file alone restores a history of 0.9 MB", async () => {
  await using pool = await start({ ...files, disk: { "/s.log": counterHistory(9000, 1) } });
  await using restored = await start({ ...files, disk: { "/s": pool.disk(0).read("/s")! } });
  expect(restored.nodes[0]!.counter(oldCounter(0)).value()).toBe(9000n);
});

test("only the first move of the history warns, through stops and crashes", async () => {
  const { logger, lines } = recordingLogger();
  await using pool = await start({ ...aged, logger });
  await pool.until(pool.nodes[0]!.close());
  await pool.restart(0);
  pool.crash(0);
  await pool.restart(0);
  expect(lines.filter(({ level }) => level === "warn")).toMatchObject([{ fields: { file: "/s.history" } }]);
});

test.each([{ maxValueBytes: 100 }, { maxSharedKeys: 2 }])("a member with %o refuses keys", async (state) => {
  await using pool = await start({}, { state });
  for (let i = 0; i < 20; i++) await pool.nodes[0]!.shared.set(`key/${i}`, "x".repeat(200));
  await pool.advance("10s");
  expect(reasons(pool.nodes[1]!)).toContainEqual(expect.stringMatching(/^data-refused/));
});

test("a lowered limit refuses saved keys", async () => {
  await using pool = await start(files);
  for (let i = 0; i < 20; i++) await pool.nodes[0]!.shared.set(`key/${i}`, i);
  await pool.until(pool.nodes[0]!.close());
  await using lowered = await start({
    ...files,
    state: { maxSharedKeys: 2 },
    disk: { "/s": pool.disk(0).read("/s")! },
  });
  expect(reasons(lowered.nodes[0]!)).toContainEqual(expect.stringMatching(/^state-file .*maxSharedKeys/));
  expect(lowered.disk(0).read("/s.damaged")).toEqual(pool.disk(0).read("/s"));
});

test("both members report keys that a wrong clock keeps apart", async () => {
  await using pool = await start({}, {});
  pool.setClock(0, "2h");
  await pool.advance("3s");
  await pool.nodes[0]!.shared.set("key", 1);
  await pool.advance("10m");
  for (const node of pool.nodes) expect(reasons(node)).toEqual([expect.stringMatching(/^data-refused .*clocks/)]);
  pool.setClock(0, 0);
  await pool.advance("4m");
  expect(pool.nodes.flatMap(reasons)).toEqual([]);
});

test.each([10, 3000])(
  "keys of %i bytes expire before they arrive, because the reader's clock is ahead",
  async (bytes) => {
    await using pool = await start({}, {});
    pool.setClock(1, 3000);
    for (let i = 0; i < 10; i++) {
      await pool.nodes[0]!.shared.set(`key/${i}`, new Uint8Array(bytes), { ttl: 2000 });
      await pool.advance("1s");
    }
    expect(pool.nodes.flatMap(reasons)).toContainEqual(expect.stringMatching(/^data-refused .*clock/));
  },
);
