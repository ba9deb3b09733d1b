/**
 * Tests that nodes follow the conventions of Node.js for emitters, options and values. The tests run for both kinds of node.
 */

import { spawn } from "node:child_process";
import { EventEmitter, getEventListeners, on, once, setMaxListeners } from "node:events";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import type { HearsayNode } from "hearsay/api";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Logger } from "./api/api.ts";
import type { NodeError } from "./api/errors.ts";
import type { Memberlist, MemberlistOptions } from "./api/memberlist-api.ts";
import { quietLogger } from "./log/quiet-logger.ts";
import { createMemberlist } from "./memberlist.ts";
import { sharedSendPool } from "./network/packet-sender.ts";
import { until } from "./testing/fake-machine.ts";
import { at, Nodes, outcome, text, variants } from "./testing/variants.ts";

const KEY = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";

/** Process warnings since the start of the test: code and text. */
let warnings: string[];
const onWarning = (warning: Error & { code?: string }) => warnings.push(`${warning.code} ${warning.message}`);
beforeEach(() => {
  warnings = [];
  process.on("warning", onWarning);
});
afterEach(() => void process.off("warning", onWarning));

/** Warnings are emitted in the next turn. */
const warned = async () => {
  await new Promise((resolve) => setImmediate(resolve));
  return warnings;
};

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("it is an EventEmitter", async () => {
    const node = await nodes.start("a");
    expect(node).toBeInstanceOf(EventEmitter);
    await emitterWorks(node);
    const events = on(node, "user-event", { close: ["error"] });
    const event = once(node, "user-event");
    await node.userEvent("deploy", "v2");
    expect((await event)[0]).toMatchObject({ name: "deploy" });
    expect((await events.next()).value[0]).toMatchObject({ name: "deploy" });
    await events.return?.();
    expect(node.listenerCount("user-event")).toBe(0);
  });

  here("printed, it shows no key and no member list", async () => {
    const node = await nodes.start("a", { keys: [KEY] });
    const { address, port } = node;
    expect(inspect(node)).toBe(`HearsayNode { name: 'a', address: '${address}', port: ${port}, members: 1 }`);
    expect(inspect({ node }, { depth: 9 })).not.toContain(KEY.slice(0, 8));
    expect(JSON.parse(JSON.stringify(node))).toEqual({ name: "a", address, port });
  });

  here("a call with an unknown option has no effect, except for leave", async () => {
    const node = await nodes.start("a");
    const odd = { tiemout: 5 } as object;
    expect(await outcome(() => node.setTags({ role: "web" }, odd))).toBe("BAD_OPTION");
    expect(await outcome(() => node.state.set("k", 1, odd))).toBe("BAD_OPTION");
    expect([node.local().tags, node.state.get("k")]).toEqual([{}, undefined]);
    const leave = node.leave.bind(node) as (signal: string, number: number) => Promise<void>;
    await leave("SIGTERM", 15);
    expect(await warned()).toEqual([]);
  });

  here("ttlMs and timeoutMs stand for ttl and timeout", async () => {
    const node = await nodes.start("a");
    await node.state.set("brief", 1, { ttlMs: 50 });
    await node.shared.set("brief", 1, { ttlMs: 50 });
    await node.shared.set("long", 1, { ttl: 60_000, ttlMs: 1 });
    await until(() => node.state.get("brief") === undefined && node.shared.get("brief") === undefined);
    expect(node.shared.get("long")).toBe(1);
    const { deadline } = await node.query("x", undefined, { timeoutMs: 60_000 }).started;
    expect(deadline.getTime() - Date.now()).toBeGreaterThan(50_000);
    // The error names the option that the caller has used.
    const refused = async (call: () => unknown) => (async () => call())().catch((error: NodeError) => error.option);
    expect(await refused(() => node.state.set("k", 1, { ttlMs: 0 }))).toBe("ttlMs");
    expect(await refused(() => node.state.set("k", 1, { ttl: 0 }))).toBe("ttl");
    expect(await refused(() => node.query("x", "", { timeoutMs: -1 }).started)).toBe("timeoutMs");
    expect(await warned()).toEqual([]);
  });

  here("bytes and signals of another realm are bytes and signals", async () => {
    const node = await nodes.start("a", { keys: [runInNewContext("new Uint8Array(16)")] });
    const payload: Uint8Array = runInNewContext("Uint8Array.of(104, 105)");
    const event = once(node, "user-event");
    await node.userEvent("x", payload);
    expect(text((await event)[0].payload)).toBe("hi");
    const foreign = Object.create(null, { aborted: { value: true }, addEventListener: { value: () => {} } });
    expect(await outcome(() => node.setTags({}, { signal: foreign }))).toBe("ABORTED");
    expect(await outcome(() => node.setTags({}, { signal: {} as AbortSignal }))).toBe("BAD_OPTION");
  });

  test.skipIf(variants.some(({ missing }) => missing))(
    "after unref a process ends by itself, but not in the middle of leave",
    async () => {
      const built = new URL("../../hearsay/dist/index.js", import.meta.url).href;
      const run = async (lines: string) => {
        const program = `
        const { createNode } = await import(${JSON.stringify(built)});
        const node = await createNode({ bind: "127.0.0.1:0", profile: "local", isolate: ${variant.isolate} });
        ${lines}`;
        const child = spawn(process.execPath, ["--input-type=module", "--eval", program], { stdio: "pipe" });
        let printed = "";
        child.stdout.on("data", (data) => (printed += data));
        const [code] = await once(child, "close");
        return `${code} ${printed}`;
      };
      expect(await run("node.unref();")).toBe("0 ");
      expect(await run('node.unref(); await node.leave(); console.log("left");')).toBe("0 left\n");
    },
  );

  here("times beyond what a timer can wait", async () => {
    const month = 30 * 24 * 3_600_000;
    const [a, b] = await nodes.pool(["a", "b"], () => ({ broadcastTimeoutMs: month, stateSaveIntervalMs: month }));
    await a.setTags({ v: "2" });
    await b.forceLeave("a stranger");
    await a.state.set("k", 1, { ttl: 100 * month });
    expect(await warned()).toEqual([]);
  });

  here("two nodes with one name, without a logger or a listener", async () => {
    const a = await nodes.start("same");
    const b = await nodes.start("same", { seeds: [at(a)] });
    await until(() => warnings.length > 0);
    const [line] = await warned();
    expect(line).toMatch(/^HEARSAY_NAME_TAKEN two nodes are named "same"/);
    expect(line).toContain(at(b));
  });
});

