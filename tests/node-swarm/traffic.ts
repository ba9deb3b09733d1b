/** Measures the traffic of a test pool on its simulated network, independently of the nodes' own metrics. */
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import type { Context } from "./checker.ts";

/** Starts a measurement. The result returns the bytes a second that a running member has sent since, on average, by UDP and TCP. */
export function meterTraffic(run: Context): () => number {
  const { world } = run.pool as MemoryPool;
  const sent = () => world.nodes.reduce((sum, { traffic }) => sum + traffic.bytesSent + traffic.streamBytesSent, 0);
  const [bytes, since] = [sent(), run.pool.now()];
  return () => Math.round((1000 * (sent() - bytes)) / (run.pool.now() - since) / run.nodes.length);
}
