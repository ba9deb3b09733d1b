/** An ended node, and an aborted call, leave no timer that keeps the process alive, and no listener on the caller's signal. */
import { getEventListeners } from "node:events";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { closedAddress } from "../../../tests/loopback.ts";
import type { CallOptions } from "./api/api.ts";
import { createMemberlist } from "./memberlist.ts";
import { Nodes, outcome, variants } from "./testing/variants.ts";

/** Timers of the tested code that have neither fired nor been cleared. */
const waiting = new Set<NodeJS.Timeout>();

beforeEach(() => {
  const { setTimeout: start, clearTimeout: clear } = globalThis;
  vi.stubGlobal("setTimeout", (act: () => void, ms: number) => {
    const timer = start(() => {
      waiting.delete(timer);
      act();
    }, ms);
    waiting.add(timer);
    return timer;
  });
  vi.stubGlobal("clearTimeout", (timer: NodeJS.Timeout) => {
    waiting.delete(timer);
    clear(timer);
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  waiting.clear();
});

const listeners = (signal: AbortSignal) => getEventListeners(signal, "abort").length;
const leftovers = (signal: AbortSignal) => ({
  timers: [...waiting].filter((timer) => timer.hasRef()).length,
  listeners: listeners(signal),
});
const nothing = { timers: 0, listeners: 0 };

const ends = ["close", "leave", "abort"] as const;

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here.each(ends)("a node after %s", async (end) => {
    const controller = new AbortController();
    const node = await nodes.start("a", { signal: controller.signal });
    expect(listeners(controller.signal)).toBe(1);
    if (end === "abort") controller.abort();
    await (end === "leave" ? node.leave() : node.close());
    expect(leftovers(controller.signal)).toEqual(nothing);
  });

  here("a call that is aborted while it runs", async () => {
    const [a] = await nodes.pool(["a", "b"], () => ({ keys: [new Uint8Array(32)] }));
    const closed = await closedAddress();
    const calls: Record<string, (options: CallOptions) => Promise<unknown>> = {
      join: (options) => a.join([closed], options),
      setTags: (options) => a.setTags({ role: "web" }, options),
      userEvent: (options) => a.userEvent("deploy", "v2", options),
      query: (options) => a.query("load", "", options).started,
      "keys.list": (options) => a.keys.list(options),
      "state.set": (options) => a.state.set("k", 1, options),
      "shared.set": (options) => a.shared.set("k", 1, options),
      "counter.add": (options) => a.counter("n").add(1, options),
      forceLeave: (options) => a.forceLeave("b", options),
      leave: (options) => a.leave(options),
    };
    for (const [name, call] of Object.entries(calls)) {
      const controller = new AbortController();
      const ended = outcome(() => call({ signal: controller.signal }));
      controller.abort();
      await ended;
      expect([name, leftovers(controller.signal)]).toEqual([name, nothing]);
    }
  });
});

test.each(ends)("a raw memberlist node after %s", async (end) => {
  const controller = new AbortController();
  const node = await createMemberlist({ bind: "127.0.0.1:0", profile: "local", signal: controller.signal });
  expect(listeners(controller.signal)).toBe(1);
  if (end === "abort") controller.abort();
  await (end === "leave" ? node.leave() : node.close());
  expect(leftovers(controller.signal)).toEqual(nothing);
});
