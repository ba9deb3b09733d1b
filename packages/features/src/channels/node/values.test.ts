/** The values that a channel accepts, and the form in which they arrive. */

import { runInNewContext } from "node:vm";
import { createTestPool } from "hearsay/testing";
import { afterAll, expect, onTestFinished, test } from "vitest";

const pool = await createTestPool(2);
afterAll(() => pool.close());
const [a, b] = pool.nodes;
b.handle("echo", (value) => value);

async function delivered(value: unknown): Promise<unknown> {
  using subscription = b.channel("x").subscribe();
  await pool.until(subscription.ready);
  await pool.until(a.channel<unknown>("x").publish(value));
  return (await pool.until(subscription.next())).value.value;
}

const hidden = Symbol();
class Box {
  content: unknown;
  [hidden] = 1;
  open = () => this.content;
  constructor(content: unknown) {
    this.content = content;
  }
}
const places = (value: unknown) => [[value], { value }, new Box(value)];
const endless = { toJSON: (): unknown => [endless] };

test.each(
  Object.entries({
    "a date": new Date(0),
    "an invalid date": new Date(Number.NaN),
    "a URL": new URL("file:///a"),
    "an instance": new Box(1),
    "an instance of another realm": runInNewContext("new (class { a = new Date(0) })"),
    "a toJSON that reads its key": { toJSON: (key: string) => key },
    "a toJSON that returns a toJSON": { toJSON: () => ({ a: 1, toJSON: () => 2 }) },
    "a field whose toJSON returns nothing": { a: { toJSON() {} } },
    "a field named toJSON": { toJSON: 1 },
    "an array with toJSON": Object.assign([1], { toJSON: () => "array" }),
    "a set with toJSON": Object.assign(new Set(), { toJSON: () => [] }),
  }),
)("%s arrives as in a request", async (_, item) => {
  for (const value of [item, ...places(item)])
    expect(await delivered(value)).toStrictEqual(await pool.until(a.request(b.name, "echo", value)));
});

test.each(
  Object.entries({
    "an error from toJSON": { toJSON: () => new Error() },
    "an error": new Error("lost"),
    "a promise": Promise.resolve(),
    "a function in a plain object": { run() {} },
    "an endless toJSON": endless,
    "a toJSON that throws": { toJSON: () => JSON.parse("{") },
  }),
)("%s is refused at any depth", async (_, item) => {
  for (const value of [item, ...places(item)])
    await expect(delivered(value)).rejects.toMatchObject({ code: "BAD_VALUE" });
});

test("a toJSON of bigints changes no value", async () => {
  Object.assign(BigInt.prototype, { toJSON: () => "big" });
  onTestFinished(() => void Reflect.deleteProperty(BigInt.prototype, "toJSON"));
  expect(await delivered({ id: 1n })).toEqual({ id: 1n });
});
