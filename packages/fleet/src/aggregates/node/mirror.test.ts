/** Tests both sides of aggregates with `isolate`, in one thread. */
import { afterEach, expect, test, vi } from "vitest";
import type { AggregateReading } from "./aggregate-api.ts";
import { collect, copy, sharedNow } from "./mirror.ts";

afterEach(() => void vi.useRealTimers());

const terms = { roundMs: 50, epochRounds: 10, least: 0, greatest: 100, scope: "zone" } as const;

function pair() {
  vi.useFakeTimers();
  const sources = new Map<string, () => number | undefined>();
  const mirror = collect({
    requireOpen() {},
    openAggregate: (name, source) => void sources.set(name, source),
    closeAggregate: (name) => void sources.delete(name),
    poolNames: (scope) => (scope === "zone" ? [...sources.keys()] : []),
    poolReading: (name) => ({ age: 100, mean: sources.get(name)?.() }) as AggregateReading,
  });
  const node = { requireOpen: vi.fn() };
  const tell = vi.fn((message: unknown) => mirror.onMessage!(message));
  return { mirror, sources, node, tell, main: copy({ settings: { isExtended: true }, node, tell } as never)! };
}

test("readings are sent once a second while an aggregate is open", () => {
  const { mirror, main } = pair();
  expect(mirror.isDue(5000)).toBe(false);
  main.openAggregate("load", () => 3, terms);
  expect(mirror.isDue(5000)).toBe(true);
  main.apply(mirror.take(5000));
  expect([main.reading("load")?.mean, mirror.isDue(5999), mirror.isDue(6000)]).toEqual([3, false, true]);
  expect(main.reading("load")!.age).toBeGreaterThanOrEqual(99.99);
  // The reading has expired in the worker.
  main.apply([]);
  expect(main.reading("load")).toBeUndefined();
  const late = mirror.take(6000);
  main.closeAggregate("load");
  main.apply(late);
  expect([main.reading("load"), mirror.take(7000), mirror.isDue(8000)]).toEqual([undefined, [], false]);
});

test("the readings of aggregates that only other members have open are sent, too, and so is their end", () => {
  const { mirror, main, sources } = pair();
  sources.set("load", () => 3);
  expect(mirror.isDue(5000)).toBe(true);
  main.apply(mirror.take(5000));
  expect([main.poolReading("load", "zone")?.mean, main.poolReading("load", "all")]).toEqual([3, undefined]);
  sources.clear();
  expect(mirror.isDue(6000)).toBe(true);
  main.apply(mirror.take(6000));
  expect(main.poolReading("load", "zone")).toBeUndefined();
});

test("a source is called in the main thread, and changed values are sent", () => {
  const { main, sources, tell } = pair();
  const source = vi.fn((): number | undefined => 1);
  main.openAggregate("x", source, terms);
  vi.advanceTimersByTime(150);
  expect([source.mock.calls.length, tell.mock.calls.length, sources.get("x")!()]).toEqual([4, 1, 1]);
  source.mockReturnValue(undefined);
  vi.advanceTimersByTime(150);
  expect([tell.mock.calls.length, sources.get("x")!()]).toEqual([2, undefined]);
  main.closeAggregate("x");
  expect([sources.size, vi.getTimerCount()]).toEqual([0, 0]);
});

test("a source that closes the node is not called again", () => {
  const { main, node, tell } = pair();
  const close = () =>
    void node.requireOpen.mockImplementation(() => {
      throw new Error("closed");
    });
  expect(() => main.openAggregate("load", close, terms)).toThrow("closed");
  expect([tell.mock.calls, vi.getTimerCount()]).toEqual([[], 0]);
});

test("the clock that both threads share counts milliseconds", () => {
  const spin = () => {
    for (const end = performance.now() + 3; performance.now() < end; );
  };
  const outer = sharedNow();
  const begin = performance.now();
  spin();
  const end = performance.now();
  const shorter = sharedNow();
  // Of two clocks, the one that is read first and last measures at least as much as the other.
  expect(shorter - outer).toBeGreaterThanOrEqual(end - begin - 0.01);
  const first = performance.now();
  const inner = sharedNow();
  spin();
  const passed = sharedNow() - inner;
  expect(passed).toBeLessThanOrEqual(performance.now() - first + 0.01);
});
