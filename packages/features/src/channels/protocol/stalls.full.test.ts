/** Members that stall, in the directory and in handshakes. */
import { describe, expect, test } from "vitest";
import { Pool, texts, value } from "./testing/channel-pool.ts";

describe.each([
  ["the directory", false],
  ["handshakes", true],
])("with %s", (_, isWide) => {
  const stalls = [290, 590, 890, 1250, 2500].flatMap((ms) => [1, 10].map((count) => [count, ms] as const));

  test.each(stalls)("%i stalls of %i ms after a partition make no start late", (count, ms) => {
    const pool = new Pool(isWide ? 3 : 2, { isWide });
    const [sender, reader] = [pool.nodes[0]!, pool.nodes[1]!];
    const publish = (text: string, thenMs: number) => {
      sender.machine.publish("x", value(text), pool.now);
      pool.run(thenMs);
    };
    publish("old", 5000);
    pool.split(reader);
    reader.machine.subscribe("x", pool.now);
    pool.run(10);
    publish("1", 340);
    publish("2", 3000);
    publish("3", 100);
    pool.split();
    for (let i = 0; i < count; i++) {
      sender.pausedUntil = pool.now + ms;
      pool.run(ms + 1);
    }
    pool.run(12_000);
    expect(texts(reader)).toEqual(["1", "2", "3"]);
  });

  test("all subscriptions together wait less than a second for a paused member", () => {
    const pool = new Pool(3, { isWide });
    const reader = pool.nodes[1]!;
    pool.nodes[0]!.pausedUntil = 60_000;
    for (let i = 0; i < 10; i++) {
      reader.isReady = false;
      reader.machine.subscribe(`x${i}`, pool.now);
      while (!reader.isReady) pool.run(1);
    }
    expect(pool.now).toBeLessThan(1000);
  });
});
