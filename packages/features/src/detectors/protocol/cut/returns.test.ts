import type { Alive } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { Returns } from "./returns.ts";

const endpoint = { address: "10.0.0.9", port: 7946 };

function alive(incarnation: number, lastByte = 9): Alive {
  const addr = Uint8Array.of(10, 0, 0, lastByte);
  return { type: 4, incarnation, node: "x", addr, port: 7946, meta: null, vsn: null };
}

describe("a removed member", () => {
  it("returns with its latest claim when three observers reach it", () => {
    const returns = new Returns(500);
    returns.add("x", endpoint, 0);
    expect(returns.hold(alive(2), 100)).toBe("ask");
    expect(returns.hold(alive(3), 200)).toBe("held");
    expect(returns.hold(alive(2), 300)).toBe("held");
    expect(returns.onReached("x", ["a", "b"], 10, 400)).toBeUndefined();
    expect(returns.onReached("x", ["b"], 10, 500)).toBeUndefined();
    expect(returns.onReached("x", ["c"], 10, 600)).toEqual({ observers: ["a", "b", "c"], claim: alive(3) });
    expect(returns.hold(alive(4), 700)).toBe("no");
  });

  it("does not return because observers reached it at different times", () => {
    const returns = new Returns(500);
    returns.add("x", endpoint, 0);
    for (const [i, observer] of ["a", "b", "c", "d"].entries())
      expect(returns.onReached("x", [observer], 10, i * 11_000)).toBeUndefined();
  });

  it("has to answer for longer after each removal within ten minutes", () => {
    const returns = new Returns(500);
    const needed = [0, 60_000, 120_000, 180_000, 900_000].map((at) => {
      returns.add("x", endpoint, at);
      const answers = returns.answersNeeded("x");
      returns.onReached("x", ["a", "b", "c"], 10, at + 1000);
      return answers;
    });
    expect(needed).toEqual([5, 15, 60, 60, 5]);
    expect(returns.answersNeeded("x")).toBeUndefined();
  });

  it("is not held at another address, or after ten minutes", () => {
    const returns = new Returns(500);
    returns.add("x", endpoint, 0);
    expect(returns.hold(alive(2, 8), 100)).toBe("no");
    returns.add("x", endpoint, 0);
    expect(returns.hold(alive(2), 599_000)).toBe("ask");
    expect(returns.hold(alive(3), 600_000)).toBe("no");
    expect(returns.has("x")).toBe(false);
  });
});

it("the observers of a removed member are asked every five seconds, and its claim is copied", () => {
  const returns = new Returns(500);
  returns.add("x", endpoint, 0);
  const claim = { ...alive(2), meta: Uint8Array.of(1), vsn: Uint8Array.of(2) };
  expect([100, 5099, 5100].map((now) => returns.hold(claim, now))).toEqual(["ask", "held", "ask"]);
  claim.addr!.fill(0);
  claim.meta.fill(0);
  claim.vsn.fill(0);
  const returned = returns.onReached("x", ["a", "b", "c"], 10, 6000);
  expect(returned?.claim).toEqual({ ...alive(2), meta: Uint8Array.of(1), vsn: Uint8Array.of(2) });
});

it("observers have to reach a removed member within 20 s of each other", () => {
  const isBack = (lastMs: number) => {
    const returns = new Returns(500);
    returns.add("x", endpoint, 0);
    returns.onReached("x", ["a", "b"], 10, 0);
    return returns.onReached("x", ["c"], 10, lastMs) !== undefined;
  };
  expect([isBack(20_000), isBack(20_001)]).toEqual([true, false]);
});

it("4096 removed members are remembered, and those that were kept are not removed", () => {
  const returns = new Returns(500);
  for (let i = 0; i <= 4096; i++) returns.add(`n${i}`, endpoint, 0);
  returns.keep("n5");
  expect(["n0", "n1", "n4096", "n5"].map((name) => returns.has(name))).toEqual([false, true, true, false]);
  returns.clear();
  expect(returns.has("n1")).toBe(false);
});
