import type { Member } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const web = (name: string) => ({ name, tags: { role: "web" } });
const namesOf = (members: readonly Member[]) => members.map(({ name }) => name).join(" ");

/** Reads a stream to its end. Each list becomes a line. */
function follow(lists: AsyncIterable<Member[]>) {
  const lines: string[] = [];
  const ended = (async () => {
    for await (const members of lists) lines.push(namesOf(members.splice(0)));
  })();
  return { lines, ended };
}

test("yields at once, and once for each join, change of tags, leave and crash of a selected member", async () => {
  await using pool = await createTestPool({ nodes: [web("a"), web("b"), { name: "db" }] });
  const [a, b, db] = pool.nodes;
  const { lines } = follow(a!.watchAlive({ role: "web" }));
  const after = async (step: Promise<unknown>) => {
    await pool.until(step);
    await pool.advance("20s");
    return lines.splice(0);
  };
  expect(await after(Promise.resolve())).toEqual(["b"]);
  expect(await after(pool.add(web("c")))).toEqual(["b c"]);
  expect(await after(db!.setTags({ role: "db" }))).toEqual([]);
  expect(await after(b!.setTags({ role: "web", version: "2" }))).toEqual(["b c"]);
  expect(await after(b!.leave())).toEqual(["c"]);
  pool.crash(3);
  expect(await after(Promise.resolve())).toEqual([""]);
});

test("a suspect drops out, and returns when it refutes", async () => {
  await using pool = await createTestPool({ nodes: [web("a"), web("b"), web("c")] });
  const { lines } = follow(pool.nodes[0]!.watchAlive({}, { self: true }));
  pool.partition([0, 2], [1]);
  await pool.until(() => pool.nodes[0]!.member("b")?.state === "suspect");
  pool.heal();
  await pool.advance("1m");
  expect([...lines.slice(0, 2), lines.at(-1)]).toEqual(["a b c", "a c", "a b c"]);
});

test("a slow reader skips to the present list", async () => {
  await using pool = await createTestPool({ nodes: [web("a")] });
  const lists = pool.nodes[0]!.watchAlive()[Symbol.asyncIterator]();
  expect(await lists.next()).toEqual({ done: false, value: [] });
  await pool.add(web("b"));
  await pool.add(web("c"));
  await pool.advance("5s");
  expect(namesOf((await lists.next()).value)).toBe("b c");
  const pending = lists.next();
  await lists.return!();
  expect(await pending).toEqual({ done: true, value: undefined });
});

test("ends with its signal, and with the node", async () => {
  await using pool = await createTestPool(2);
  const node = pool.nodes[0]!;
  const controller = new AbortController();
  const [aborted, closed] = [follow(node.watchAlive({}, { signal: controller.signal })), follow(node.watchAlive())];
  await pool.advance("1s");
  controller.abort();
  await pool.until(aborted.ended);
  await pool.until(Promise.all([node.close(), closed.ended]));
  const late = follow(node.watchAlive());
  await late.ended;
  expect([aborted.lines, closed.lines, late.lines]).toEqual([["node-1"], ["node-1"], []]);
});

test("refuses wrong arguments at the call", async () => {
  await using pool = await createTestPool(1);
  const watchAlive =
    (...args: unknown[]) =>
    () =>
      pool.nodes[0]!.watchAlive(...(args as []));
  expect(watchAlive({ port: 80 })).toThrow("tags.port must be a string");
  expect(watchAlive({ self: true })).toThrow("watchAlive({}, { self: true })");
  expect(watchAlive({}, { self: "yes" })).toThrow("self must be a boolean");
  expect(watchAlive(() => {})).toThrow("read the result with for await");
  expect(watchAlive({}, () => {})).toThrow("read the result with for await");
});
