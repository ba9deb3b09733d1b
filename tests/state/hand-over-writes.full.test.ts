/** The next owner of a key begins only when it has the keys and counts that the old owner has written, of any size. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const tags = { role: "docs" };
const ids = Array.from({ length: 32 }, (_, i) => `doc-${i}`);
/** The documents of one owner exceed the writes that travel ahead of a message. */
const text = "x".repeat(60_000);

/** A client, and three owners that save their documents in shared keys, and count their saved edits. */
async function start() {
  const warnings: string[] = [];
  const warn = ({ condition }: { condition?: string }, text: string) => {
    if (condition === "release-failed") warnings.push(text);
  };
  const options = { tags, compression: false, logger: { trace() {}, debug() {}, info() {}, warn, error: warn } };
  const pool = await createTestPool({ nodes: [{ name: "client" }, options, options, options] });
  onTestFinished(() => pool.close());
  function serve(node: HearsayNode) {
    const open = new Map<string, number>();
    node.ring(tags).onRelease(async ({ isReleased }) => {
      for (const [id, edits] of [...open].filter(([id]) => isReleased(id))) {
        open.delete(id);
        await node.shared.set(id, { edits, text });
        await node.counter(id).add(edits - Number(node.counter(id).value()));
      }
    });
    node.handle("edit", (id: string) => {
      const saved = Math.min(node.shared.get<{ edits: number }>(id)?.edits ?? 0, Number(node.counter(id).value()));
      open.set(id, (open.get(id) ?? saved) + 1);
      return open.get(id);
    });
  }
  pool.nodes.slice(1).forEach(serve);
  await pool.advance("3s");
  const ring = pool.nodes[0]!.ring(tags);
  const confirmed = new Map<string, number>();
  const lost = new Set<string>();
  async function edit(id: string) {
    const edits = await ring.request<number>(id, "edit", id);
    if (edits !== (confirmed.get(id) ?? 0) + 1) lost.add(id);
    confirmed.set(id, edits);
  }
  /** Edits each document without a pause until the change has ended, and once more. Resolves to the documents that lost edits. */
  async function editDuring(change: () => Promise<unknown>, edited = ids) {
    await pool.until(Promise.all(edited.map(edit)));
    let isOver = false;
    const editing = edited.map(async (id) => {
      while (!isOver) await edit(id);
      await edit(id);
    });
    await change();
    isOver = true;
    await pool.until(Promise.all(editing));
    return [...lost];
  }
  async function join() {
    serve(await pool.add(options, { wait: false }));
    pool.setLink(pool.nodes.length - 1, { delayMs: 10, bytesPerSecond: 150_000 });
  }
  for (const i of [0, 1, 2, 3]) pool.setLink(i, { delayMs: 10 });
  return { pool, ring, warnings, join, edit, editDuring };
}

type Story = Awaited<ReturnType<typeof start>>;
const changes: Record<string, (story: Story) => Promise<unknown>> = {
  "a join": ({ pool, join }) => join().then(() => pool.advance(1500)),
  "two joins": ({ pool, join }) =>
    join()
      .then(join)
      .then(() => pool.advance(1500)),
  "a drain": ({ pool }) => pool.until(pool.nodes[1]!.ring(tags).drain()),
  "a leave": ({ pool }) => pool.until(pool.nodes[1]!.leave()),
  "a join during a leave": ({ pool, join }) => join().then(() => pool.until(pool.nodes[1]!.leave())),
};

test.each(Object.keys(changes))("%s loses no edit", async (name) => {
  const story = await start();
  expect(await story.editDuring(() => changes[name]!(story))).toEqual([]);
  expect(story.warnings).toEqual([]);
});

test("a drain loses no edit if two owners reach each other only through a third", async () => {
  const { pool, ring, warnings, editDuring } = await start();
  pool.cut(1, 2);
  const drain = async () => {
    void pool.nodes[1]!.ring(tags)
      .drain()
      .catch(() => {});
    await pool.advance("2s");
  };
  expect(
    await editDuring(
      drain,
      ids.filter((id) => ring.owner(id)!.name === "node-1"),
    ),
  ).toEqual([]);
  await pool.advance("12s");
  expect(warnings).toEqual([]);
});

test("a silent owner delays only its own keys", async () => {
  const { pool, ring, edit } = await start();
  await pool.until(Promise.all(ids.map(edit)));
  const moved = ids.filter(
    (id) =>
      ring
        .owners(id, 2)
        .map(({ name }) => name)
        .join() === "node-1,node-2",
  );
  expect(moved.length).toBeGreaterThan(0);
  pool.pause(3, "4s");
  void pool.nodes[1]!.ring(tags)
    .drain()
    .catch(() => {});
  await pool.advance(100);
  await pool.until(Promise.all(moved.map(edit)), "1500ms");
});

test("a next owner that cannot get the writes within 10 s begins, and the old owner warns", async () => {
  const { pool, warnings, edit } = await start();
  await pool.until(Promise.all(ids.map(edit)));
  pool.setClock(2, -600_000);
  await pool.advance("3s");
  const began = pool.now();
  const drained = pool.nodes[1]!.ring(tags).drain({ timeoutMs: 20_000 });
  await expect(pool.until(drained)).rejects.toMatchObject({ code: "TIMED_OUT" });
  expect(pool.now() - began).toBeLessThan(10_500);
  expect(warnings).toEqual([expect.stringContaining('member "node-2" did not confirm the writes in time')]);
  await pool.until(Promise.all(ids.map(edit)), "2s");
});

test("the next owner of a job has the writes of the last run", async () => {
  const pool = await createTestPool({ nodes: [{ compression: false }, { compression: false }] });
  onTestFinished(() => pool.close());
  const runs: { readonly by: string; readonly found: number }[] = [];
  const jobs = pool.nodes.map((node) =>
    schedule(node, "import", { everyMs: 1000 }, async ({ signal }) => {
      runs.push({ by: node.name, found: node.shared.count() });
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      for (let i = 0; i < 6; i++) await node.shared.set(`row/${i}`, text);
    }),
  );
  pool.setLink(1, { delayMs: 10, bytesPerSecond: 200_000 });
  await pool.until(() => runs.length === 1);
  const owner = pool.nodes.findIndex(({ name }) => name === runs[0]!.by);
  void jobs[owner]!.close();
  await pool.until(() => runs.length === 2);
  expect(runs[1]).toEqual({ by: `node-${1 - owner}`, found: 6 });
});
