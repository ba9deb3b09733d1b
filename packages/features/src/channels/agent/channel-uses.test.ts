import { expect, test } from "vitest";
import { ChannelUses } from "./channel-uses.ts";

async function* two() {
  yield* ["a", "b"];
}

test("a listener counts until its loop ends, and keeps its channel in the bounded list", async () => {
  const uses = new ChannelUses();
  for await (const _ of uses.counted("news", "zone", two())) {
    for (let i = 0; i < 2000; i++) uses.of(`other-${i}`, "zone").published++;
    expect([uses.list().length, uses.list()[0]]).toMatchObject([1024, { name: "news", listeners: 1 }]);
  }
  expect(uses.list()[0]).toEqual({ name: "news", scope: "zone", listeners: 0, published: 0, delivered: 2 });
});
