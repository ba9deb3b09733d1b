/** Subscriptions beside a member that stalls, in whole nodes of the test pool. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const longTimeouts = { config: { suspicionMult: 200 } };

function listen(node: HearsayNode, name: string) {
  const subscription = node.channel(name).subscribe();
  const got: unknown[] = [];
  void (async () => {
    for await (const { value } of subscription) got.push(value);
  })().catch(() => {});
  return { ready: subscription.ready, got };
}

/** What the last of four members does before each subscription. */
const faults: Record<string, (pool: TestPool, round: number) => unknown> = {
  "is paused": (pool, round) => round === 0 && pool.pause(3, "25s"),
  "answers between its pauses": (pool, round) => round % 4 === 0 && pool.pause(3, "1500ms"),
  "has turns of 0.8 s": (pool, round) => round === 0 && pool.setTurn(3, "800ms"),
  "has turns of 0.2 s": (pool, round) => round === 0 && pool.setTurn(3, "200ms"),
};

test.each(Object.keys(faults))("a member that %s costs subscriptions a second, and no message", async (fault) => {
  await using pool = await createTestPool({ nodes: [longTimeouts, longTimeouts, longTimeouts, longTimeouts] });
  const [reader, , , slow] = pool.nodes;
  const all: unknown[][] = [];
  const subscribe = async () => {
    const name = `document/${all.length}`;
    const start = pool.now();
    const { ready, got } = listen(reader!, name);
    all.push(got);
    const readyAt = ready.then(() => {
      slow!
        .channel(name)
        .publish("state")
        .catch(() => {});
      return pool.now();
    });
    return (await pool.until(readyAt)) - start;
  };
  await subscribe();
  const usualMs = await subscribe();
  let delayMs = 0;
  for (let round = 0; round < 40; round++) {
    faults[fault]!(pool, round);
    delayMs += Math.max(0, (await subscribe()) - usualMs);
    await pool.advance(530);
  }
  expect(delayMs).toBeLessThanOrEqual(1000);
  await pool.advance("20s");
  expect(all).toEqual(all.map(() => ["state"]));

  // A minute later, the member is awaited again.
  pool.setTurn(3, 0);
  await pool.advance("65s");
  pool.pause(3, "400ms");
  expect(await subscribe()).toBeGreaterThanOrEqual(400);
});

test("a paused member costs subscriptions of several zones a second, and no message", async () => {
  const nodes = ["eu", "eu", "eu", "eu", "us"].map((zone) => ({ ...longTimeouts, tags: { zone }, levels: {} }));
  await using pool = await createTestPool({ nodes });
  await pool.advance("20s");
  pool.pause(3, "10s");
  const names = ["a", "b", "c", "d", "e"];
  const firsts: Promise<unknown>[] = [];
  const start = pool.now();
  for (const name of names) {
    const subscription = pool.nodes[2]!.channel(name, { scope: "all" }).subscribe();
    await pool.until(subscription.ready);
    firsts.push(subscription.next().then(({ value }) => value?.value));
    pool.nodes[4]!.channel(name, { scope: "all" })
      .publish(name)
      .catch(() => {});
  }
  expect(pool.now() - start).toBeLessThan(1000);
  expect(await pool.until(Promise.all(firsts))).toEqual(names);
});
