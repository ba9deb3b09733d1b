import { expect, test } from "vitest";
import { STARTING_MS, UnreachedSeeds } from "./unreached-seeds.ts";

test("after many other hosts, a reached host is forgotten, unless it is a seed", () => {
  let now = 0;
  const unreached = new UnreachedSeeds({ now: () => now, livingPeers: () => [], isOtherHost: () => true });
  function fail(...hosts: string[]) {
    now += STARTING_MS;
    const failures = hosts.map((host) => ({ host, address: host, error: "", cause: "silent" as const }));
    const seeds = hosts.map((address) => ({ address, port: 7946 }));
    unreached.onRound(seeds, failures);
  }
  for (const host of ["seed", "former"]) unreached.onReached(host);
  fail("seed");
  for (let i = 0; i < 1024; i++) unreached.onReached(`pod-${i}`);
  fail("seed", "former");
  fail("seed", "former");
  expect(unreached.reason?.message).toContain("seed hosts former, so");
});
