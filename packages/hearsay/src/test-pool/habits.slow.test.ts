/** Mistakes that come from the habits of other Node.js libraries get a message that names the remedy. */
import { bindError } from "@hearsay/node/api/errors";
import { onFreePort } from "@hearsay/node/options/port-range";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run, schedule } from "../app.ts";
import { createCache } from "../cache.ts";
import { createClient } from "../client.ts";
import { createDevice, createMemberlist, createNode, type HearsayNode } from "../index.ts";
import { expressStore } from "../rate-limit.ts";
import { createTestPool, type TestPool } from "./index.ts";

let pool: TestPool;
let node: HearsayNode;
beforeAll(async () => {
  pool = await createTestPool({ nodes: 1 });
  node = pool.nodes[0]!;
});
afterAll(() => pool.close());

/** Calls a function as a JavaScript program can. */
const call = <T extends object>(target: T, method: keyof T, ...args: unknown[]): unknown =>
  Reflect.apply(target[method] as () => unknown, target, args);
const listener = () => {};
const FOR_AWAIT = "; read the result with for await";
const badOption = (text: string) => ({ code: "BAD_OPTION", message: expect.stringContaining(text) });

test.each<[string, () => unknown]>([
  ["subscribe(listener)", () => call(node.channel("c"), "subscribe", listener)],
  ["shared.watch(listener)", () => call(node.shared, "watch", listener)],
  ["shared.watch(key, listener)", () => call(node.shared, "watch", "k", listener)],
  ["state.watch(listener)", () => call(node.state, "watch", listener)],
  ["state.watch(key, listener)", () => call(node.state, "watch", "k", listener)],
  ["query(name, listener)", () => call(node, "query", "q", listener)],
  ["query(name, payload, listener)", () => call(node, "query", "q", "", listener)],
  ["query(name, payload, options, listener)", () => call(node, "query", "q", "", {}, listener)],
  ["events(listener)", () => call(node, "events", listener)],
  ["subscribe(options, listener)", () => call(node.channel("c"), "subscribe", {}, listener)],
  ["shared.watch(key, options, listener)", () => call(node.shared, "watch", "k", {}, listener)],
  ["state.watch(key, options, listener)", () => call(node.state, "watch", "k", {}, listener)],
])("%s is refused", async (_, mistake) => {
  await expect(async () => mistake()).rejects.toMatchObject(badOption(`takes no listener${FOR_AWAIT}`));
});

test("the HTTP client refuses a listener and unknown options", async () => {
  // No call gets as far as a connection.
  const client = createClient("http://127.0.0.1:0");
  expect(() => call(client, "stream", "GET /v1/events", listener)).toThrow(FOR_AWAIT);
  await expect(call(client, "request", "PUT /v1/tags", { tags: {} })).rejects.toThrow("unknown option tags");
  expect(() => createClient("http://127.0.0.1:0", { auth: "x" } as never)).toThrow("unknown option auth");
});

const job = (options: unknown) => () => schedule(node, "j", options as never, listener);
const start = (options: object) => () => createNode({ bind: "127.0.0.1:0", ...options });
const ONE_EACH = "; use one array item for each address";

test.each<[string, () => unknown, string]>([
  ["a callback for a promise", () => call(node, "ready", listener), "ready() takes no callback"],
  ["a cron string", job("*/5 * * * *"), "such as { everyMs }, or { next } for a cron expression"],
  ["a bare interval", job(5000), "such as { everyMs }"],
  ["the option cron", job({ cron: "*/5 * * * *" }), "did you mean options.next, such as (after) =>"],
  ["a cron string as next", job({ next: "*/5 * * * *" }), "next must be a function, such as (after) =>"],
  ["self as a tag", () => call(node, "alive", { self: true }), "pass { self: true } as the second argument"],
  ["federation", start({ federation: {} }), "unknown option federation; did you mean levels?"],
  ["commas in a seed", start({ seeds: ["a,b"] }), ONE_EACH],
  ["commas and ports in a seed", start({ seeds: ["a:1, b:2"] }), ONE_EACH],
  ["commas in IPv6 seeds", start({ seeds: ["[::1]:1,[::1]:2"] }), ONE_EACH],
  ["commas in a seed of levels", start({ tags: { zone: "eu" }, levels: { seeds: ["a:1,b:2"] } }), ONE_EACH],
  ["commas in a seed of a device", () => createDevice({ seeds: ["a:1,b:2"] }), ONE_EACH],
  ["commas in cidrsAllowed", start({ cidrsAllowed: ["10.0.0.0/8,fd00::/8"] }), ONE_EACH],
])("%s", async (_, mistake, hint) => {
  await expect(async () => mistake()).rejects.toMatchObject(badOption(hint));
});

test.each([
  ["host", "bind"],
  ["url", "seeds"],
  ["nodes", "seeds"],
  ["nodeId", "name"],
  ["password", "keys"],
  ["metadata", "tags"],
  ["cluster", "label"],
])("the option %s of other libraries", async (name, meant) => {
  await expect(start({ [name]: "x" })).rejects.toMatchObject(badOption(`option ${name}; did you mean ${meant}`));
});

