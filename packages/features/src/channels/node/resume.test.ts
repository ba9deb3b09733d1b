/** A resumed subscription gets each message since its position, whatever the clocks say. */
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

test.each(["-10s", "-2h"])("a position resumes on a server whose clock is off by %s", async (offset) => {
  await using pool = await createTestPool(3);
  const channel = (i: number) => pool.nodes[i]!.channel<string>("x");
  pool.setClock(1, offset);
  await pool.until(channel(2).publish("before"));
  await pool.advance("2s");
  const first = channel(0).subscribe();
  await pool.until(first.ready);
  const { position } = first;
  first.close();
  await pool.add();
  await pool.until(channel(3).publish("of a new sender"));
  await pool.until(channel(2).publish("of a known sender"));
  await pool.advance("20s");
  const seen: string[] = [];
  void (async () => {
    for await (const { value, missed } of channel(1).subscribe({ position })) seen.push(`${value} ${missed}`);
  })();
  await pool.advance("5s");
  expect(seen.sort()).toEqual(["of a known sender 0", "of a new sender 0"]);
});

test("the position of a further subscription omits the messages that the first one has read", async () => {
  await using pool = await createTestPool(2);
  const channel = (i: number) => pool.nodes[i]!.channel("x");
  const first = channel(0).subscribe();
  await pool.until(first.ready);
  await pool.until(channel(1).publish("before"));
  await pool.until(first.next());
  const { position } = channel(0).subscribe();
  await pool.until(channel(1).publish("after"));
  expect((await pool.until(channel(1).subscribe({ position }).next())).value).toMatchObject({ value: "after" });
});
