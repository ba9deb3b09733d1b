import { expect, test } from "vitest";
import { needsUnix } from "../../../../tests/needs.ts";
import { Signals } from "./signals.ts";

const names = ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1"] as const;
const listeners = () => names.map((name) => process.listenerCount(name));

test("signals are received in order, each once, also those that came before the call of `next`", async () => {
  const before = listeners();
  {
    using signals = new Signals();
    for (const name of ["SIGHUP", "SIGINT", "SIGHUP"] as const) process.emit(name);
    expect([await signals.next(), await signals.next(), await signals.next()]).toEqual([
      "hangup",
      "interrupt",
      "hangup",
    ]);
    // All waiting callers receive the same signal.
    const waiting = [signals.next(), signals.next()];
    process.emit("SIGTERM");
    expect(await Promise.all(waiting)).toEqual(["terminated", "terminated"]);
    const later = signals.next();
    process.emit("SIGINT");
    expect(await later).toBe("interrupt");
    process.emit("SIGHUP");
    expect(await signals.next()).toBe("hangup");
    expect(listeners().at(-1)).toBe(before.at(-1));
  }
  expect(listeners()).toEqual(before);
});

test("USR1 prints the counters each time, and `next` does not return it", needsUnix("signals"), async () => {
  const before = listeners();
  let dumps = 0;
  {
    using signals = new Signals(() => dumps++);
    const next = signals.next();
    process.emit("SIGUSR1");
    process.emit("SIGUSR1");
    expect(dumps).toBe(2);
    process.emit("SIGHUP");
    expect(await next).toBe("hangup");
  }
  expect(listeners()).toEqual(before);
});
