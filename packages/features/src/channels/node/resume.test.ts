/** A saved position dates its subscription in whole milliseconds, which must not cost a message. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test.each([0, 0.3, 0.6, 5.6])("a message from 0.1 ms after the subscription arrives %s ms later", async (ms) => {
  await using pool = await createTestPool(1);
  const channel = pool.nodes[0]!.channel("x");
  await pool.advance(0.2);
  const first = channel.subscribe();
  await pool.until(first.ready);
  const { position } = first;
  first.close();
  await pool.advance(0.1);
  await pool.until(channel.publish("news"));
  await pool.advance(ms);
  expect((await pool.until(channel.subscribe({ position }).next(), "5s")).value).toMatchObject({ value: "news" });
});
