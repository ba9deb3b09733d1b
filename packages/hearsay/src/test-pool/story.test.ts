/**
 * What an application sees of a pool: results, events, errors and log lines, as they are recorded in `story.txt`. Every seed gives
 * the same story. If a difference is intended, `npm test -- story -u` writes the new one.
 */
import { expect, test } from "vitest";
import type { HearsayNode, NodeEventMap } from "../index.ts";
import { createTestPool } from "./test-pool.ts";
import { Story, show } from "./testing/story.ts";

const events: readonly (keyof NodeEventMap)[] = [
  ...(["member-join", "member-leave", "member-failed", "member-update", "member-reap", "member-suspect"] as const),
  ...(["member-refuted", "user-event", "conflict", "isolated", "reconnected", "merge-refused", "dropped"] as const),
  ...(["name-vote", "error", "state-change", "shared-change"] as const),
];

test("a pool, as an application sees it", async () => {
  const story = new Story();
  const keys = [Buffer.alloc(32, 1)];
  const nodes = ["a", "b", "c", "d"].map((name) => ({
    name,
    keys,
    tags: { role: name < "c" ? "web" : "db" },
    logger: story.logger(name),
    flapDamping: true,
  }));
  const pool = await createTestPool({ nodes, seed: 5 });
  const [a, b, c, d] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode, HearsayNode];
  for (const event of events)
    a.on(event, (...args: unknown[]) => story.note(`a gets ${event} ${args.map(show).join()}`));

  const call = story.caller(pool);
  const all = async <T>(items: AsyncIterable<T>) => {
    const found: T[] = [];
    for await (const item of items) found.push(item);
    return found.sort((x, y) => (show(x) < show(y) ? -1 : 1));
  };

  story.section("Members");
  await pool.advance("10s");
  await call("members", () => a.members());
  await call("alive with a tag", () => a.alive({ role: "web" }, { self: true }).map(({ name }) => name));
  await call("owners", () => ["x", "y", "z"].map((key) => a.owners(key, 2).map(({ name }) => name)));
  await call("owner with a tag", () => a.owner("x", { role: "db" })?.name);
  await call("round-trip time", () => [a.rtt("b")! > 0, a.rtt("b", "c")! > 0, a.rtt("nobody")]);
  await call("coordinate", () => [Object.keys(a.coordinate("b")!).sort(), a.coordinate("b")!.vec.length]);
  await call("set tags", () => b.setTags({ role: "cache", version: "2" }));
  await call("too many tags", () => b.setTags({ role: "x".repeat(600) }));
  await call("why b", () => a.why("b"));
  await call("why nobody", () => a.why("nobody"));

  story.section("Events and queries");
  b.on("query", (query) => void query.respond(`${query.name} of ${query.from}`));
  c.on("query", async (query) => {
    await query.respond("first");
    await query.respond("second").catch(({ code, message }) => story.note(`second response: ${code}, ${message}`));
  });
  await call("event", () => b.userEvent("deploy", "v2", { coalesce: true }));
  await call("large event", () => b.userEvent("deploy", "x".repeat(600)));
  await call("query", () => all(a.query("load", "now").records()));
  await call("query by tag", () => all(a.query("load", "now", { filterTags: { role: "^db$" }, endEarly: true })));
  await call("query by name", () => all(a.query("load", "now", { filterNodes: ["b"], acks: false, timeout: 500 })));
  await call("query with a bad pattern", () => all(a.query("load", "now", { filterTags: { role: "(" } })));

  story.section("Keys");
  const key = Buffer.alloc(16, 2);
  for (const operation of ["install", "use", "remove"] as const)
    await call(operation, () => a.keys[operation](operation === "remove" ? keys[0]! : key));
  await call("list", () => a.keys.list());
  await call("a bad key", () => a.keys.install("x"));

  story.section("Data");
  const subscription = b.channel("news").subscribe();
  await call("subscribe", () => subscription.ready);
  await call("publish", () => a.channel("news").publish({ sport: 1 }));
  await call("message", async () => {
    for await (const message of subscription) return message;
    return undefined;
  });
  await call("set", () => b.state.set("load", { cpu: 0.5 }, { ttl: 3000 }));
  await call("set shared", () => b.shared.set("mode", "fast"));
  await call("add", () => Promise.all([a, b].map((node) => node.counter("visits").add(2))));
  const aggregates = pool.nodes.map((node, i) => node.aggregate("load", () => i, { roundMs: 100, epochRounds: 40 }));
  await pool.advance("1s");
  await call("entries", () => [a.state.of("b").entries(), a.shared.entries()]);
  await pool.advance("12s");
  // Counters spread in rounds with random peers, which can take over a second.
  await call("total", () => a.counter("visits").value());
  await call("later", () => [a.state.members(), a.state.of("b").get("load"), a.counters(), a.aggregates()]);
  await call("aggregate", () => aggregates[0]!.read());
  await call("delete", () =>
    Promise.all([a.shared.delete("mode"), a.shared.delete("mode"), b.counter("visits").delete()]),
  );
  await call("a key without a name", () => a.state.set("", 1));
  await call("a function", () => a.state.set("x", (() => 1) as never));

  story.section("A crash", /member-failed/);
  pool.crash(2);
  await pool.advance("1s");
  expect(a.why("c")?.summary).toMatch(/^failed at .*connection refused \(observed by .*dead \(incarnation 1\)$/);

  story.section("A restart with the removed key", /^c warn: seed|^a warn: dropped a message from c /);
  const dropped = new Promise((resolve) => a.once("dropped", resolve));
  await pool.restart(2);
  await call("dropped", () => dropped);
  await call("a second b", () => pool.add({ name: "b", keys: [key] }));
  await pool.advance("5s");

  story.section("A partition", /^[ab] .*member-/);
  pool.partition([3]);
  await pool.advance("30s");
  expect(a.why("d")?.summary).toMatch(/^failed at .*suspected by .*after the first suspicion \(incarnation 1\)$/);
  expect(a.why("d")?.evidence.map(({ type }) => type)).toEqual(expect.arrayContaining(["suspected", "dead"]));

  // The seed decides which of the suspicions of d reach the other members.
  story.section("The partition heals", /^[ab] .*member-(join|failed)/);
  pool.heal();
  await pool.until(() => [a, b, d].every((node) => node.alive().length === 2));
  await pool.advance("5s");

  story.section("Leaves", /member-/);
  await call("forced leave", () => a.forceLeave("b", { prune: true }));
  await call("leave", () => d.leave());
  await call("after the leave", () => d.userEvent("late"));
  await pool.advance("5s");
  await call("why d", () => a.why("d")?.summary);
  await call("members", () => a.members().map(({ name, status, address }) => `${name} ${status} ${address}`));
  const { drops, ...stats } = a.stats();
  await call("drops", () => Object.keys(drops));
  await call("statistics", () =>
    Object.entries(stats).map(([name, value]) => {
      if (name === "streamsReceived") return name;
      return `${name} ${/(Sent|Received|memberTime)$/.test(name) && Number(value) > 0 ? "above 0" : value}`;
    }),
  );
  await pool.close();
  await call("after the end", () => a.join(["b"]));
  await expect(story.text()).toMatchFileSnapshot("./story.txt");
});
