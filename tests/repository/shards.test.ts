/** The shards together run each test file once. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { filesOfShard, shardNames } from "../../scripts/shards.mjs";

function testsIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (entry.isDirectory()) return /^(\.|node_modules$|dist$)/.test(entry.name) ? [] : testsIn(`${path}/`);
    return /\.test\.tsx?$/.test(path) ? [path] : [];
  });
}

test("each test file belongs to exactly one shard", () => {
  const files = ["packages/", "tests/", "interop/"].flatMap(testsIn);
  // The runner passes the paths of a shard to vitest, which selects each file whose path contains one of them.
  const selected = shardNames.flatMap(filesOfShard).flatMap((filter) => files.filter((file) => file.includes(filter)));
  expect(selected.sort()).toEqual(files.sort());
});

test("no shard is empty", () => {
  expect(shardNames.filter((name) => filesOfShard(name).length === 0)).toEqual([]);
});

test("an unknown shard is refused with the names of the shards", () => {
  expect(() => filesOfShard("swarm")).toThrow(/^SHARD must be one of swarm-1, .*, received "swarm"$/);
});