test("a raw pool's member is an EventEmitter, too", async () => {
  const start = (options: MemberlistOptions) => createMemberlist({ bind: "127.0.0.1:0", profile: "local", ...options });
  await using a = await start({ name: "a" });
  await emitterWorks(a);
  expect(inspect(a)).toMatch(/^Memberlist \{ name: 'a', .* members: 1 \}$/);
  const joined = once(a, "member-join");
  await using b = await start({ name: "b", seeds: [`127.0.0.1:${a.port}`] });
  expect((await joined)[0]).toMatchObject({ name: "b" });
  expect(() => b.send("a", new Uint8Array(1), { relaible: true } as object)).toThrow("did you mean reliable?");
});

async function emitterWorks(node: HearsayNode | Memberlist): Promise<void> {
  const emitter: NodeJS.EventEmitter = node;
  const stop = new AbortController();
  const waiting = once(emitter, "member-join", { signal: stop.signal });
  expect(getEventListeners(emitter, "member-join")).toHaveLength(1);
  stop.abort();
  await expect(waiting).rejects.toMatchObject({ name: "AbortError" });
  expect(emitter.eventNames()).toEqual([]);
  setMaxListeners(20, emitter);
  expect(emitter.getMaxListeners()).toBe(20);
  const listener = vi.fn();
  emitter.prependListener("isolated", listener);
  emitter.emit("isolated");
  emitter.removeListener("isolated", listener).emit("isolated");
  expect(listener).toHaveBeenCalledTimes(1);
}

test("logger: console gives a line each, without fields and stacks", () => {
  const lines: unknown[][] = [];
  const print = (...words: unknown[]) => void lines.push(words);
  const methods = { trace: () => print("a stack"), debug: print, info: print, warn: print, error: print };
  const logger = quietLogger({ ...console, ...methods })!;
  for (const level of ["trace", "debug", "info", "warn", "error"] as const) logger[level]({ a: 1 }, level);
  expect(lines).toEqual(["trace", "debug", "info", "warn", "error"].map((level) => [`hearsay: ${level}`]));
  // A logger without all levels.
  quietLogger({ warn: print } as unknown as Logger)!.info({}, "unheard");
});

test("a runtime without the length of a socket's queue, such as Deno", async () => {
  const pool = sharedSendPool();
  const done: (() => void)[] = [];
  const send = (..._: unknown[]) => void done.push(_.at(-1) as () => void);
  const udp = { send } as unknown as Parameters<typeof pool.send>[0];
  const sink = { sendFailed: () => {} };
  pool.reserve(8);
  pool.packet.to = { address: "127.0.0.1", port: 1 };
  const first = pool.packet.buffer;
  expect(pool.send(udp, 4, sink)).toBe(true);
  // The socket may still read it.
  expect(pool.packet.buffer).not.toBe(first);
  let sent = 1;
  while (pool.send(udp, 4, sink)) sent++;
  expect(sent).toBe(1024);
  for (const callback of done.splice(0)) callback();
  expect(pool.send(udp, 4, sink)).toBe(true);
  done[0]!();
});
