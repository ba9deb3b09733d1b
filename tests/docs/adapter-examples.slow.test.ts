/** The programs in examples/adapters, on pools in memory. */
import assert from "node:assert";
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { buildSchema, type ExecutionResult, parse, subscribe } from "graphql";
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { HearsayPubSub } from "../../examples/adapters/graphql-subscriptions.mjs";
import { createEmitter } from "../../examples/adapters/mqemitter.mjs";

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
