/** Tests what tracers get on the channels of `node:diagnostics_channel`. */
import { subscribe, tracingChannel, unsubscribe } from "node:diagnostics_channel";
import { expect, test } from "vitest";
import { publishEvent, traced } from "./diagnostics.ts";

test("events", () => {
  publishEvent("web-1", "before", []);
  const seen: unknown[] = [];
  const listener = (message: unknown) => void seen.push(message);
  subscribe("hearsay:event", listener);
  publishEvent("web-1", "user-event", [{ name: "deploy" }, 5]);
  unsubscribe("hearsay:event", listener);
  publishEvent("web-1", "after", []);
  expect(seen).toEqual([{ node: "web-1", event: "user-event", args: [{ name: "deploy" }, 5] }]);
});

test("calls", async () => {
  const seen: string[] = [];
  const note = (phase: string) => (message: unknown) => {
    const { node, method, result, error } = message as Record<string, unknown>;
    seen.push(`${phase} ${node} ${method} ${result ?? ""}${error ?? ""}`.trim());
  };
  const listeners = {
    start: note("start"),
    end: note("end"),
    asyncStart: note("settled"),
    asyncEnd: note("done"),
    error: note("error"),
  };
  const calls = tracingChannel("hearsay:call");
  expect(await traced("web-1", "join", async () => "unseen")).toBe("unseen");
  calls.subscribe(listeners);
  try {
    expect(await traced("web-1", "join", async () => "joined")).toBe("joined");
    await expect(traced("web-2", "leave", () => Promise.reject(new Error("odd")))).rejects.toThrow("odd");
  } finally {
    calls.unsubscribe(listeners);
  }
  expect(seen).toEqual([
    "start web-1 join",
    "end web-1 join",
    "settled web-1 join joined",
    "done web-1 join joined",
    "start web-2 leave",
    "end web-2 leave",
    "error web-2 leave Error: odd",
    "settled web-2 leave Error: odd",
    "done web-2 leave Error: odd",
  ]);
});
