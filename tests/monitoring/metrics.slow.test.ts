/** The metrics of nodes in a simulated pool, and their names in the page, the dashboard and the code. */

import { readFileSync } from "node:fs";
import type { HearsayNode, MetricFamily } from "hearsay";
import { expect, test } from "vitest";
import { agentMetricSpecs } from "../../packages/agent/src/metrics/agent-metrics.ts";
import { cacheMetricSpecs } from "../../packages/features/src/cache/node/create-cache.ts";
import { channelMetricSpecs } from "../../packages/features/src/channels/node/metrics.ts";
import { rateLimitMetricSpecs } from "../../packages/features/src/rate-limit/node/node-counts.ts";
import { requestMetricSpecs } from "../../packages/features/src/requests/node/feature.ts";
import { jobMetricSpecs } from "../../packages/features/src/schedule/node/metrics.ts";
import { socketIoMetricSpecs } from "../../packages/features/src/socket-io/node/metrics.ts";
import { rolloutMetricSpecs } from "../../packages/fleet/src/rollouts/node/progress/metrics.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";
import type { MetricSpec } from "../../packages/node/src/metrics/metric-table.ts";
import { nodeMetricSpecs } from "../../packages/node/src/metrics/node-metrics.ts";
import { serfMetricSpecs } from "../../packages/node/src/metrics/serf-names.ts";
import { features } from "../../packages/node/src/testing/all-features.ts";

const file = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const specs: readonly MetricSpec<never>[] = [
  ...nodeMetricSpecs(features),
  ...rolloutMetricSpecs,
  ...channelMetricSpecs(),
  ...socketIoMetricSpecs(),
  ...requestMetricSpecs,
  ...rateLimitMetricSpecs,
  ...cacheMetricSpecs,
  ...jobMetricSpecs,
  ...agentMetricSpecs,
];

/** The values of all samples by name, and by the value of their label if they have one. */
function valuesOf(families: readonly MetricFamily[]): Readonly<Record<string, number>> {
  const samples = families.flatMap((family) => family.samples);
  return Object.fromEntries(
    samples.map(({ name, labels, value }) => [[name, ...Object.values(labels)].join(" "), value]),
  );
}

test("a pool with a crash, an event, a write and beacons", async () => {
  await using pool = await createTestPool({ nodes: Array.from({ length: 5 }, () => ({ beaconIntervalMs: 1000 })) });
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const before = valuesOf(a.metrics());
  await pool.until(b.userEvent("deploy"));
  await pool.until(b.shared.set("key", 1));
  await pool.advance("30s");
  pool.crash(4);
  await pool.until(() => a.members().some(({ status }) => status === "failed"));
  await pool.advance("5s");
  const values = valuesOf(a.metrics({ serfNames: true }));
  expect(values).toMatchObject({
    "hearsay_members alive": 4,
    "hearsay_members failed": 1,
    "hearsay_member_events_total failed": 1,
    hearsay_deaths_total: 1,
    hearsay_members_suspected: 0,
    hearsay_user_events_total: 1,
    "memberlist_node_instances dead": 1,
    "serf_queue_Event 0.99": 0,
    serf_member_failed: 1,
  });
  expect(values.hearsay_probes_total).toBeGreaterThan(25);
  expect(values.hearsay_probe_rtt_seconds_count).toBeGreaterThan(20);
  expect(values["hearsay_probe_rtt_seconds_bucket +Inf"]).toBe(values.hearsay_probe_rtt_seconds_count);
  expect(values.hearsay_state_write_delay_seconds_count).toBe(1);
  expect(values.hearsay_state_write_delay_seconds_sum).toBeLessThan(1);
  expect(values.hearsay_beacon_delay_seconds_count).toBeGreaterThan(4);
  expect(values.hearsay_beacon_delay_seconds_count).toBeLessThanOrEqual(values.hearsay_beacon_receivers_total!);
  const perBeacon = values.hearsay_beacon_delay_seconds_sum! / values.hearsay_beacon_delay_seconds_count!;
  expect(perBeacon).toBeGreaterThan(0.001);
  expect(perBeacon).toBeLessThan(1);
  const counters = specs.filter(({ type }) => type === "counter").map(({ name }) => name);
  for (const name of counters) expect(values[name] ?? 0, name).toBeGreaterThanOrEqual(before[name] ?? 0);
  // Each node counts for itself.
  expect(valuesOf(b.metrics()).hearsay_packets_sent_total).not.toBe(values.hearsay_packets_sent_total);
});

