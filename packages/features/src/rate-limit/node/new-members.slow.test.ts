/** The waits of one hit for the first replies of new members do not add up, in the test pool. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { keys, storeOf } from "./testing/stores.ts";

const tags = { role: "web" };
/** The time for first replies, `timeoutMs`, and some round trips. */
const ANSWER_MS = 1000 + 250 + 20;

test("a hit is answered in time while silent members enter the ring one after another", async () => {
  const pool = await createTestPool(4);
  onTestFinished(() => pool.close());
  const server = pool.nodes[0]!;
  const store = pool.nodes.map((node) => storeOf(node, 60_000, { tags }))[0]!;
  await pool.until(server.setTags(tags));
  await pool.advance("5s");
  // The server hears of the new tags through node 1.
  const enterSilently = async (index: number) => {
    const node = pool.nodes[index]!;
    pool.cut(0, index);
    void node.setTags(tags);
    await pool.until(() => server.member(node.name)!.tags.role === tags.role);
  };

  await enterSilently(2);
  const began = pool.now();
  // The server's own keys wait for the former owners first, and the other keys for their owner.
  const hits = Promise.all(keys.map(store.increment));
  await pool.advance(500);
  await enterSilently(3);
  const counts = await pool.until(hits);
  expect(pool.now() - began).toBeLessThan(ANSWER_MS);
  expect(counts.map(({ totalHits }) => totalHits)).toEqual(keys.map(() => 1));
});
