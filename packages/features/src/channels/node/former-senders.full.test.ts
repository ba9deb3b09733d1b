/** Senders that have left, in a pool whose members are replaced under new names. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { Reports } from "../protocol/subscribers/reports.ts";

async function subscribe(pool: TestPool, node: HearsayNode, scope: "zone" | "all" = "zone", onMissed = () => {}) {
  await pool.until(node.ready());
  const messages = node.channel("x", { scope }).subscribe({ onMissed });
  await pool.until(messages.ready);
  return messages;
}

test.each(["zone", "all"] as const)("a new subscriber of the scope %s hears only of recent senders", async (scope) => {
  const zones = scope === "all" ? ["eu", "us"] : ["eu"];
  const retention = { tombstoneTimeoutMs: 2000, channels: { maxAgeMs: 2000 } };
  const inZone = (zone: string) => ({ ...retention, tags: { zone }, ...(scope === "all" && { levels: {} }) });
  await using pool = await createTestPool({ nodes: zones.map(inZone) });
  const answers = vi.spyOn(Reports.prototype, "answerGreeting");
  onTestFinished(() => answers.mockRestore());
  // The first member of each zone stays, and forgets the former senders.
  const onMissed = vi.fn();
  for (const node of pool.nodes) await subscribe(pool, node, scope, onMissed);
  const serving: HearsayNode[] = [];
  for (let deploy = 0; deploy < 20; deploy++) {
    if (deploy === 16) answers.mockClear();
    const node = await pool.add(inZone(zones[deploy % zones.length]!));
    await subscribe(pool, node, scope);
    await pool.until(node.channel("x", { scope }).publish("hello"));
    if (serving.push(node) > 2 * zones.length) await pool.until(serving.shift()!.leave());
    await pool.advance("4s");
  }
  const named = answers.mock.calls.flatMap(([, starts]) => starts.map(({ sender }) => sender));
  const numbers = named.map((name) => Number(/\d+/.exec(name)![0])).filter((number) => number >= zones.length);
  expect(numbers).not.toEqual([]);
  expect(Math.min(...numbers)).toBeGreaterThan(6);
  expect(onMissed).not.toHaveBeenCalled();
});

test("a position counts the expired messages of a former sender, although all their receivers were replaced", async () => {
  const options = { channels: { maxAgeMs: 10_000 } };
  await using pool = await createTestPool({ nodes: [options, options] });
  const publish = (value: string) => pool.until(pool.nodes[0]!.channel("x").publish(value));
  const earlier = await subscribe(pool, pool.nodes[1]!);
  await publish("read");
  await pool.until(earlier.next());
  const { position } = earlier;
  await publish("unread");
  await pool.until(pool.nodes[0]!.leave());
  await pool.advance("13s");
  for (let deploy = 0; deploy < 3; deploy++) {
    const old = pool.nodes.at(-1)!;
    await subscribe(pool, await pool.add(options));
    await pool.until(old.leave());
  }
  const onMissed = vi.fn();
  void pool.nodes.at(-1)!.channel("x").subscribe({ position, onMissed }).next();
  await pool.advance("5s");
  expect(onMissed.mock.calls).toMatchObject([[{ from: "node-0", missed: 1 }]]);
});
