/** `setHealthy` takes a node out of the pool and brings it back, whichever detector gives the verdicts. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

test.each([
  ["swim", "swim"],
  ["phi", "phi"],
  ["swim", "phi"],
  ["cut", "cut"],
] as const)(
  "an unhealthy node with the detector %s fails among members with %s, and returns",
  async (own, detector) => {
    const pool = await createTestPool({ nodes: [{ detector: own }, { detector }, { detector }, { detector }] });
    onTestFinished(() => pool.close());
    const [node, ...others] = pool.nodes;
    const isSeenAs = (status: string) => others.every((other) => other.member(node!.name)!.status === status);
    const failed = new Set<string>();
    for (const one of pool.nodes) one.on("member-failed", ({ name }) => failed.add(name));
    await pool.advance("10s");
    node!.setHealthy(false);
    await pool.until(() => isSeenAs("failed"), "60s");
    await pool.advance("30s");
    expect(isSeenAs("failed")).toBe(true);
    node!.setHealthy(true);
    await pool.until(() => isSeenAs("alive"), "2m");
    expect([...failed]).toEqual([node!.name]);
  },
);
