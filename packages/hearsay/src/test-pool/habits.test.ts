/** Mistakes that come from the habits of other Node.js libraries get a message that names the remedy. */
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { schedule } from "../app.ts";
import { createClient } from "../client.ts";
import { createDevice, createMemberlist, createNode, type HearsayNode } from "../index.ts";
import { createTestPool, type TestPool } from "./index.ts";

let pool: TestPool;
let node: HearsayNode;
beforeAll(async () => {
  pool = await createTestPool({ nodes: 1 });
  node = pool.nodes[0]!;
});
afterAll(() => pool.close());
afterEach(() => vi.restoreAllMocks());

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
  [
    "query(name, listener)",
    () =>
      node
        .query("q", listener as never)
        [Symbol.asyncIterator]()
        .next(),
  ],
  [
    "query(name, payload, listener)",
    () =>
      node
        .query("q", "", listener as never)
        [Symbol.asyncIterator]()
        .next(),
  ],
])("%s is refused", async (_, mistake) => {
  await expect(async () => mistake()).rejects.toMatchObject(badOption(`received a function${FOR_AWAIT}`));
});

test.each<[string, () => unknown]>([
  ["events", () => call(node, "events", listener)],
  ["channel.subscribe", () => call(node.channel("c"), "subscribe", {}, listener)],
  ["shared.watch", () => call(node.shared, "watch", "k", {}, listener)],
  ["state.watch", () => call(node.state, "watch", "k", {}, listener)],
  ["query", () => call(node, "query", "q", "", {}, listener)],
])("%s() warns of a listener that it ignores", (method, mistake) => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  expect(Symbol.asyncIterator in Object(mistake())).toBe(true);
  expect(warned.mock.calls).toMatchObject([
    [`${method}() never calls the function that it received${FOR_AWAIT}`, { code: "HEARSAY_UNKNOWN_OPTION" }],
  ]);
});

test("the HTTP client warns of a listener that it ignores", () => {
  const warned = vi.spyOn(console, "warn").mockImplementation(() => {});
  // A stream connects only when it is read.
  call(createClient("http://127.0.0.1:0"), "stream", "GET /v1/events", listener);
  expect(warned.mock.calls).toEqual([[expect.stringContaining(FOR_AWAIT)]]);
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
