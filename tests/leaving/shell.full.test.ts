/** The node of `hearsay shell` takes no work and no keys when it joins, and no data when a member leaves. It is forgotten after its own leave. */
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

test("alive() and the owners of keys omit a shell, on the members and in the shell", async () => {
  await using pool = await createTestPool(2);
  await pool.add(asShell);
  await pool.advance("2s");
  for (const node of pool.nodes) {
    expect(node.member(asShell.name)?.status).toBe("alive");
    for (const selected of [node.alive({}, { self: true }), node.owners("key", 3)])
      expect(selected.map(({ name }) => name).sort()).toEqual(["node-0", "node-1"]);
  }
});

test.each(["leave", "forced leave"])("after a %s, members forget a shell, and keep its writes", async (end) => {
  await using pool = await createTestPool(3);
  const shell = await pool.add(asShell);
  await pool.until(Promise.all([shell.shared.set("key", 1), shell.counter("n").add(7)]));
  await pool.advance("2s");
  await pool.until(pool.nodes[2]!.leave());
  if (end === "leave") await pool.until(shell.leave());
  else {
    pool.crash(3);
    await pool.advance("30s");
    await pool.until(pool.nodes[0]!.forceLeave(shell.name));
  }
  const staying = pool.nodes.slice(0, 2);
  for (const time of ["15s", "3m"] as const) {
    await pool.advance(time);
    for (const node of staying) expect(node.members().map(({ name }) => name)).toEqual(["node-0", "node-1", "node-2"]);
  }
  const newcomer = await pool.add();
  await pool.until(newcomer.ready());
  for (const node of [...staying, newcomer])
    expect([node.shared.get("key"), node.counter("n").value()]).toEqual([1, 7n]);
});

test("a member behind a partition gets the writes of a forgotten shell, and forgets the shell too", async () => {
  await using pool = await createTestPool(3);
  const subscriptions = pool.nodes.map((node) => node.channel("news").subscribe());
  const shell = await pool.add(asShell);
  await pool.advance("4s");
  pool.partition([2]);
  await pool.until(Promise.all([shell.channel("news").publish("kept"), shell.counter("n").add(7)]));
  await pool.until(shell.leave());
  await pool.until(() => pool.nodes.slice(0, 2).every((node) => !node.member(shell.name)));
  pool.heal();
  expect((await pool.until(subscriptions[2]![Symbol.asyncIterator]().next())).value).toMatchObject({ value: "kept" });
  await pool.advance("2m");
  expect(pool.nodes[2]!.counter("n").value()).toBe(7n);
  expect(pool.nodes[0]!.member(shell.name)).toBeUndefined();
  await pool.advance("14m");
  expect(pool.nodes[2]!.member(shell.name)).toBeUndefined();
});