const cache = () => createCache(node, { name: "users", maxBytes: 1 << 24 });
const REQUEST = "use node.request(member.name, handlerName, value)";
const MILLISECONDS = "pass milliseconds as a number";

test.each<[() => unknown, string, string]>([
  [() => createNode(7946 as never), "BAD_OPTION", "received 7946; for example, { name"],
  [() => call(node.channel("c"), "publish", "event", "text"), "BAD_OPTION", "use node.channel(name).publish(value)"],
  [() => call(node.channel("c"), "subscribe", "event"), "BAD_OPTION", "node.channel(name).subscribe()"],
  [() => call(node, "request", "greet", {}), "BAD_KEY_NAME", REQUEST],
  [() => call(node, "request", node.local(), "greet"), "BAD_OPTION", REQUEST],
  [() => node.request("greet", "bob"), "UNKNOWN_MEMBER", REQUEST],
  [() => node.request(node.name, "greet"), "NO_HANDLER", "call node.handle(name, handler)"],
  [() => call(node, "request", "a", "greet", 1, 2000), "BAD_OPTION", "the last argument of request() is { timeoutMs"],
  [() => call(node, "request", "a", "greet", 1, { timeoutMs: "5s" }), "BAD_OPTION", MILLISECONDS],
  [() => call(node, "handle", listener), "BAD_KEY_NAME", "use node.handle(name, "],
  [() => call(node.ring({}), "request", "greet", {}), "BAD_KEY_NAME", "use ring.request(key, "],
  [() => call(node.shared, "set", "k", 1, "EX", 60), "BAD_OPTION", "use node.shared.set(key, value, { ttl })"],
  [() => call(node.channel("c"), "publish", "event", { id: 42 }), "BAD_OPTION", "node.channel(name).publish(value)"],
  [() => call(node.shared, "set", "k", 1, { EX: 60 }), "BAD_OPTION", "did you mean ttl, in milliseconds?"],
  [() => call(node.shared, "set", "k", 1, { ttl: "1h" }), "BAD_OPTION", MILLISECONDS],
  [() => call(node.counter("n"), "add", "k", 1), "BAD_OPTION", "use node.counter(name).add(amount, { ttl })"],
  [() => call(cache(), "fetch", "k", {}, listener), "BAD_OPTION", "use cache.fetch(key, "],
  [() => createCache(node, { max: 1 } as never), "BAD_OPTION", "did you mean options.maxBytes?"],
  [() => createCache(node, { ttl: 1 } as never), "BAD_OPTION", "valid options: name, maxBytes"],
  [() => schedule(node, "j", listener as never, {} as never), "BAD_OPTION", "use schedule(node, name, { everyMs }, "],
  [() => schedule(node, "j", { everyMs: 1 }, Promise.resolve() as never), "BAD_OPTION", "received a promise"],
  [job({ everyMs: "5s" }), "BAD_OPTION", MILLISECONDS],
  [() => run(node, 3000 as never), "BAD_OPTION", "use run(node, { servers: [server]"],
])("wrong arguments %#", async (mistake, code, hint) => {
  const error = await pool.until((async () => mistake())().catch((thrown) => thrown));
  expect(error).toMatchObject({ code, message: expect.stringContaining(hint) });
});

test("a URL in place of options is not shown, because it may contain a password", async () => {
  await expect(createNode("redis://a:secret@b" as never)).rejects.toMatchObject(badOption("received a string; for"));
});

test("a promise in place of the node of a rate limit", () => {
  expect(() => expressStore(Promise.resolve(node) as never)).toThrow("the result of await createNode()");
});

test("minReceivers does not count the node's own subscription", async () => {
  const channel = node.channel("own");
  channel.subscribe();
  const error = channel.publish("x", { minReceivers: 1 }).catch((thrown) => thrown);
  await pool.advance("40s");
  expect(await error).toMatchObject({ code: "TIMED_OUT", message: expect.stringContaining("only other members") });
});

test("a second copy on the default port", async () => {
  const cause = { code: "EADDRINUSE" };
  const taken = () => Promise.reject(bindError(cause, "0.0.0.0:7946", "UDP"));
  const message = expect.stringMatching(/port range .*\.\.\.optionsFromEnv\(\)/);
  await expect(onFreePort({}, taken)).rejects.toMatchObject({ code: "ADDRESS_IN_USE", option: "bind", cause, message });
  // An agent always sets the address, and has no such function.
  await expect(onFreePort({ bind: "0.0.0.0:7946" }, taken)).rejects.not.toMatchObject({ message });
});

test("commas in a target of join", async () => {
  const { failures } = await pool.until(node.join(["a:1,b:2"]));
  expect(failures).toMatchObject([{ error: expect.stringContaining("pass each address separately") }]);
});

test("a raw pool, which has no levels, does not suggest them", async () => {
  await expect(createMemberlist({ federation: {} } as never)).rejects.toThrow(/^unknown option federation$/);
});

test("a tag named self still selects members", () => {
  expect(node.alive({ self: "true" }, { self: true })).toEqual([]);
});

test("a password as a key", async () => {
  await expect(start({ keys: ["secret"] })).rejects.toMatchObject({
    code: "BAD_KEY",
    message: expect.stringMatching(/4 bytes after decoding base64; generate a key with: hearsay keygen$/),
  });
});
