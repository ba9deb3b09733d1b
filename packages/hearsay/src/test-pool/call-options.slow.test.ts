/** Tests that each method of a node knows its options, and refuses other options and wrong arguments. */
import { expect, test, vi } from "vitest";
import type { HearsayNode } from "../api.ts";
import { schedule } from "../app.ts";
import { createCache } from "../cache.ts";
import { createTestPool } from "./test-pool.ts";

type Call = (node: HearsayNode, options: never) => unknown;
const key = new Uint8Array(16);
const cacheOf = (node: HearsayNode) => createCache(node, { name: "c", maxBytes: 1 << 20 });

/** The method, its options, a call, and whether the method takes the index that `map` passes. */
const methods: readonly (readonly [method: string, options: string, call: Call, takesIndex?: true])[] = [
  ["alive", "self", (n, o) => n.alive({}, o)],
  ["watchAlive", "self signal", (n, o) => n.watchAlive({}, o)],
  ["events", "signal", (n, o) => n.events(o)],
  ["join", "replay signal", (n, o) => n.join([], o)],
  ["metrics", "serfNames", (n, o) => n.metrics(o)],
  ["ready", "signal", (n, o) => n.ready(o)],
  ["forceLeave", "prune signal", (n, o) => n.forceLeave("x", o)],
  ["setTags", "signal", (n, o) => n.setTags({}, o)],
  ["userEvent", "coalesce scope signal", (n, o) => n.userEvent("x", "", o)],
  [
    "query",
    "filterNodes filterTags uncheckedPatterns acks relayFactor timeout timeoutMs endEarly scope signal",
    (n, o) => n.query("x", "", o).started,
  ],
  ["keys.install", "scope signal", (n, o) => n.keys.install(key, o)],
  ["keys.list", "scope signal", (n, o) => n.keys.list(o)],
  ["identity.show", "signal", (n, o) => n.identity.show(o)],
  ["identity.forget", "signal", (n, o) => n.identity.forget("x", o)],
  ["state.set", "ttl ttlMs wait timeoutMs signal", (n, o) => n.state.set("x", 1, o)],
  ["state.delete", "wait timeoutMs signal", (n, o) => n.state.delete("x", o)],
  ["state.watch", "initial signal", (n, o) => n.state.watch("", o)],
  ["shared.get", "scope", (n, o) => n.shared.get("x", o), true],
  ["shared.entries", "scope", (n, o) => n.shared.entries("", o), true],
  ["shared.scan", "scope", (n, o) => n.shared.scan("", "", o)],
  ["shared.count", "scope", (n, o) => n.shared.count(o)],
  ["shared.set", "ttl ttlMs scope wait timeoutMs signal", (n, o) => n.shared.set("x", 1, o)],
  ["shared.delete", "scope wait timeoutMs signal", (n, o) => n.shared.delete("x", o)],
  ["shared.watch", "initial scope signal", (n, o) => n.shared.watch("", o)],
  ["counter", "scope", (n, o) => n.counter("x", o), true],
  ["counters", "scope", (n, o) => n.counters(o)],
  ["counter.add", "ttl ttlMs wait timeoutMs signal", (n, o) => n.counter("x").add(1, o)],
  ["counter.delete", "wait timeoutMs signal", (n, o) => n.counter("x").delete(o)],
  ["aggregate", "roundMs epochRounds least greatest scope signal", (n, o) => n.aggregate("x", () => 1, o)],
  ["readAggregate", "scope", (n, o) => n.readAggregate("x", o)],
  ["saveState", "signal", (n, o) => n.saveState(o)],
  ["publishFile", "name version scope signal", (n, o) => n.publishFile("", o)],
  ["fetchFile", "version pin signal", (n, o) => n.fetchFile("", o)],
  ["removeFile", "version everywhere signal", (n, o) => n.removeFile("", o)],
  ["channel", "scope", (n, o) => n.channel("x", o), true],
  ["channel.publish", "signal minReceivers", (n, o) => n.channel("x").publish(1, o)],
  ["channel.subscribe", "position self onMissed signal", (n, o) => n.channel("x").subscribe(o)],
  ["rollout", "version apply isHealthy checkTimeoutMs signal", (n, o) => n.rollout("x", o)],
  [
    "rollouts.start",
    "stages healthy forMs atLeast aggregate applyTimeoutMs requireFiles signal",
    (n, o) => n.rollouts.start("x", "1", o),
  ],
  ["rollouts.status", "signal", (n, o) => n.rollouts.status("x", o)],
  ["rollouts.stop", "signal", (n, o) => n.rollouts.stop("x", o)],
  ["devices", "signal", (n, o) => n.devices(o)],
  ["zones", "signal", (n, o) => n.zones(o)],
  ["request", "timeoutMs signal headers", (n, o) => n.request(n.name, "x", 1, o)],
  ["cache.set", "ttl ttlMs", (n, o) => cacheOf(n).set("x", 1, o)],
  ["cache.fetch", "ttl ttlMs signal", (n, o) => cacheOf(n).fetch("x", () => 1, o)],
];

const errorOf = (call: () => unknown) =>
  (async () => void (await call()))().catch(({ code, message }) => `${code} ${message}`);

