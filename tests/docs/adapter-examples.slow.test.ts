/** The programs in examples/adapters, on pools in memory. */
import assert from "node:assert";
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { buildSchema, type ExecutionResult, parse, subscribe } from "graphql";
import { createTestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { HearsayPubSub } from "../../examples/adapters/graphql-subscriptions.mjs";
import { createEmitter } from "../../examples/adapters/mqemitter.mjs";
import { createPresence } from "../../examples/adapters/presence.mjs";

test("each example has at most 40 lines", () => {
  const folder = new URL("../../examples/adapters/", import.meta.url);
  for (const name of readdirSync(folder))
    expect(readFileSync(new URL(name, folder), "utf8").trimEnd().split("\n").length, name).toBeLessThanOrEqual(40);
});

describe("mqemitter", () => {
  type Context = { plan(count: number): void; assert: typeof assert };
  let builder: (options?: object) => unknown;

  // The suite is written for `node:test`. Each of its tests runs beside a second member that subscribes.
  createRequire(import.meta.url)("mqemitter/abstractTest.js")({
    builder: (options?: object) => builder(options),
    test: (name: string, run: (context: Context) => Promise<void>) =>
      test(`its own suite: ${name}`, async () => {
        await using pool = await createTestPool(2);
        createEmitter(pool.nodes[1]);
        builder = (options) => createEmitter(pool.nodes[0], options);
        let [planned, asserted]: [number | undefined, number] = [undefined, 0];
        const counting = new Proxy(assert, { get: (all, name) => ++asserted && Reflect.get(all, name) });
        let isOver = false;
        const running = run({ plan: (count) => (planned = count), assert: counting }).finally(() => (isOver = true));
        // The package uses `setImmediate`, which is real.
        while (!isOver) await Promise.all([pool.advance(10), new Promise(setImmediate)]);
        await running;
        expect(asserted).toBe(planned ?? asserted);
      }),
  });

  test("messages reach the listeners of all members once, in order, with wildcards and bytes", async () => {
    await using pool = await createTestPool(3);
    const emitters = pool.nodes.map((node) => createEmitter(node));
    const heard = emitters.map((mq) => {
      const messages: unknown[] = [];
      mq.on("room/+", (message, done) => {
        messages.push(message);
        done();
      });
      return messages;
    });
    const sent = ["room/1", "hall", "room/2"].map((topic) => ({ topic, payload: Buffer.from(topic) }));
    for (const message of sent) emitters[0]!.emit(message);
    await pool.advance("5s");
    expect(heard).toEqual(emitters.map(() => [sent[0], sent[2]]));
  });

  test("emit calls back while the only other member is cut off, which gets the message later", async () => {
    await using pool = await createTestPool(2);
    const heard: number[] = [];
    const emitters = pool.nodes.map((node) => createEmitter(node));
    for (const [i, mq] of emitters.entries())
      mq.on("sensor", (_, done) => {
        heard.push(i);
        done();
      });
    await pool.advance("5s");
    pool.partition([0], [1]);
    // No virtual time passes here.
    await new Promise((done) => emitters[0]!.emit({ topic: "sensor" }, done));
    expect(heard).toEqual([0]);
    await pool.advance("2s");
    pool.heal();
    await pool.until(() => heard.includes(1));
    for (const mq of emitters) mq.close(() => {});
  });
});

test("graphql-subscriptions: a subscription receives the events of another member, and ends", async () => {
  await using pool = await createTestPool(2);
  const [one, two] = pool.nodes.map((node) => new HearsayPubSub(node));
  const results = (await subscribe({
    schema: buildSchema("type Query { a: Int } type Subscription { posted: String }"),
    document: parse("subscription { posted }"),
    rootValue: { posted: () => one!.asyncIterableIterator("POSTED") },
  })) as AsyncGenerator<ExecutionResult>;
  const next = results.next();
  await pool.advance("1s");
  await pool.until(two!.publish("POSTED", { posted: "hello" }));
  expect((await pool.until(next)).value).toEqual({ data: { posted: "hello" } });
  await results.return(undefined);
  await pool.advance("1s");
  expect(await pool.until(pool.nodes[1]!.channel("graphql/POSTED").subscribers())).toEqual([]);
});

function poolWithTimers(nodes: number) {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  return createTestPool({ nodes, advanceTimers: (ms) => vi.advanceTimersByTime(ms) });
}

test("presence: three servers hold 50,000 users, and a new one learns of all", async () => {
  await using pool = await createTestPool(3);
  const servers = pool.nodes.map((node) => createPresence(node, () => {}));
  const lists = vi.spyOn(pool.nodes[1]!, "members");
  for (let i = 0; i < 50_000; i++) await servers[i % 3]!.connect(`user-${i}`);
  servers.push(createPresence(await pool.add(), () => {}));
  await pool.until(() => servers.every(({ online }) => online.size === 50_000), "20s");
  expect(lists).not.toHaveBeenCalled();
}, 120_000);

test("presence: a user who reconnects during a deploy stays online", async () => {
  await using pool = await poolWithTimers(2);
  const changes: unknown[] = [];
  createPresence(pool.nodes[0], (...change: unknown[]) => changes.push(change));
  await createPresence(pool.nodes[1], () => {}).connect("ann");
  await pool.advance("2s");
  await pool.until(pool.nodes[1]!.leave());
  await pool.advance("3s");
  await createPresence(await pool.add(), () => {}).connect("ann");
  await pool.advance("20s");
  expect(changes).toEqual([["ann", true]]);
});

test("presence: the users of a server that has drained the ring stay online until that server ends", async () => {
  await using pool = await poolWithTimers(3);
  const early = createPresence(pool.nodes[0], () => {});
  await createPresence(pool.nodes[2], () => {}).connect("ann");
  await pool.until(pool.nodes[2]!.ring({}).drain());
  await pool.advance("15s");
  const late = createPresence(pool.nodes[1], () => {});
  const drained = [early.online.size, late.online.size];
  pool.crash(2);
  await pool.advance("30s");
  expect([...drained, early.online.size, late.online.size]).toEqual([1, 1, 0, 0]);
});

test("presence: a user is online from the first connection to the last, and not after a crash or a restart", async () => {
  await using pool = await poolWithTimers(4);
  const changes: string[] = [];
  const watcher = createPresence(pool.nodes[0], (user: string, isOnline: boolean) =>
    changes.push(`${user} ${isOnline}`),
  );
  const [one, two, three] = pool.nodes.slice(1).map((node) => createPresence(node, () => {}));
  const after = async (...calls: unknown[]) => {
    await pool.until(Promise.all(calls));
    await pool.advance("15s");
    return changes.splice(0).sort();
  };
  expect(await after(one!.connect("ann"), one!.connect("ann"), two!.connect("ann"))).toEqual(["ann true"]);
  expect(await after(one!.disconnect("ann"), two!.disconnect("ann"))).toEqual([]);
  expect(await after(two!.connect("bob"), three!.connect("cy"))).toEqual(["bob true", "cy true"]);
  expect([...createPresence(pool.nodes[3], () => {}).online].sort()).toEqual(["ann", "bob", "cy"]);
  expect(await after(one!.disconnect("ann"))).toEqual(["ann false"]);
  expect(await after(pool.crash(2))).toEqual(["bob false"]);
  pool.crash(3);
  expect(await after(await pool.restart(3))).toEqual(["cy false"]);
  expect(watcher.online.size).toBe(0);
});
