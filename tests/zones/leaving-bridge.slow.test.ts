/** A bridge leaves after the first message of a channel that the other zone has denied. */
import type { TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { federationOf } from "./deploy-stories.ts";

const federation = () => federationOf("eu-bridge", "eu-member", "us-bridge", "us-reader");
const room = (pool: TestPool, index: number) => pool.nodes[index]!.channel("room", { scope: "all" });

async function durationOf(pool: TestPool, work: Promise<unknown>): Promise<number> {
  const since = pool.now();
  await pool.until(work);
  return pool.now() - since;
}

test.each([0, 1])("a briefly hidden subscriber gets the message of member %i, whose zone leaves", async (writer) => {
  const pool = await federation();
  pool.partition([3]);
  const next = room(pool, 3).subscribe()[Symbol.asyncIterator]().next();
  await pool.advance(100);
  expect(await durationOf(pool, room(pool, writer).publish("last"))).toBeLessThan(500);
  const left = Promise.all([pool.nodes[0]!.leave(), pool.nodes[1]!.leave()]);
  await pool.advance(600);
  pool.heal();
  await pool.until(left);
  expect((await pool.until(next, "10s")).value).toMatchObject({ value: "last" });
});

test.each([
  { afterMs: 0, options: {}, limitMs: 4000 },
  { afterMs: 0, options: { timeoutMs: 2000 }, limitMs: 1000 },
  { afterMs: 3000, options: {}, limitMs: 1000 },
])("a leave with $options, $afterMs ms after a message, ends in $limitMs ms", async ({ afterMs, options, limitMs }) => {
  const pool = await federation();
  await pool.until(room(pool, 0).publish("last"));
  await pool.advance(afterMs);
  expect(await durationOf(pool, pool.nodes[0]!.leave(options))).toBeLessThan(limitMs);
});

test("new channels do not prolong a leave, and the bridge confirms no message that it could lose", async () => {
  const pool = await federation();
  const publish = (name: string) => pool.nodes[1]!.channel(name, { scope: "all" }).publish("hello");
  await pool.until(publish("before"));
  let [hasLeft, confirmed] = [false, 0];
  void pool.nodes[0]!.leave().then(() => (hasLeft = true));
  for (let user = 0; user < 40; user++) {
    await pool.advance(100);
    publish(`user/${user}`).then(
      () => confirmed++,
      () => {},
    );
    if (user < 30) expect(confirmed).toBe(0);
  }
  expect(hasLeft).toBe(true);
});

test("a bridge without a message does not wait", async () => {
  const pool = await federation();
  await pool.until(room(pool, 0).subscribe().ready);
  expect(await durationOf(pool, pool.nodes[0]!.leave())).toBeLessThan(1000);
});

test("a waiting bridge relays the events of other zones", async () => {
  const pool = await federation();
  const names: string[] = [];
  pool.nodes[1]!.on("user-event", ({ name }) => names.push(name));
  await pool.until(room(pool, 0).publish("last"));
  const left = pool.nodes[0]!.leave();
  await pool.advance("1s");
  await pool.until(pool.nodes[2]!.userEvent("deploy", "v2", { scope: "all" }));
  await pool.until(left);
  expect(names).toEqual(["deploy"]);
});
