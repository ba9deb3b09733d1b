import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

async function begin(nodes: number) {
  const pool = await createTestPool({ nodes, seed: 1 });
  onTestFinished(() => pool.close());
  return { pool, node: pool.nodes[0]! };
}

test("the list equals the single members at each moment of joins, changes, faults and steps of the clock", async () => {
  const { pool, node } = await begin(4);
  const names = ["a-successor", ...pool.nodes.map(({ name }) => name)];
  const changes = [
    () => pool.nodes[1]!.setTags({ role: "db" }),
    () => pool.crash(1),
    () => pool.setClock(0, "2h"),
    () => pool.add({ name: "a-successor" }, { wait: false }),
    () => pool.nodes[2]!.leave(),
    () => pool.pause(3, "3s"),
    () => pool.restart(1, { wait: false }),
    () => node.forceLeave(pool.nodes[2]!.name, { prune: true }),
  ];
  for (const change of changes) {
    const done = Promise.resolve<unknown>(change());
    for (let step = 0; step < 20; step++) {
      expect(node.members(), `${change}`).toEqual(names.flatMap((name) => node.member(name) ?? []));
      await pool.advance(200);
    }
    await pool.until(done);
  }
});

test("a program that changes a listed member does not change the next list", async () => {
  const { node } = await begin(1);
  const before = structuredClone(node.members());
  const [member] = node.members();
  for (const part of [member!, member!.tags, member!.reservedTags]) Object.assign(part, { name: "changed" });
  member!.since.setTime(1);
  expect(node.members()).toEqual(before);
});
