/** A test pool for tests of the delay and the traffic of replicated keys. */
import { Rng } from "@hearsay/core";
import type { HearsayNode, NodeOptions } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { onTestFinished } from "vitest";
import { heldKeys } from "./replica.ts";

export const maps = ["state", "shared"] as const;
export type MapName = (typeof maps)[number];

/** Starts a pool without compression. `options` has the settings of single nodes, by index. */
export async function keyPool(size: number, options: Record<number, NodeOptions> = {}, seed?: number) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const nodes = Array.from({ length: size }, (_, i) => ({ compression: false, logger, ...options[i] }));
  const pool = await createTestPool({ nodes, ...(seed && { seed }) });
  onTestFinished(() => pool.close());
  await pool.advance("5s");
  const writer = pool.nodes[0]!;
  const rng = new Rng(1);
  let written = 0;
  return {
    pool,
    writer,
    warnings,
    logger,
    /** Writes new keys. */
    async write(map: MapName, count: number, bytes: number, node = writer) {
      for (let i = 0; i < count; i++)
        await node[map].set(`key/${written++}`, new Uint8Array(bytes).fill(rng.below(256)));
    },
    /** The number of the first node's own keys, or of shared keys, that a node holds. */
    countAt: (node: HearsayNode, map: MapName) => (map === "state" ? node.state.of(writer.name) : node.shared).count(),
    /** The same number after the first node's leave, which hides its own keys. */
    inheritedAt: (node: HearsayNode, map: MapName) =>
      map === "state" ? heldKeys(node, writer.name) : node.shared.count(),
    /** Returns a function that gives the traffic since this call, of these nodes together. */
    meter(measured: readonly HearsayNode[] = pool.nodes) {
      const before = measured.map(trafficOf);
      return (field: keyof ReturnType<typeof trafficOf>) =>
        measured.reduce((sum, node, i) => sum + trafficOf(node)[field] - before[i]![field], 0);
    },
  };
}

function trafficOf(node: HearsayNode) {
  const { stateBytesSent, statePacketsSent, streamsSent } = node.stats();
  const metrics = node.metrics();
  const streamBytes = (way: "sent" | "received") =>
    metrics.find(({ name }) => name.startsWith(`hearsay_stream_${way}_bytes`))!.samples[0]!.value;
  return {
    stateBytesSent,
    statePacketsSent,
    streamsSent,
    streamBytesSent: streamBytes("sent"),
    streamBytesReceived: streamBytes("received"),
  };
}
