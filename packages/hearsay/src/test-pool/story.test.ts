/**
 * What an application sees of a pool: results, events, errors and log lines, as they are recorded in `story.txt`. One seed gives
 * one story. If a difference is intended, `npm test -- story -u` writes the new one.
 */
import { inspect } from "node:util";
import { expect, test } from "vitest";
import type { HearsayNode, Logger, NodeEventMap } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const events: readonly (keyof NodeEventMap)[] = [
  ...(["member-join", "member-leave", "member-failed", "member-update", "member-reap", "member-suspect"] as const),
  ...(["member-refuted", "user-event", "conflict", "isolated", "reconnected", "merge-refused", "dropped"] as const),
  ...(["name-vote", "error", "state-change", "shared-change"] as const),
];

/** Bytes as text, numbers with six digits, and members without their versions. */
function short(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (typeof value === "number") return Number(value.toPrecision(6));
  if (Array.isArray(value)) return value.map(short);
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  const kept = Object.entries(value).filter(([name]) => !/^(protocol|delegate)(Min|Max)$|^reservedTags$/.test(name));
  return Object.fromEntries(kept.map(([name, part]) => [name, short(part)]));
}

test("a pool, as an application sees it", async () => {
  const lines: string[] = [];
  let now = () => 0;
  const show = (value: unknown) => inspect(short(value), { depth: 9, breakLength: 130, compact: 4, sorted: true });
  const note = (text: string) => lines.push(`${(now() / 1000).toFixed(2)} ${text}`);
  const logger = (name: string): Logger => {
    const at = (level: string) => (_fields: object, message: string) => void note(`${name} ${level}: ${message}`);
    return { trace: () => {}, debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  };
  const keys = [Buffer.alloc(32, 1)];
  const nodes = ["a", "b", "c", "d"].map((name) => ({
    name,
    keys,
    tags: { role: name < "c" ? "web" : "db" },
    logger: logger(name),
    flapDamping: true,
  }));
  const pool = await createTestPool({ nodes, seed: 5 });
  const startedAt = pool.now();
  now = () => pool.now() - startedAt;
  const [a, b, c, d] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode, HearsayNode];
  for (const event of events) a.on(event, (...args: unknown[]) => note(`a gets ${event} ${args.map(show).join()}`));

  /** Notes the result of a call, or its error. */
  const call = async (what: string, act: () => unknown) => {
    try {
      note(`${what}: ${show(await pool.until(Promise.resolve(act())))}`);
    } catch (error) {
      const { code, message } = error as { readonly code?: string; readonly message: string };
      note(`${what}: ${code}, ${message}`);
    }
  };
  const all = async <T>(items: AsyncIterable<T>) => {
    const found: T[] = [];
    for await (const item of items) found.push(item);
    return found;
  };

  lines.push("\n# Members");
  await pool.advance("10s");
  await call("members", () => a.members());
  await call("alive with a tag", () => a.alive({ role: "web" }, { self: true }).map(({ name }) => name));
  await call("owners", () => ["x", "y", "z"].map((key) => a.owners(key, 2).map(({ name }) => name)));
  await call("owner with a tag", () => a.owner("x", { role: "db" })?.name);
  await call("round-trip time", () => [a.rtt("b"), a.rtt("b", "c"), a.rtt("nobody"), a.coordinate("b")]);
  await call("set tags", () => b.setTags({ role: "cache", version: "2" }));
  await call("too many tags", () => b.setTags({ role: "x".repeat(600) }));
  await call("why b", () => a.why("b"));
  await call("why nobody", () => a.why("nobody"));

  lines.push("\n# Events and queries");
  b.on("query", (query) => void query.respond(`${query.name} of ${query.from}`));
  c.on("query", async (query) => {
    await query.respond("first");
    await call("second response", () => query.respond("second"));
  });
  await call("event", () => b.userEvent("deploy", "v2", { coalesce: true }));
  await call("large event", () => b.userEvent("deploy", "x".repeat(600)));
  await call("query", () => all(a.query("load", "now").records()));
  await call("query by tag", () => all(a.query("load", "now", { filterTags: { role: "^db$" }, endEarly: true })));
  await call("query by name", () => all(a.query("load", "now", { filterNodes: ["b"], acks: false, timeout: 500 })));
  await call("query with a bad pattern", () => all(a.query("load", "now", { filterTags: { role: "(" } })));

  lines.push("\n# Keys");
  const key = Buffer.alloc(16, 2);
  for (const operation of ["install", "use", "remove"] as const)
    await call(operation, () => a.keys[operation](operation === "remove" ? keys[0]! : key));
  await call("list", () => a.keys.list());
  await call("a bad key", () => a.keys.install("x"));

  lines.push("\n# Data");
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
  const aggregates = pool.nodes.map((node, i) => node.aggregate("load", () => i, { roundMs: 100, epochRounds: 20 }));
  await pool.advance("1s");
  await call("entries", () => [a.state.of("b").entries(), a.shared.entries(), a.counter("visits").value()]);
  await pool.advance("5s");
  await call("later", () => [a.state.members(), a.state.of("b").get("load"), a.counters(), a.aggregates()]);
  await call("aggregate", () => aggregates[0]!.read());
  await call("delete", () =>
    Promise.all([a.shared.delete("mode"), a.shared.delete("mode"), b.counter("visits").delete()]),
  );
  await call("a key without a name", () => a.state.set("", 1));
  await call("a function", () => a.state.set("x", (() => 1) as never));

  lines.push("\n# Faults");
  pool.partition([3]);
  await pool.advance("30s");
  await call("why d", () => a.why("d"));
  pool.heal();
  await pool.advance("30s");
  pool.crash(2);
  await pool.advance("20s");
  await call("why c", () => a.why("c"));
  await pool.restart(2);
  await pool.advance("5s");
  await call("a second b", () => pool.add({ name: "b", keys: [key] }));
  await pool.advance("30s");
  await call("forced leave", () => a.forceLeave("b", { prune: true }));
  await call("leave", () => d.leave());
  await call("after the leave", () => d.userEvent("late"));
  await pool.advance("5s");
  await call("why d", () => a.why("d")?.summary);
  await call("members", () => a.members().map(({ name, status, address }) => `${name} ${status} ${address}`));
  await call("statistics", () => a.stats());
  await pool.close();
  await call("after the end", () => a.join(["b"]));
  await expect(`${lines.join("\n").trim()}\n`).toMatchFileSnapshot("./story.txt");
});
