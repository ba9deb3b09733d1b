/** The fast path of keepalives, which only the driver for sockets uses. */

import { KeepalivePath } from "@hearsay/features/detectors/protocol/crash/keepalive-path";
import { afterEach, expect, test, vi } from "vitest";
import { createNode, type HearsayNode } from "../../packages/hearsay/src/index.ts";
import { needsLoopbackAddresses } from "../needs.ts";

const nodes: HearsayNode[] = [];
afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.close()));
  vi.restoreAllMocks();
});

// Each loopback address counts as a host.
test.each([
  ["plain", {}],
  ["encrypted, with a label", { keys: [new Uint8Array(32).fill(1)], label: "pool" }],
])(
  "keepalives are sent and received by it, and other packets pass it: %s",
  { ...needsLoopbackAddresses, timeout: 40_000 },
  async (_, options) => {
    const received = vi.spyOn(KeepalivePath.prototype, "handlePacket");
    const sent = vi.spyOn(KeepalivePath.prototype, "pollTransmit");
    for (const i of [1, 2, 3]) {
      const seeds = nodes.slice(0, 1).map(({ address, port }) => `${address}:${port}`);
      nodes.push(await createNode({ ...options, name: `n${i}`, bind: `127.0.0.${i}:0`, seeds, hostGraceMs: 300 }));
    }
    const successes = ({ mock }: typeof received | typeof sent) => mock.results.filter(({ value }) => value).length;
    await expect.poll(() => Math.min(successes(received), successes(sent)), { timeout: 30_000 }).toBeGreaterThan(20);
    await expect.poll(() => nodes.every((node) => node.members().every(({ processId }) => processId))).toBe(true);
    expect(received.mock.results.length).toBeGreaterThan(successes(received));
  },
);
