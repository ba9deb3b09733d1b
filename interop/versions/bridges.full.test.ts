/** Bridges of 0.6.0 beside bridges of this version, which probe more often and state the ages and errors of aggregates. */
import { createNode, type HearsayNode } from "hearsay";
import { expect, it, onTestFinished } from "vitest";
import { releasedLibrary, sixthRelease } from "../../scripts/released.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";

it("events, keys and aggregates pass both ways between bridges and members of 0.6.0 and of this version", async () => {
  const { createNode: createOldNode } = await releasedLibrary(sixthRelease);
  const bridges = [`${loopback}:${await freePort()}`, `${loopback}:${await freePort()}`];
  const nodes: HearsayNode[] = [];
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  // Each zone has one bridge, and one member of the other version.
  for (const [zone, bind, createBridge, createMember] of [
    ["eu", bridges[0]!, createOldNode, createNode],
    ["us", bridges[1]!, createNode, createOldNode],
  ] as const) {
    const common = { bind: `${loopback}:0`, tags: { zone } };
    const levels = { seeds: bridges, bridges: 0, region: "west" };
    const bridge = await createBridge({ ...common, name: `${zone}-bridge`, levels: { ...levels, bind } });
    nodes.push(bridge);
    nodes.push(
      await createMember({ ...common, name: `${zone}-member`, levels, seeds: [`${loopback}:${bridge.port}`] }),
    );
  }
  const names = nodes.map(({ name }) => name);
  const aggregates = nodes.flatMap((node, i) =>
    (["all", "region"] as const).map((scope) => node.aggregate(scope, () => i, { scope, roundMs: 100 })),
  );
  for (const node of nodes) await expect.poll(async () => (await node.zones()).memberCount).toBe(4);

  const events = nodes.map((node) => {
    const seen: string[] = [];
    node.on("user-event", ({ name }) => seen.push(name));
    return seen;
  });
  for (const node of nodes) {
    await node.userEvent(node.name, "", { scope: "all" });
    await node.shared.set(node.name, node.name, { scope: "all" });
  }
  for (const seen of events) await expect.poll(() => seen.toSorted()).toEqual(names);
  for (const { shared } of nodes)
    await expect.poll(() => names.map((name) => shared.get(name, { scope: "all" }))).toEqual(names);

  const whole = { count: expect.closeTo(4, 1), mean: expect.closeTo(1.5, 1), meanError: expect.closeTo(0, 1) };
  for (const aggregate of aggregates) await expect.poll(() => aggregate.read()).toMatchObject(whole);
  for (const node of nodes) {
    expect(await node.zones()).toMatchObject({ lost: [], failures: [] });
    expect(Object.keys(node.stats().drops).filter((reason) => reason.includes("malformed"))).toEqual([]);
  }
});
