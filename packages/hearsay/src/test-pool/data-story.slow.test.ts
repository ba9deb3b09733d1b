/**
 * Replicated data, health, phi and event streams, as an application sees them, recorded in `data-story.txt`. If a difference is
 * intended, `npm test -- story -u` writes the new one.
 */
import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { createTestPool } from "./test-pool.ts";
import { Story, show } from "./testing/story.ts";

test("data, health and streams", async () => {
  const story = new Story();
  const state = { maxValueBytes: 200, maxKeysPerOwner: 6 };
  const pool = await createTestPool({
    nodes: ["a", "b", "c"].map((name) => ({ name, state, detector: "phi" as const, userEventSizeLimit: 70 })),
    seed: 8,
  });
  const [a, b, c] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode];
  const call = story.caller(pool);
  /** Notes what a stream yields, until the end of the test. */
  const ending = new AbortController();
  const follow = async (what: string, items: AsyncIterable<unknown>) => {
    for await (const item of items) story.note(`${what}: ${show(item)}`);
  };
  const { signal } = ending;
  const followed = [
    follow("a watches its own and other keys", a.state.watch("k", { signal, initial: true })),
    follow("a watches shared keys", a.shared.watch("", { signal })),
    follow("events at a", a.events({ signal })),
  ];

  await call("a value", () => b.state.set("k/1", { list: [1, 2], text: "x" }));
  await call("a value that ends", () => b.state.set("k/2", "short-lived", { ttl: 2000 }));
  await call("bytes", () => b.state.set("z", Uint8Array.of(1, 2)));
  await call("too long a value", () => b.state.set("k/3", "x".repeat(300)));
  for (let i = 0; i < 4; i++) await call(`key ${i} more`, () => b.state.set(`n${i}`, i));
  await pool.advance("1s");
  await call("keys of b", () => [a.state.of("b").entries("k"), a.state.of("b").count(), a.state.members()]);
  await call("keys after k/1", () => [...a.state.of("b").scan("", "k/1")].map(({ key }) => key));
  await call("keys of an unknown member", () => a.state.of("nobody").entries());
  await call("own keys", () => [a.state.count(), a.state.get("k/1"), b.state.get("k/1")]);
  await call("deleted", async () => [await b.state.delete("k/1"), await b.state.delete("k/1")]);
  // Two concurrent writers: with a third, the order of arrival would decide which values a sees.
  await call("shared", () => Promise.all([a, c].map((node, i) => node.shared.set("leader", i))));
  await pool.advance("3s");
  await call("one value at all", () => [a, b, c].map((node) => [node.shared.get("leader"), node.shared.count()]));
  await call("after its time", () => a.state.of("b").get("k/2"));

  await call("counts", () => Promise.all([a.counter("n").add(5), b.counter("n").add(-7), c.counter("n").add()]));
  await call("half a count", () => a.counter("n").add(0.5));
  await pool.advance("2s");
  await call("a counter", () => [c.counter("n").value(), c.counter("n").contribution("b"), c.counters()]);
  const values = [1, 4, 7];
  const parts = pool.nodes.map((node, i) => node.aggregate("load", () => values[i], { roundMs: 100, epochRounds: 30 }));
  await pool.advance("8s");
  await call("an aggregate", () => parts[1]!.read());
  parts[1]!.close();
  await call("a closed aggregate", () => [parts[1]!.read(), b.aggregates()]);

  await call("phi: below the threshold, of an unknown member, of this node", () => [
    a.phi("b")! < 8,
    a.phi("nobody"),
    a.phi("a"),
  ]);
  await call("health", () => a.health());
  await call("unhealthy", () => [a.setHealthy(false), a.health()]);
  await pool.until(() => b.member("a")?.status === "failed", "60s");
  await call("seen by others", () => [b.member("a")?.status, b.member("a")?.state]);
  await call("healthy", () => [a.setHealthy(true), a.health()]);
  await pool.advance("20s");
  await call("seen by others again", () => [b.member("a")?.status]);
  await call("an event within the limit", () => a.userEvent("deploy", "x".repeat(10)));
  await call("an event above it", () => a.userEvent("deploy", "x".repeat(80)));
  pool.crash(1);
  await pool.advance("100ms");
  const phi = a.phi("b")!;
  await pool.advance("900ms");
  await call("phi of a silent member grows", () => a.phi("b")! > phi);
  await pool.advance("20s");
  expect(a.why("b")?.summary).toMatch(/^failed at .*connection refused \(observed by .*dead \(incarnation 1\)$/);
  expect(a.why("b")?.evidence.map(({ type }) => type)).toEqual(expect.arrayContaining(["refused", "dead"]));
  await call("data of a failed member", () => [a.state.of("b").count(), a.counter("n").value()]);
  ending.abort();
  await Promise.all(followed);
  await pool.close();
  await call("after the end", () => a.state.set("k", 1));
  await expect(story.text()).toMatchFileSnapshot("data-story.txt");
});
