import { expect, test } from "vitest";
import { STARTING_MS, UnreachedSeeds } from "./unreached-seeds.ts";

function start() {
  let now = 0;
  const unreached = new UnreachedSeeds({ now: () => now, livingPeers: () => [], isOtherHost: () => true });
  function fail(...hosts: string[]) {
    now += STARTING_MS;
    const failures = hosts.map(
      (host) => ({ host, address: host, error: "", code: "timeout", cause: "silent" }) as const,
    );
    const seeds = hosts.map((address) => ({ address, port: 7946 }));
    unreached.onRound(seeds, failures);
  }
  return { unreached, fail };
}

test("after many other hosts, a reached host is forgotten, unless it is a seed", () => {
  const { unreached, fail } = start();
  for (const host of ["seed", "former"]) unreached.onReached(host);
  fail("seed");
  for (let i = 0; i < 1024; i++) unreached.onReached(`pod-${i}`);
  fail("seed", "former");
  fail("seed", "former");
  expect(unreached.reason?.message).toContain("seed hosts former, so");
});

test("the reason ends as soon as its last host is reached", () => {
  const { unreached, fail } = start();
  fail("a", "b");
  fail("a", "b");
  unreached.onReached("a");
  expect(unreached.reason?.message).toContain("seed hosts b, so");
  unreached.onReached("b");
  expect(unreached.reason).toBeUndefined();
});

test("the reason ends when its host leaves the seeds, and a host that returns gets time to start", () => {
  const { unreached, fail } = start();
  const hasReason = [["a"], ["a"], [], ["a"], ["a"]].map((hosts) => {
    fail(...hosts);
    return unreached.reason !== undefined;
  });
  expect(hasReason).toEqual([false, true, false, false, true]);
});
