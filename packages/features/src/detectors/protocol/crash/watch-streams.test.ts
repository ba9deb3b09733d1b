import { type Endpoint, Rng } from "@hearsay/core";
import { beforeEach, expect, it } from "vitest";
import { WatchStreams } from "./watch-streams.ts";

const at = (port: number): Endpoint => ({ address: "10.0.0.9", port });
let refused: string[];
let streams: WatchStreams;
beforeEach(() => {
  refused = [];
  streams = new WatchStreams(new Rng(1), ({ name, endpoint, wasOpen }, now) => {
    if (wasOpen) refused.push(`${name}:${endpoint.port} at ${now}`);
  });
});

/** Waits for the next stream to `port`. Returns its id and the time that this took. */
function dial(port: number, now: number) {
  const due = streams.nextDeadline();
  streams.handleTimeout(due);
  const { id, to, timeoutMs } = streams.pollDial()!;
  expect([to.port, timeoutMs, streams.pollDial()]).toEqual([port, 3000, undefined]);
  return { id, due, ms: due - now };
}

it("watches a new member after 50 to 100 ms", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  const { id, ms, due } = dial(1, 0);
  expect(ms).toBeGreaterThanOrEqual(50);
  expect(ms).toBeLessThan(100);
  expect([streams.isOpen("x"), streams.onConnected(id, due), streams.isOpen("x")]).toEqual([false, "x", true]);
  expect(streams.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

it("opens a stream again ever later while it fails, and at once after one that has worked", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  let stream = dial(1, 0);
  const delays = [20, 100, 1000, 4000, 15_000, 60_000, 60_000];
  for (const expected of delays) {
    streams.onEnd(stream.id, "timeout", stream.due);
    stream = dial(1, stream.due);
    const spread = expected < 1000 ? 0 : 0.2 * expected;
    expect(Math.abs(stream.ms - expected)).toBeLessThanOrEqual(spread);
  }
  for (const [lasted, isSoon] of [
    [4999, false],
    [5000, true],
  ] as const) {
    streams.onConnected(stream.id, stream.due);
    streams.onEnd(stream.id, undefined, stream.due + lasted);
    expect(streams.isOpen("x")).toBe(false);
    stream = dial(1, stream.due + lasted);
    expect(stream.ms === 20).toBe(isSoon);
  }
});

it("tells whether a refusing address has accepted a stream before", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  const first = dial(1, 0);
  streams.onEnd(first.id, "refused", first.due);
  const second = dial(1, first.due);
  streams.onConnected(second.id, second.due);
  streams.onEnd(second.id, undefined, second.due);
  expect(refused).toEqual([]);
  const third = dial(1, second.due);
  streams.onEnd(third.id, "refused", 9999);
  streams.onEnd(third.id, "refused", 9999);
  expect(refused).toEqual(["x:1 at 9999"]);
});

it("takes no refusal after an announced stop for a crash, and waits for the restart", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  const first = dial(1, 0);
  streams.onConnected(first.id, first.due);
  expect([streams.onStopped(first.id, first.due), streams.isOpen("x")]).toEqual(["x", false]);
  const second = dial(1, first.due);
  expect(second.ms).toBeGreaterThanOrEqual(1000);
  streams.onEnd(second.id, "refused", second.due);
  expect(refused).toEqual([]);
});

it("closes the streams to members that it no longer watches, or that have moved", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  const open = dial(1, 0);
  streams.onConnected(open.id, open.due);
  streams.setTargets(new Map([["x", at(2)]]), open.due);
  expect([streams.pollClose(), streams.pollClose(), streams.isOpen("x")]).toEqual([open.id, undefined, false]);
  expect([streams.onConnected(open.id, 0), streams.onStopped(open.id, 0)]).toEqual([undefined, undefined]);
  // A stream that the driver has not begun to open is only withdrawn.
  streams.handleTimeout(streams.nextDeadline());
  streams.setTargets(new Map(), 5000);
  expect([streams.pollDial(), streams.pollClose(), streams.nextDeadline()]).toEqual([
    undefined,
    undefined,
    Number.POSITIVE_INFINITY,
  ]);
});

it("has nothing to close if the stream to a member that is no longer watched has ended", () => {
  streams.setTargets(new Map([["x", at(1)]]), 0);
  const { id, due } = dial(1, 0);
  streams.onConnected(id, due);
  streams.onEnd(id, undefined, due);
  streams.setTargets(new Map(), due);
  expect([streams.pollClose(), streams.nextDeadline()]).toEqual([undefined, Number.POSITIVE_INFINITY]);
});

it("opens the streams to several new members one after the other", () => {
  streams.setTargets(new Map(["x", "y", "z"].map((name, i) => [name, at(i + 1)])), 0);
  const times = Array.from({ length: 3 }, () => {
    const due = streams.nextDeadline();
    streams.handleTimeout(due);
    expect([streams.pollDial() !== undefined, streams.pollDial()]).toEqual([true, undefined]);
    return due;
  });
  expect(new Set(times).size).toBe(3);
  expect([Math.min(...times) >= 50, Math.max(...times) < 100]).toEqual([true, true]);
});

it("a refusal has the time at which its dial was due, so that a late dial still belongs to its search", () => {
  const times: number[] = [];
  const late = new WatchStreams(new Rng(1), ({ dialledAt }) => times.push(dialledAt));
  late.setTargets(new Map([["x", { address: "10.0.0.9", port: 7946 }]]), 1000, true);
  late.handleTimeout(4000);
  late.onEnd(late.pollDial()!.id, "refused", 7000);
  expect(times).toEqual([1000]);
});