test.each([1, 5])(
  "memberlist_node_instances forgets dead and left members as memberlist does: %i stay",
  async (stay) => {
    await using pool = await createTestPool(stay + 3);
    const [a, leaver] = pool.nodes as [HearsayNode, HearsayNode];
    const instances = () => {
      const values = valuesOf(a.metrics({ serfNames: true }));
      return ["alive", "suspect", "dead", "left"].map((state) => values[`memberlist_node_instances ${state}`]);
    };
    pool.crash(2);
    pool.crash(3);
    await pool.until(() => a.members().filter(({ status }) => status === "failed").length === 2);
    await pool.until(leaver.leave());
    await pool.until(() => a.member(leaver.name)?.status === "left");
    expect(instances()).toEqual([stay, 0, 2, 1]);
    await pool.advance("45s");
    expect(instances()).toEqual([stay, 0, 0, 0]);
    expect(valuesOf(a.metrics())).toMatchObject({ "hearsay_members failed": 2, "hearsay_members left": 1 });
  },
);

test("the age of a broadcast that cannot be sent", async () => {
  await using pool = await createTestPool(1);
  const [a] = pool.nodes as [HearsayNode];
  await pool.until(a.userEvent("waiting"));
  await pool.advance("10s");
  const values = valuesOf(a.metrics());
  expect(values["hearsay_queue_length event"]).toBe(1);
  expect(values["hearsay_queue_age_seconds event"]).toBeCloseTo(10, 0);
  // Without any exchange, this is the age of the node, which includes the 2 s in which the pool has settled.
  expect(values.hearsay_push_pull_age_seconds).toBeCloseTo(12, 0);
});

test("names follow Prometheus' conventions", () => {
  const names = [...specs, ...serfMetricSpecs()].map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const { name, type, help } of specs) {
    expect(name).toMatch(/^(hearsay|process)(_[a-z]+)+$/);
    expect(name.endsWith("_total"), name).toBe(type === "counter");
    if (type === "histogram") expect(name).toMatch(/_seconds$/);
    expect(help, name).toMatch(/^[A-Z1].*\.$/);
  }
});

test("docs/production/metrics.md has a row for each metric", () => {
  const rows = file("docs/production/metrics.md")
    .split("\n")
    .filter((line) => /^\| `(hearsay|process)_/.test(line))
    .map((line) => line.split("|").map((cell) => cell.trim().replaceAll("`", "")));
  const inCode = specs.map((spec) => {
    const labels = "labels" in spec ? spec.labels.join(", ") : (spec.label ?? "");
    return [spec.name, spec.type, labels, spec.help.replaceAll("`", "")];
  });
  expect(rows.map((cells) => cells.slice(1, 5)).sort()).toEqual(inCode.sort());
});

test("packages/node/README.md names each metric of Serf and memberlist", () => {
  for (const { name } of serfMetricSpecs()) expect(file("packages/node/README.md")).toContain(`\`${name}\``);
});

test("the dashboard names only metrics of the code", () => {
  const known = specs.flatMap(({ name, type }) => (type === "histogram" ? `${name}_bucket` : name));
  const dashboard = file("deploy/grafana.json");
  const used = new Set(dashboard.match(/\b(hearsay|process)_\w+/g));
  expect(used.size).toBeGreaterThanOrEqual(30);
  expect([...used].filter((name) => !known.includes(name))).toEqual([]);
});
