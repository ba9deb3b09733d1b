import { expect, test } from "vitest";
import { Candidates, rendezvous } from "./rendezvous.ts";

const caches = ["cache-1", "cache-2", "cache-3", "cache-4", "bücher"];

/** Results of the Python program in packages/features/src/ring/README.md. */
const vectors: readonly (readonly [key: string, ...owners: string[]])[] = [
  ["", "cache-3", "bücher", "cache-4", "cache-2", "cache-1"],
  ["a", "cache-4", "bücher", "cache-3", "cache-2", "cache-1"],
  ["user:42", "cache-2", "bücher", "cache-4", "cache-1", "cache-3"],
  ["user:43", "cache-4", "bücher", "cache-1", "cache-3", "cache-2"],
  ["grüße", "cache-3", "cache-1", "cache-4", "bücher", "cache-2"],
  ["日本", "bücher", "cache-1", "cache-3", "cache-4", "cache-2"],
  ["🦀", "cache-4", "cache-3", "bücher", "cache-2", "cache-1"],
  ["x".repeat(100), "bücher", "cache-1", "cache-4", "cache-3", "cache-2"],
];

test.each(vectors)("vector %s", (key, ...owners) => {
  expect(rendezvous(key, caches, 9)).toEqual(owners);
  for (let count = 0; count <= 5; count++) expect(rendezvous(key, caches, count)).toEqual(owners.slice(0, count));
  expect(rendezvous(key, [...caches, ...caches].reverse())).toEqual([owners[0]]);
});

test("each member owns its share, and one that goes changes the owner of its own keys only", () => {
  const names = Array.from({ length: 50 }, (_, i) => `node-${i}`);
  const all = new Candidates(names);
  const rest = new Candidates(names.filter((name) => name !== "node-7"));
  const shares = new Map<string, number>();
  const keys = 20_000;
  let moved = 0;
  for (let i = 0; i < keys; i++) {
    const [owner, next] = all.rank(`key ${i}`, 2);
    shares.set(owner!, (shares.get(owner!) ?? 0) + 1);
    if (rest.rank(`key ${i}`, 1)[0] !== (owner === "node-7" ? next : owner)) moved++;
  }
  expect(moved).toBe(0);
  const expected = keys / names.length;
  const chiSquare = names.reduce((sum, name) => sum + ((shares.get(name) ?? 0) - expected) ** 2 / expected, 0);
  // 99.9 % of uniform draws stay below 85.4 at 49 degrees of freedom.
  expect(chiSquare).toBeLessThan(85.4);
});

test("names with the same first hash word share the keys", () => {
  const twins = new Candidates(["node-31705", "node-40730"]);
  const first = Array.from({ length: 1000 }, (_, i) => twins.rank(`key ${i}`, 1)[0]);
  const share = first.filter((name) => name === "node-31705").length;
  expect(share).toBeGreaterThan(400);
  expect(share).toBeLessThan(600);
});

test("no members, and wrong arguments", () => {
  expect(rendezvous("a", [])).toEqual([]);
  for (const key of [undefined, 7, "\ud800"]) {
    expect(() => rendezvous(key as string, caches)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  }
  for (const names of [undefined, null, "cache", 7, {}, ["a", 7], ["\ud800"]]) {
    expect(() => rendezvous("a", names as string[])).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  }
  for (const count of [-1, 1.5, Number.NaN]) {
    expect(() => rendezvous("a", caches, count)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  }
});
