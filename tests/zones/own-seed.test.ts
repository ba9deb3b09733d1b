/** A WAN seed recognises itself at each address at which it listens, and becomes a bridge. Time is virtual. */

import type { WithLevels } from "@hearsay/fleet/levels/node/levels-tables";
import { LocalPort } from "@hearsay/node/port/local-port";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";

/** A zone without elected bridges, whose sole member has a second interface. Its only WAN seed resolves to `address`. */
async function start(bindHost: string, address: string, port = 8302) {
  const interfaces = ["100.64.0.1"];
  const resolver = { addresses: vi.fn(async () => [address]), services: async () => [] };
  const { open } = LocalPort;
  using _ = vi.spyOn(LocalPort, "open").mockImplementation((features, settings, context, platform) => {
    Object.assign((settings as typeof settings & WithLevels).levels!, { bindHost, seeds: [`east1:${port}`] });
    return open(features, settings, context, { ...platform!, resolver, listeningAddresses: () => interfaces });
  });
  const pool = await createTestPool({ nodes: [{ tags: { zone: "east" }, levels: { bridges: 0 } }] });
  onTestFinished(() => pool.close());
  await pool.advance("1s");
  const isBridge = async () => (await pool.until(pool.nodes[0]!.zones())).bridges.length > 0;
  return { pool, interfaces, resolver, isBridge };
}

test.each([
  ["0.0.0.0", "127.0.1.1", 8302, true],
  ["0.0.0.0", "100.64.0.1", 8302, true],
  ["::", "::1", 8302, true],
  ["100.64.0.1", "100.64.0.1", 8302, true],
  ["0.0.0.0", "127.0.1.1", 8303, false],
  ["0.0.0.0", "::1", 8302, false],
  ["0.0.0.0", "100.64.0.2", 8302, false],
  ["100.64.0.1", "127.0.1.1", 8302, false],
])("bound to %s, with a seed at %s port %i, the node is a bridge: %s", async (bindHost, address, port, expected) => {
  const { isBridge } = await start(bindHost, address, port);
  expect(await isBridge()).toBe(expected);
});

test("a seed's address that appears after the start counts, and the wait for it causes no lookups", async () => {
  const { pool, interfaces, resolver, isBridge } = await start("0.0.0.0", "100.64.0.2");
  await pool.advance("2m");
  expect(resolver.addresses).toHaveBeenCalledOnce();
  interfaces.push("100.64.0.2");
  await pool.advance("1m");
  expect(await isBridge()).toBe(true);
});
