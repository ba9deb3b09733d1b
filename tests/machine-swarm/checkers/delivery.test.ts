import { lanConfig, type SwimEvent } from "@hearsay/core";
import { expect, it } from "vitest";
import type { CheckerContext, Watched } from "./checker.ts";
import { Delivery } from "./delivery.ts";

const nodes = Array.from({ length: 12 }, (_, i) => {
  return { name: `node-${i}`, swim: { aliveCount: 12, memberCount: 12 } } as unknown as Watched;
});

/** The violations after twelve broadcasts, when these pairs of a broadcast and a member have missed each other. */
function judged(missed: readonly (readonly [message: number, node: number])[]): string[] {
  const found: string[] = [];
  const context = {
    config: lanConfig,
    now: 0,
    living: () => nodes,
    bounds: () => ({ spreadMs: 1000 }),
    report: (...[, , what]: Parameters<CheckerContext["report"]>) => void found.push(what),
  } as unknown as CheckerContext & { now: number };
  const delivery = new Delivery();
  for (let message = 0; message < 12; message++) {
    const payload = Uint8Array.of(message);
    delivery.expect(payload, nodes[0]!, context);
    for (const [node, watched] of nodes.entries()) {
      if (missed.some(([m, n]) => m === message && n === node)) continue;
      delivery.onEvent(watched, { type: "user-message", payload } as SwimEvent);
    }
  }
  // With something missing, it waits for the end of the spread.
  context.now = 999;
  delivery.onRound(context);
  expect(found).toEqual([]);
  context.now = 1000;
  delivery.onRound(context);
  delivery.onRound(context);
  return found;
}

const pairs = (count: number, pair: (i: number) => readonly [number, number]) =>
  Array.from({ length: count }, (_, i) => pair(i));

it("allows what chance explains: for one broadcast, for one member, and for the whole pool", () => {
  expect(judged([])).toEqual([]);
  expect(judged(pairs(3, (i) => [5, i + 1]))).toEqual([]);
  expect(judged(pairs(4, (i) => [5, i + 1]))).toEqual([
    "one of its broadcasts never reached 4 members; chance explains 3",
  ]);
  expect(judged(pairs(3, (i) => [i, 7]))).toEqual([]);
  expect(judged(pairs(4, (i) => [i, 7]))).toEqual(["4 of 12 broadcasts never arrived; chance explains 3"]);
  expect(judged(pairs(5, (i) => [i, i + 1]))).toEqual([]);
  expect(judged(pairs(6, (i) => [i, i + 1]))).toEqual([
    "6 times one of 12 broadcasts never reached a member; chance explains 5",
  ]);
});
