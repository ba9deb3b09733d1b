/** Flap damping, over both kinds of node. */

import type { HearsayNode } from "hearsay/api";
import { afterEach, describe, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";

/** Rare probes, for busy machines: after three probe intervals without a packet, a node counts no failure as a flap. */
const config = { probeIntervalMs: 2000, probeTimeoutMs: 1600, gossipIntervalMs: 20 };

/** A member is damped at its first return, until its penalty has decayed from 1 to 1/4: two half-lives. */
const strict = (halfLifeMs: number) => ({
  flapDamping: { halfLifeMs, suppressLimit: 0.5, reuseLimit: 0.25, maxSuppressMs: 10 * halfLifeMs },
});

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("a damped member is marked and not selected; its return is reported later", async () => {
    const options = { a: strict(3_600_000), b: strict(100), c: {}, d: { flapDamping: false } };
    const names = ["a", "b", "c", "d"] as const;
    const all: HearsayNode[] = await nodes.pool(names, (name) => ({ config, ...options[name as "a"] }));
    const [a, b, c, d] = all as [HearsayNode, HearsayNode, HearsayNode, HearsayNode];
    const reports = [a, b, d].map((node) => {
      const seen: { type: string; lateMs: number }[] = [];
      for (const type of ["member-failed", "member-join"] as const)
        node.on(type, ({ name, since }) => name === "c" && seen.push({ type, lateMs: Date.now() - since.getTime() }));
      return seen;
    });
    c.setHealthy(false);
    await until(() => [a, b, d].every((node) => node.member("c")?.status === "failed"), "the failure");
    c.setHealthy(true);
    await until(() => a.member("c")?.status === "alive" && reports.slice(1).every(({ length }) => length === 2));
    const types = reports.map((seen) => seen.map(({ type }) => type));
    expect(types).toEqual([["member-failed"], ["member-failed", "member-join"], ["member-failed", "member-join"]]);
    expect(reports[1]![1]!.lateMs).toBeGreaterThanOrEqual(199);

    expect(a.members().map(({ damped }) => damped)).toEqual([undefined, undefined, true, undefined]);
    expect(a.alive().map(({ name }) => name)).toEqual(["b", "d"]);
    expect(a.why("c")?.summary).toContain("; damped: it keeps failing and returning");
    for (const node of [b, d]) {
      expect(node.member("c")).not.toHaveProperty("damped");
      expect(node.alive().map(({ name }) => name)).toContain("c");
    }
  });
});
