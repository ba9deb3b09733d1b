/** The node of `hearsay shell` takes no keys when it joins, and no data when a member leaves. */
import { shellKey } from "@hearsay/node/options/options";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";

const asShell = { name: "a-shell", [shellKey]: true };

test("a shell never enters the ring of all members, whatever else it announces", async () => {
  await using pool = await createTestPool(2);
  const onChange = vi.fn();
  for (const node of pool.nodes) node.ring({}).on("change", onChange);
  const shell = await pool.add(asShell);
  await pool.advance("2s");
  await pool.until(shell.ring({ role: "web" }).drain());
  expect(pool.nodes[0]!.member(shell.name)!.tags).toEqual({});
  expect(shell.ring({}).owners("key", 3)).toHaveLength(2);
  await pool.until(shell.leave());
  expect(onChange).not.toHaveBeenCalled();
});

test.each([false, true])("messages survive a leave and the end of a shell; it subscribes: %s", async (subscribes) => {
  await using pool = await createTestPool(2);
  const shell = await pool.add(asShell);
  const news = pool.nodes[0]!.channel("news");
  const earlier = news.subscribe();
  if (subscribes) shell.channel("news").subscribe();
  await pool.advance("4s");
  earlier.close();
  await pool.until(news.publish("kept"));
  await pool.until(pool.nodes[0]!.leave());
  pool.crash(2);
  const resumed = pool.nodes[1]!.channel("news").subscribe({ position: earlier.position });
  expect((await pool.until(resumed[Symbol.asyncIterator]().next())).value).toMatchObject({ value: "kept" });
});

test.each(["running", "killed"])("beside a %s shell, a member leaves as the last one", async (state) => {
  await using pool = await createTestPool(1);
  const warn = vi.fn();
  const last = await pool.add({ logger: { trace() {}, debug() {}, info() {}, error() {}, warn } });
  (await pool.add(asShell)).channel("news").subscribe();
  await pool.advance("2s");
  await pool.until(last.channel("news").publish(0));
  await pool.until(pool.nodes[0]!.leave());
  if (state === "killed") pool.crash(2);
  await pool.advance("30s");
  await pool.until(Promise.all([last.shared.set("key", 1), last.channel("news").publish(1)]));
  warn.mockClear();
  await pool.until(last.leave());
  expect(warn.mock.calls.map(([, text]) => text)).toEqual([expect.stringContaining("no other member that replicates")]);
});
