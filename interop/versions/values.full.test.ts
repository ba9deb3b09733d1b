/** Values beyond JSON pass unchanged between this version and the last release. */
import { createRequire } from "node:module";
import { join } from "node:path";
import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { beforeAll, expect, test } from "vitest";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import { sampleValues } from "../../tests/compatibility/sample-values.mjs";
import { withLastRelease } from "./old-members.ts";

beforeAll(() => released(), buildTimeoutMs);

const isOld = (name: string) => name.startsWith("old");

test.each([
  ["new", "old"],
  ["old", "new"],
])("keys, messages, requests and cache entries from the %s version to the %s one", (from, to) =>
  withLastRelease(isOld, async () => {
    await using pool = await createTestPool({ nodes: [{ name: from }, { name: to }] });
    const [writer, reader] = pool.nodes as [HearsayNode, HearsayNode];
    const old = createRequire(import.meta.url)(join(await released(), "packages/hearsay/dist/cache.js"));
    const cacheOf = (node: HearsayNode, maxBytes: number) => {
      const create: typeof createCache = isOld(node.name) ? old.createCache : createCache;
      return create(node, { name: "rows", maxBytes });
    };
    const [client, owner] = [cacheOf(writer, 0), cacheOf(reader, 1e6)];
    const messages = reader.channel("news").subscribe();
    reader.handle("echo", (received) => received);
    await pool.advance("5s");

    await writer.state.set("own", sampleValues);
    await writer.shared.set("row", sampleValues);
    await pool.until(Promise.all([writer.channel("news").publish(sampleValues), client.set("row", sampleValues)]));
    await pool.advance("5s");
    const received = {
      own: reader.state.of(from).get("own"),
      shared: reader.shared.get("row"),
      message: (await pool.until(messages.next())).value.value,
      cached: await pool.until(owner.get("row")),
      reply: await pool.until(writer.request(to, "echo", sampleValues)),
    };
    for (const [way, value] of Object.entries(received)) expect(value, way).toStrictEqual(sampleValues);
  }),
);
