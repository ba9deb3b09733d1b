/** Members of the last release read the JSON form of each value, and pass its marks on. Their own values arrive as before. */
import { createRequire } from "node:module";
import { join } from "node:path";
import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { beforeAll, expect, test } from "vitest";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import { withLastRelease } from "./old-members.ts";

beforeAll(() => released(), buildTimeoutMs);

const isOld = (name: string) => name.startsWith("old");
const iso = "2020-01-01T00:00:00.000Z";
const value = { at: new Date(iso), text: iso, roles: new Set(["admin"]), ids: new Map([["a", 5n]]), quota: 1 / 0 };
const json = { at: iso, text: iso, roles: ["admin"], ids: [["a", "5"]], quota: null };
const sent = { ...value, bytes: Buffer.of(7) };

test("keys and retained messages, also for a late member in another zone", () =>
  withLastRelease(isOld, async () => {
    const member = (name: string, zone: string) => ({ name, tags: { zone }, levels: {} });
    await using pool = await createTestPool({ nodes: [member("new-eu", "eu"), member("old-us", "us")] });
    const [writer, bridge] = pool.nodes as [HearsayNode, HearsayNode];
    const scope = { scope: "all" } as const;
    await pool.advance("10s");
    const early = bridge.channel("news", scope).subscribe();
    await pool.until(early.ready);
    await pool.advance("5s");
    const { position } = early;
    await writer.state.set("own", sent);
    await writer.shared.set("row", sent, scope);
    await writer.shared.set("bytes", Buffer.of(7), scope);
    await pool.until(writer.channel("news", scope).publish(sent));
    const asJson = { ...json, bytes: { type: "Buffer", data: [7] } };
    expect((await pool.until(early.next())).value.value).toStrictEqual(asJson);

    for (const [name, zone] of [
      ["old-late-eu", "eu"],
      ["old-late-us", "us"],
      ["new-late-us", "us"],
    ] as const) {
      const late = await pool.add(member(name, zone));
      await pool.advance("10s");
      const [expected, bytes] = isOld(name) ? [asJson, Uint8Array.of(7)] : [sent, Buffer.of(7)];
      expect([late.shared.get("row", scope), late.shared.get("bytes", scope)], name).toStrictEqual([expected, bytes]);
      if (zone === "eu") expect(late.state.of("new-eu").get("own")).toStrictEqual(expected);
      const resumed = late.channel("news", scope).subscribe({ position });
      expect((await pool.until(resumed.next())).value.value, name).toStrictEqual(expected);
    }

    await bridge.shared.set("old", asJson, scope);
    await pool.until(() => writer.shared.get("old", scope) !== undefined);
    expect(writer.shared.get("old", scope)).toStrictEqual(asJson);
  }));

test("requests, and a cache whose owner runs the last release", () =>
  withLastRelease(isOld, async () => {
    await using pool = await createTestPool({ nodes: [{ name: "new" }, { name: "old" }] });
    const [fresh, old] = pool.nodes as [HearsayNode, HearsayNode];
    for (const node of pool.nodes) node.handle("echo", (received) => received);
    expect(await pool.until(fresh.request("old", "echo", value))).toStrictEqual(json);
    expect(await pool.until(fresh.request("old", "echo", sent))).toStrictEqual({ ...json, bytes: Buffer.of(7) });
    const dated = { at: value.at, bytes: Buffer.of(7), text: "\0" };
    expect(await pool.until(old.request("new", "echo", dated))).toStrictEqual({ ...dated, at: iso });

    const path = join(await released(), "packages/hearsay/dist/cache.js");
    const createOldCache: typeof createCache = createRequire(import.meta.url)(path).createCache;
    const owner = createOldCache(old, { name: "rows", maxBytes: 1e6 });
    const client = createCache(fresh, { name: "rows", maxBytes: 0 });
    await pool.advance("5s");
    await pool.until(Promise.all([client.set("new", sent), owner.set("old", dated)]));
    expect(await pool.until(Promise.all([client.get("new"), owner.get("new"), client.get("old")]))).toStrictEqual([
      sent,
      { ...json, bytes: Buffer.of(7) },
      { ...dated, at: iso },
    ]);
  }));
