import { expect, test } from "vitest";
import { AgentPool } from "../../../../agent/test/pool.ts";
import { readPage, recordsAfter } from "./state-records.ts";

const records = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ member: "a", key: `k${i}`, value: i, time: undefined }));

test.each([
  [4096, 1, 4096, false],
  [4097, 1, 4096, true],
  // The page ends after the entry with which it is longer than 1 MiB.
  [4, 512 * 1024, 3, true],
  [3, 512 * 1024, 3, false],
  [2, 5_000_000, 1, true],
])("of %d entries with %d bytes each, a page has %d", async (count, size, expected, more) => {
  const page = await readPage(records(count), ({ key }) => ({ item: key, size }));
  expect([page.items.length, page.more]).toEqual([expected, more]);
});

test("lists the keys of one member or all members, from a position on", async () => {
  const pool = await AgentPool.start("b", "a", "c");
  const { node } = pool;
  await node.state.set("k", 1);
  await pool.write("a", "k", 2);
  await pool.write("c", "k", 3);
  const keysOf = (member: string) => [
    ...recordsAfter(node, { shared: false, member, prefix: "", afterMember: "", afterKey: "" }),
  ];
  expect(["a", "b", ""].map((name) => keysOf(name).length)).toEqual([1, 1, 3]);
  expect(() => keysOf("d")).toThrow('unknown member "d"');
  const after = (afterMember: string, afterKey: string) => {
    const request = { shared: false, member: "", prefix: "", afterMember, afterKey };
    return [...recordsAfter(node, request)].map(({ member, value }) => [member, value]);
  };
  expect(after("", "")).toEqual([
    ["a", 2],
    ["b", 1],
    ["c", 3],
  ]);
  expect(after("b", "k")).toEqual([["c", 3]]);
  expect(after("a", "")).toHaveLength(3);
});