test.for(methods)("%s has %s", async ([method, known, call, takesIndex]) => {
  await using pool = await createTestPool(1);
  const errorWith = (options: unknown) => pool.until(errorOf(() => call(pool.nodes[0]!, options as never)));
  expect(await errorWith({ zzzzzzzzzz: 1 })).toContain(
    `BAD_OPTION unknown option zzzzzzzzzz of ${method}(); valid options: ${known.replaceAll(" ", ", ")}`,
  );
  for (const options of [true, null, new Date(0), ...(takesIndex ? [] : [5])])
    expect(await errorWith(options)).toMatch(/^BAD_OPTION options must be an object, received /);
  if (takesIndex) expect(await errorWith(5)).toBeUndefined();
});

test.each<[string, Call, unknown]>([
  ["shared.get", (n, key) => n.shared.get(key), 42],
  ["state.get", (n, key) => n.state.get(key), 42],
  ["state.of", (n, member) => n.state.of(member), { name: "node-0" }],
  ["state.count", (n, prefix) => Reflect.apply(n.state.count, n.state, [prefix]), "a/"],
  ["shared.count", (n, prefix) => n.shared.count(prefix), "a/"],
  ["shared.scan", (n, after) => [...n.shared.scan("", after)], 10],
  ["members", (n, tags) => Reflect.apply(n.members, n, [tags]), { role: "web" }],
  ["member", (n, member) => n.member(member), { name: "node-0" }],
  ["coordinate", (n, member) => n.coordinate(member), { name: "node-0" }],
  ["contribution", (n, member) => n.counter("x").contribution(member), { name: "node-0" }],
  ["phi", (n, member) => n.phi(member), { name: "node-0" }],
  ["aggregates", (n, prefix) => Reflect.apply(n.aggregates, n, [prefix]), "a/"],
  ["counter.value", (n, member) => Reflect.apply(n.counter("x").value, undefined, [member]), "node-0"],
  ["state.get of a member", (n, key) => Reflect.apply(n.state.get, n.state, ["node-0", key]), "load"],
  ["counter.add", (n, amount) => n.counter("x").add(amount), 2n ** 53n],
  ["setHealthy", (n, healthy) => n.setHealthy(healthy), "false"],
  ["join", (n, options) => n.join([], options), { replay: "false" }],
  ["forceLeave", (n, options) => n.forceLeave("x", options), { prune: "false" }],
  ["cache.clear", (n, prefix) => Reflect.apply(cacheOf(n).clear, cacheOf(n), [prefix]), "a/"],
])("%s refuses an argument that it cannot use", async (_, call, argument) => {
  await using pool = await createTestPool(1);
  expect(await pool.until(errorOf(() => call(pool.nodes[0]!, argument as never)))).toMatch(/^BAD_(OPTION|KEY_NAME) /);
});

test("add takes the bigint that value returns", async () => {
  await using pool = await createTestPool(1);
  const counter = pool.nodes[0]!.counter("x");
  await pool.until(counter.add(21));
  await pool.until(counter.add(counter.value()));
  expect(counter.value()).toBe(42n);
});

test("the context of a handler, a load or a job serves as options", async () => {
  await using pool = await createTestPool(1);
  const node = pool.nodes[0]!;
  const contexts: object[] = [];
  node.handle("keep", (_, context) => void contexts.push(context));
  await pool.until(node.request(node.name, "keep"));
  await pool.until(cacheOf(node).fetch("k", (_, context) => contexts.push(context)));
  schedule(node, "job", { everyMs: 1000 }, (tick) => void contexts.push(tick));
  await pool.until(() => contexts.length >= 3, "1m");
  for (const context of contexts.slice(0, 3)) {
    await pool.until(node.shared.set("k", 1, context));
    await pool.until(cacheOf(node).set("k", 1, context));
    await pool.until(node.shared.set("k", 1, { ...context, ttl: 1000 }));
    const misspelt = { ...context, EX: 1 };
    expect(await errorOf(() => node.shared.set("k", 1, misspelt as never))).toContain("unknown option EX");
  }
});

test.each<[string, Call, unknown]>([
  ["from", (n, o) => n.channel("x").subscribe(o), "start"],
  ["time", (n, o) => n.shared.set("x", 1, o), 60],
])("the unknown option %s beside a signal is not taken for a context", async (name, call, value) => {
  await using pool = await createTestPool(1);
  const options = { [name]: value, signal: new AbortController().signal };
  expect(await pool.until(errorOf(() => call(pool.nodes[0]!, options as never)))).toContain(`unknown option ${name}`);
});

test("a spread context keeps its signal", async () => {
  await using pool = await createTestPool(1);
  const node = pool.nodes[0]!;
  node.handle("compare", (_, context) => ({ ...context }).signal === context.signal);
  expect(await pool.until(node.request(node.name, "compare"))).toBe(true);
});

test.each<[unknown, number]>([
  ["SIGTERM", 0],
  [new Error("crash"), 0],
  [() => {}, 0],
  [{ graceful: true }, 1],
  [{ timeoutMs: "5s" }, 1],
  [{ signal: "SIGTERM" }, 1],
])("leave(%o) leaves, with %i warnings", async (argument, warnings) => {
  await using pool = await createTestPool(2);
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await pool.until(pool.nodes[0]!.leave(argument as never));
  await pool.until(() => pool.nodes[1]!.member("node-0")?.status === "left", "5s");
  expect(warn).toHaveBeenCalledTimes(warnings);
});
