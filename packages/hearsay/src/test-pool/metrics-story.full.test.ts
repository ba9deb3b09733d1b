/**
 * All metrics of a member of a busy pool, with their help texts, as they are recorded in `metrics-story.txt`. After an intended change,
 * `npm test -- story -u` writes the new ones.
 */

import { expect, test } from "vitest";
import { type HearsayNode, metricsText } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

async function all(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** Samples that depend on the seed. The recording shows only that they are above zero. */
const positive =
  /^\w*(_probes_|probe_failures|indirect_pings|suspicions_|packets_|bytes_total|streams_opened|push_pulls_|push_pull_age|pool_lag|rtt_seconds_(sum|count)|write_delay_seconds_sum|msg_(alive|suspect|dead)|tcp_connect|udp_|hearsay_connections|lamport_time\{clock="member)/;
/** Samples that depend on the seed and may be zero. */
const optional =
  /^\w*((rtt|write_delay)_seconds_bucket|confirmations|refutations|streams_accepted|tcp_accept|push_pull_failures|beacon)/;

function verdict(line: string, sample: string, value: string): string {
  if (optional.test(sample) && Number(value) >= 0) return `${sample} >= 0`;
  return positive.test(sample) && Number(value) > 0 ? `${sample} > 0` : line;
}

test("the metrics of a busy pool", async () => {
  const options = { keys: [Buffer.alloc(16, 1)], state: { syncIntervalMs: 500 }, flapDamping: true };
  const pool = await createTestPool({ nodes: ["a", "b", "c", "d"].map((name) => ({ ...options, name })), seed: 3 });
  const [a, b, c] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode];
  const news = a.channel("news").subscribe();
  await pool.until(news.ready);
  await a.state.set("load", 1);
  await b.shared.set("mode", "fast");
  await c.counter("hits").add(2);
  b.on("query", (query) => void query.respond("yes"));
  for (const name of ["deploy", "restart"]) await pool.until(c.userEvent(name, "v2"));
  await pool.until(all(a.query("load", "", { timeout: 500 })));
  await pool.advance("20s");
  await pool.until(b.channel("news").publish("hello"));
  pool.crash(3);
  await pool.advance("30s");
  await pool.restart(3);
  await pool.advance("10s");
  pool.partition([0]);
  // Heals before the suspicion can end in a death.
  await pool.until(() => a.members().some(({ state }) => state === "suspect"));
  pool.heal();
  await pool.advance("60s");
  // Timers of the test pool are never late, but this process is.
  const families = a.metrics({ serfNames: true }).filter(({ name }) => name !== "hearsay_event_loop_delay_seconds");
  const stats = a.stats();
  await pool.close();
  const values = Object.fromEntries(families.flatMap(({ samples }) => samples.map(({ name, value }) => [name, value])));
  expect(values).toMatchObject({
    hearsay_packets_sent_total: stats.packetsSent,
    hearsay_packets_received_total: stats.packetsReceived,
    hearsay_sent_bytes_total: stats.bytesSent,
    hearsay_received_bytes_total: stats.bytesReceived,
    hearsay_streams_opened_total: stats.streamsSent,
    hearsay_streams_accepted_total: stats.streamsReceived,
    hearsay_state_packets_sent_total: stats.statePacketsSent,
    hearsay_state_packets_received_total: stats.statePacketsReceived,
    hearsay_state_sent_bytes_total: stats.stateBytesSent,
    hearsay_state_received_bytes_total: stats.stateBytesReceived,
    memberlist_udp_sent: stats.bytesSent,
    memberlist_udp_received: stats.bytesReceived,
  });
  await expect(metricsText(families).replace(/^(\w\S*) (\S+)$/gm, verdict)).toMatchFileSnapshot("metrics-story.txt");
});
