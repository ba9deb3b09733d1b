/** Members of a release before the previous one are refused. A plain Serf machine with the tag `hs` plays such a member. */
import { Capability } from "@hearsay/core";
import { encodeTags } from "@hearsay/serf";
import { createMemberlist, createNode } from "hearsay";
import { expect, test } from "vitest";
import { endpointOf, Network } from "../machine-network.ts";

const tooOld = { hs: "10scadwqkhtnm" };
const refusal = (name: string) =>
  `member "${name}" runs a release of Hearsay that is too old (protocol revision 10); upgrade that member to 0.15.0 or later`;
const namesAt = (network: Network, n: number) =>
  network.machines[n]!.serf.members()
    .map(({ name }) => name)
    .sort();

test("a seed refuses such a joiner, and both sides learn the member and the remedy", () => {
  const network = new Network();
  const seed = network.add({});
  network.add(undefined, tooOld);
  network.run(60_000);
  expect([namesAt(network, 0), namesAt(network, 1)]).toEqual([["n0"], ["n1"]]);
  expect(network.last(0, "merge-refused")?.reason).toBe(refusal("n1"));
  expect(network.last(1, "join-result")?.error).toBe(`10.0.0.0:7946 refused: ${refusal("n1")}`);
  expect(seed.swim.counters.drops).toEqual({ "member-unsupported": 1 });
});

test("a zone of a federation refuses such a joiner, and does not defer its join", () => {
  const network = new Network();
  network.add({});
  network.add(undefined, { zone: "eu", hs: `11sca${Capability.levels}` });
  network.add(undefined, tooOld);
  expect(network.last(2, "join-result")?.error).toBe(`10.0.0.0:7946 refused: ${refusal("n2")}`);
  expect(namesAt(network, 2)).toEqual(["n2"]);
});

test("a joiner refuses a pool with such a member, until that member has left", () => {
  const network = new Network();
  network.add(undefined);
  const old = network.add(undefined, tooOld);
  const joiner = network.add({});
  expect(network.last(2, "merge-refused")?.reason).toBe(refusal("n1"));
  expect(namesAt(network, 2)).not.toContain("n1");
  expect(network.last(2, "join-result")).toHaveProperty("errorCode", "list-refused");

  old.leave(network.now);
  network.run(10_000);
  joiner.join(endpointOf(0), network.now);
  network.run(2000);
  expect(network.last(2, "join-result")?.error).toBeUndefined();
  expect(namesAt(network, 2)).toEqual(["n0", "n2"]);
});

test("such a member that has joined through a Serf agent is never listed, and is reported until it has left", () => {
  const network = new Network();
  network.add(undefined);
  const member = network.add({});
  const old = network.add(undefined, tooOld);
  network.run(120_000);
  expect([namesAt(network, 0), namesAt(network, 1)]).toEqual([
    ["n0", "n1", "n2"],
    ["n0", "n1"],
  ]);
  expect(member.swim.counters.drops["member-unsupported"]).toBeGreaterThan(0);
  expect(member.swim.recentRefusal).toBe(refusal("n2"));

  old.leave(network.now);
  network.run(100_000);
  expect(member.swim.recentRefusal).toBeUndefined();
});

test("a node's health names such a member", async () => {
  const common = { bind: "127.0.0.1:0", keys: [Buffer.alloc(32, 1)] };
  await using node = await createNode({ ...common, name: "new" });
  const meta = encodeTags(tooOld);
  await using old = await createMemberlist({ ...common, name: "old", meta, delegateVersions: [2, 5, 5] });
  const { failures } = await old.join([`127.0.0.1:${node.member("new")!.port}`]);
  expect(failures[0]?.error).toContain(refusal("old"));
  expect(node.health()).toMatchObject({
    ready: true,
    reasons: [{ code: "unsupported-member", severity: "warning", message: refusal("old") }],
  });
});

test.each([
  ["the previous release", {}, { hs: "11scaqkhtnm" }],
  ["a later release", {}, { hs: "12scaqkhtnm" }],
  ["a Serf agent", {}, {}],
  ["any tag `hs`, at a seed without replicated state,", undefined, tooOld],
])("a member with the tags of %s joins", (_, seedSettings, tags) => {
  const network = new Network();
  network.add(seedSettings);
  network.add(undefined, tags);
  expect([namesAt(network, 0), namesAt(network, 1)]).toEqual([
    ["n0", "n1"],
    ["n0", "n1"],
  ]);
});
