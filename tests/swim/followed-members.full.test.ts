/** Selections read a member again only after a reported change. Here whole nodes show that no kind of change goes unreported. */
import { serving } from "@hearsay/node/selection/member-selector";
import fc from "fast-check";
import { type HearsayNode, type Member, rendezvous } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const kinds = ["crash", "leave", "pause", "flap", "tag", "reap"] as const;
const flapDamping = { halfLifeMs: 5000, suppressLimit: 0.5, reuseLimit: 0.25 };
const web = { role: "web" };

function compare(node: HearsayNode): Member[] {
  const members = node.members().map(({ ...member }) => {
    Reflect.deleteProperty(member, "phi");
    return member;
  });
  expect(node.alive(web)).toEqual(serving(members, web, node.name));
  const candidates = members.filter((one) => ["alive", "suspect"].includes(one.state) && one.tags.role === "web");
  const names = rendezvous(
    "key",
    candidates.map(({ name }) => name),
    9,
  );
  expect(node.owners("key", 9, web).map(({ name }) => name)).toEqual(names);
  expect(node.ring(web).owners("key", 9)).toEqual(names.map((name) => members.find((one) => one.name === name)));
  return members;
}

test("followed selections equal new ones through joins, failures, changed tags, damping and reaping", async () => {
  const seen = new Set<string>();
  const orders = fc.shuffledSubarray([...kinds], { minLength: kinds.length });
  const property = fc.asyncProperty(fc.nat(), orders, async (seed, order) => {
    await using pool = await createTestPool({
      seed,
      nodes: Array.from({ length: 5 }, () => ({ tags: web, flapDamping })),
    });
    const observer = pool.nodes[0]!;
    observer.on("member-reap", () => seen.add("reaped"));
    const watch = async (ms: number) => {
      for (let passed = 0; passed < ms; passed += 200) {
        await pool.advance(200);
        for (const { state, damped } of compare(observer)) seen.add(damped ? "damped" : state);
      }
    };
    for (const [i, kind] of order.entries()) {
      const index = 1 + (i % 4);
      const node = pool.nodes[index]!;
      if (kind === "tag") await Promise.all([node.setTags({ role: "db" }), watch(6000)]);
      else if (kind === "pause") pool.pause(index, 3000);
      else if (kind === "flap") {
        node.setHealthy(false);
        await watch(20_000);
        node.setHealthy(true);
      } else {
        await Promise.all([kind === "leave" ? node.leave() : pool.crash(index), watch(12_000)]);
        if (kind === "reap") await Promise.all([observer.forceLeave(node.name, { prune: true }), watch(6000)]);
        await pool.restart(index);
      }
      await watch(6000);
    }
  });
  await fc.assert(property, { numRuns: 3 });
  expect([...seen].sort()).toEqual(["alive", "damped", "dead", "left", "reaped", "suspect"]);
});
