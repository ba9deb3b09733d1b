/** Runs the task samples of the guides in the test pool, with no name but `node`, and checks what the guides say about them. */
import { readFileSync } from "node:fs";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";

const AsyncFunction = (async () => {}).constructor as new (...texts: string[]) => (...args: unknown[]) => Promise<void>;
const pageOf = (guide: string) => readFileSync(new URL(`../../docs/guides/${guide}.md`, import.meta.url), "utf8");

async function start(guide: string, options: TestNodeOptions = {}) {
  const pool = await createTestPool({ nodes: ["alice", "bob", "carol"].map((name) => ({ ...options, name })) });
  onTestFinished(() => pool.close());

  /**
   * Runs the sample under a heading, and returns its lines of output, which grow while it runs.
   * @param more code that continues the sample
   */
  async function task(heading: string, node: HearsayNode, more = ""): Promise<string[]> {
    const section = pageOf(guide).split(`\n## ${heading}\n`)[1]!;
    const sample = /```js\n(.*?)```/s.exec(section)![1]!.replace('import os from "node:os";', "const { os } = given;");
    const lines: string[] = [];
    const text = (word: unknown) => (typeof word === "string" ? word : JSON.stringify(word));
    const log = (...words: unknown[]) => lines.push(words.map(text).join(" "));
    const given = { os: { loadavg: () => [pool.nodes.indexOf(node)] } };
    const program = new AsyncFunction("node", "console", "given", sample + more);
    await pool.until(program(node, { log, error: log }, given));
    return lines;
  }

  const [alice, bob, carol] = pool.nodes;
  return { pool, task, alice: alice!, bob: bob!, carol: carol! };
}

test("members.md", async () => {
  const { pool, task, alice, bob, carol } = await start("members");
  expect(await task("Choose a member", alice)).toEqual([]);
  const events = await task("React to joins and failures", alice);
  await pool.until(bob.setTags({ role: "web" }));
  await pool.advance("5s");
  expect(await task("Describe a member with tags", bob)).toEqual([`http://${bob.address}:8080`]);
  await pool.advance("5s");
  expect(await task("Choose a member", alice)).toEqual([`bob ${bob.address} {"http":"8080","role":"web"}`]);
  await pool.until(carol.leave());
  pool.crash(1);
  await pool.advance("30s");
  await pool.restart(1);
  await pool.advance("5s");
  expect(events).toContain('bob has the tags {"http":"8080","role":"web"}');
  expect(events.filter((line) => !line.includes("tags"))).toEqual([
    "carol has left",
    "bob has failed",
    "bob has joined",
  ]);
});

test("requests.md", async () => {
  const { task, alice, bob, carol } = await start("requests");
  expect(await task("Call a member and handle errors", bob)).toEqual(["the request failed with NO_HANDLER"]);
  await task("Answer requests", alice);
  expect(await task("Call a member and handle errors", bob)).toEqual(["the handler threw NO_USER"]);
  carol.handle("uptime", () => 7);
  expect(await task("Ask all members", bob)).toEqual(["alice NO_HANDLER", expect.stringMatching(/^bob \d/), "carol 7"]);
});

test("channels.md: a subscriber filters the messages of other members", async () => {
  const { pool, task, alice, bob } = await start("channels");
  const lines = await task("Subscribe in the background", alice);
  await pool.until(bob.channel("changes").publish({ table: "orders", id: 1 }));
  for (const node of [alice, bob]) await task("Publish a message", node);
  await pool.until(alice.leave());
  expect(lines).toEqual(["bob has changed user 42"]);
});

test("channels.md: a message deletes one key, and a loss clears the cache", async () => {
  using _ = vi.spyOn(process, "emitWarning").mockReturnValue();
  const { pool, task, alice, bob, carol } = await start("channels", { channels: { maxMessages: 4 } });
  const fill = 'cache.set("a", 1).set("b", 2); node.handle("keys", () => [...cache.keys()]);';
  for (const node of [alice, carol]) await task("Learn of a loss at once", node, fill);
  const publish = (key: string) => pool.until(bob.channel("invalidate").publish(key));
  const keysOf = (name: string) => pool.until(bob.request(name, "keys"));
  await publish("a");
  await pool.advance("1s");
  expect(await keysOf("alice")).toEqual(["b"]);
  pool.partition([0]);
  await pool.advance("30s");
  for (let i = 0; i < 20; i++) await publish("other");
  pool.heal();
  await pool.advance("60s");
  expect([await keysOf("alice"), await keysOf("carol")]).toEqual([[], ["b"]]);
});

test.each([
  { rate: 150, setting: "", channels: {} },
  { rate: 300, setting: "maxMessages: 3000", channels: { maxMessages: 3000 } },
])("channels.md: $rate messages a second pass a cut link within 5 s", async ({ rate, setting, channels }) => {
  expect(pageOf("channels")).toMatch(new RegExp(`${setting}.* ${rate} (messages )?a second`));
  const { pool, alice, bob, carol } = await start("channels", { channels });
  const delays: number[] = [];
  const [messages, others] = [bob.channel<number>("fast").subscribe(), carol.channel("fast").subscribe()];
  await pool.until(Promise.all([messages.ready, others.ready]));
  void (async () => {
    for await (const { value } of messages) delays.push(pool.now() - value);
  })();
  for (let ms = 0; ms < 14_000; ms += 20) {
    if (ms === 2000) pool.cut(0, 1);
    if (ms === 12_000) pool.heal();
    for (let i = 0; i < rate / 50; i++) void alice.channel("fast").publish(pool.now());
    await pool.advance(20);
  }
  await pool.advance("5s");
  expect(delays).toHaveLength(14 * rate);
  expect(Math.max(...delays)).toBeLessThanOrEqual(5000);
});

test("counters.md", async () => {
  const { pool, task, alice, bob, carol } = await start("counters");
  expect(await task("Count across the pool", alice)).toEqual(['{"done":3}']);
  expect(await task("Read and reset", alice)).toEqual(["booked: 3"]);
  expect(await task("Count per minute", alice)).toEqual(["requests in the previous minute: 0"]);
  await pool.advance("5s");
  expect(bob.counters()).toEqual([expect.stringMatching(/^requests\/\d+$/)]);
  for (const node of [alice, bob, carol]) {
    const lines = await task("Average a value over the members", node, 'node.handle("load", describeLoad);');
    expect(lines).toEqual(["no result yet"]);
  }
  await pool.advance("180s");
  const [, mean] = /^mean (.*), highest 2$/.exec(String(await pool.until(alice.request("bob", "load"))))!;
  expect(Number(mean)).toBeCloseTo(1, 1);
  expect(bob.counters()).toEqual([]);
});

test("replicated-state.md", async () => {
  const { pool, task, alice, bob } = await start("replicated-state");
  expect(await task("Share a setting", alice)).toEqual(["false"]);
  await task("Report a value for each member", alice);
  await pool.advance("5s");
  expect(await task("Report a value for each member", bob)).toEqual(["alice 3", "bob 3"]);
  const changes = await task("React to changes", bob);
  await pool.until(alice.shared.delete("feature/search"));
  await pool.advance("5s");
  await pool.until(bob.leave());
  expect(changes).toEqual(['feature/search is {"enabled":false}', "feature/search is deleted"]);
});
