/** `alive`, `owner` and `owners`, over both kinds of node, while members come, change and go. */
import { afterEach, describe, expect, test } from "vitest";
import { createMemberlist } from "./memberlist.ts";
import { rendezvous } from "./selection/rendezvous.ts";
import { until } from "./testing/fake-machine.ts";
import { at, Nodes, variants } from "./testing/variants.ts";

const keys = Array.from({ length: 50 }, (_, i) => `key ${i}`);

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("members agree on the owner of each key, also after changes", async () => {
    const [a, b, c] = await nodes.pool(["a", "b", "c"], (name) => ({ tags: { role: name === "a" ? "web" : "cache" } }));
    const names = (node: typeof a, tags?: Record<string, string>) => node.alive(tags).map(({ name }) => name);
    expect(names(a)).toEqual(["b", "c"]);
    expect(names(b, { role: "cache" })).toEqual(["c"]);
    expect(a.alive({}, { self: true })).toHaveLength(3);
    const owners = (tags: Record<string, string>) =>
      [a, b, c].map((node) => keys.map((key) => node.owner(key, tags)?.name).join());
    const expected = (candidates: string[]) => keys.map((key) => rendezvous(key, candidates)[0]).join();
    expect(owners({ role: "cache" })).toEqual(Array(3).fill(expected(["b", "c"])));
    expect(a.owner("x", { role: "db" })).toBeUndefined();
    expect(b.owners("x", 9).map(({ name }) => name)).toEqual(rendezvous("x", ["a", "b", "c"], 3));
    await a.setTags({ role: "cache" });
    await until(() => [b, c].every((node) => node.member("a")?.tags.role === "cache"));
    expect(owners({ role: "cache" })).toEqual(Array(3).fill(expected(["a", "b", "c"])));
    await c.leave();
    await until(() => [a, b].every((node) => node.member("c")?.status === "left"));
    expect(owners({ role: "cache" }).slice(0, 2)).toEqual(Array(2).fill(expected(["a", "b"])));
    expect(names(a)).toEqual(["b"]);
  });

  here("a member that stops is alive for a while, and selected no more", async () => {
    const [a, b, c] = await nodes.pool(["a", "b", "c"]);
    await until(() => [a, b, c].every((node) => node.stats().watchers === 2));
    await c.close();
    await until(() => a.member("c")?.stopping === true);
    expect(a.member("c")?.status).toBe("alive");
    expect(a.alive().map(({ name }) => name)).toEqual(["b"]);
    expect(a.why("c")?.summary).toContain("announced that its process is stopping");
  });

  here("wrong arguments", async () => {
    const a = await nodes.start("a");
    const calls = [
      () => a.alive("web" as never),
      () => a.alive({ role: 1 } as never),
      () => a.alive({}, { self: "yes" } as never),
      () => a.owner(5 as never),
      () => a.owner("x", ["web"] as never),
      () => a.alive(new Map([["role", "web"]]) as never),
      () => a.owners("x", -1),
    ];
    for (const call of calls) expect(call).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  });
});

test("a raw pool", async () => {
  const options = { bind: "127.0.0.1:0", profile: "local" } as const;
  const a = await createMemberlist({ ...options, name: "a" });
  const b = await createMemberlist({ ...options, name: "b", seeds: [at(a as never)] });
  await until(() => a.members().length === 2);
  expect([a.alive(), a.alive({ self: true })].map((members) => members.map(({ name }) => name))).toEqual([
    ["b"],
    ["a", "b"],
  ]);
  for (const key of keys) expect(a.owner(key)?.name).toBe(b.owner(key)?.name);
  expect(a.owners("x", 2).map(({ name }) => name)).toEqual(rendezvous("x", ["a", "b"], 2));
  await b.leave();
  await until(() => a.alive().length === 0);
  expect(a.owners("x", 2).map(({ name }) => name)).toEqual(["a"]);
  await a.close();
});
