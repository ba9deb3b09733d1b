/** Writes travel ahead of messages between this version and the last release. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { withLastRelease } from "./old-members.ts";

test.each([
  ["new", "old"],
  ["old", "new"],
])("a request of the %s version does not overtake its writes at the %s one", (from, to) =>
  withLastRelease(
    (name) => name === "old",
    async () => {
      await using pool = await createTestPool({ nodes: [{ name: from }, { name: to }] });
      const [writer, reader] = pool.nodes as [HearsayNode, HearsayNode];
      reader.handle("read", () => reader.shared.get("version") ?? null);
      await pool.advance("3s");
      for (let version = 1; version <= 10; version++) {
        await writer.shared.set("version", version);
        expect(await pool.until(writer.request(to, "read", null))).toBe(version);
      }
      for (const node of pool.nodes)
        expect(Object.keys(node.stats().drops).join()).not.toMatch(/malformed|unknown-type/);
    },
  ),
);
