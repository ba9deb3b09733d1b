/** The checker of channels in swarm runs finds each kind of deliberate bug, and nothing without one. */

import { afterEach, expect, it, vi } from "vitest";
import { type LogMessage, SenderLog } from "../../packages/features/src/channels/protocol/model/sender-log.ts";
import { runSwarm } from "../machine-swarm/swarm.ts";

const { read } = SenderLog.prototype;
afterEach(() => vi.restoreAllMocks());

/** Changes how each log is read. Returns the messages of the checker. */
function violations(change: (log: SenderLog, next: () => LogMessage | undefined) => LogMessage | undefined): string[] {
  vi.spyOn(SenderLog.prototype, "read").mockImplementation(function (this: SenderLog) {
    return change(this, () => read.call(this));
  });
  const settings = {
    nodes: 5,
    breakMs: 8000,
    converged: false,
    profile: "lan",
    config: {},
    fidelity: "bytes",
  } as const;
  const result = runSwarm({ seed: 1, machines: "hearsay", faults: [], settings: { ...settings, machines: "hearsay" } });
  return result.violations.map(({ checker, message }) => `${checker}: ${message}`);
}

it("nothing without a bug", () => {
  expect(violations((_, next) => next())).toEqual([]);
});

it("a lost message that does not count as missed", () => {
  const found = violations((log, next) => {
    const message = next();
    if (message?.seq !== 5) return message;
    log.counted = 5;
    return next();
  });
  expect(found.join("\n")).toMatch(/channels: (got message 6 of \S+ after 4, and 0 counted as missed|has 4 of \d+)/);
});

it("a message that is delivered twice", () => {
  const repeated = new WeakSet<SenderLog>();
  const last = new WeakMap<SenderLog, LogMessage>();
  const found = violations((log, next) => {
    const before = last.get(log);
    if (before?.seq === 3 && !repeated.has(log)) {
      repeated.add(log);
      return before;
    }
    const message = next();
    if (message) last.set(log, message);
    return message;
  });
  expect(found.join("\n")).toMatch(/channels: got message 3 of \S+ after 3/);
});

it("a message that counts as missed although it arrives", () => {
  const found = violations((log, next) => {
    const message = next();
    if (message?.seq === 5) log.counted = 3;
    return message;
  });
  expect(found.join("\n")).toMatch(/channels: got message 5 of \S+, and counts 6 in all, which is more than there are/);
});

it("messages out of order", () => {
  const held = new WeakMap<SenderLog, LogMessage>();
  const found = violations((log, next) => {
    const waiting = held.get(log);
    const message = next();
    if (message?.seq === 4) {
      held.set(log, message);
      return next();
    }
    if (message || !waiting) return message;
    held.delete(log);
    return waiting;
  });
  expect(found.join("\n")).toMatch(/channels: got message 4 of \S+ after 5/);
});
