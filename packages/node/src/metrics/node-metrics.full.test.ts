/** Metrics of nodes with real sockets, in this thread and isolated. */

import { rolloutMetricSpecs } from "@hearsay/fleet/rollouts/node/progress/metrics";
import type { HearsayNode } from "hearsay/api";
import { afterEach, describe, expect, test } from "vitest";
import { channelMetricSpecs } from "../../../features/src/channels/node/metrics.ts";
import { createMemberlist } from "../memberlist.ts";
import { features } from "../testing/all-features.ts";
import { until } from "../testing/fake-machine.ts";
import { Nodes, outcome, variants } from "../testing/variants.ts";
import { nodeMetricSpecs } from "./node-metrics.ts";
import { metricsText } from "./text.ts";

test("a member of a raw pool", async () => {
  const start = (name: string, seeds: readonly string[] = []) =>
    createMemberlist({
      name,
      bind: "127.0.0.1:0",
      profile: "local",
      config: { probeIntervalMs: 200, probeTimeoutMs: 80 },
      seeds,
    });
  await using a = await start("a");
  await using b = await start("b", [`127.0.0.1:${a.port}`]);
  const sample = (name: string) =>
    metricsText(a.metrics())
      .split("\n")
      .find((line) => line.startsWith(`${name} `));
  await until(() => Number(sample("hearsay_probe_rtt_seconds_count")?.split(" ")[1]) > 0, "an answered probe");
  expect(sample('hearsay_members{status="alive"}')).toBe('hearsay_members{status="alive"} 2');
  expect(sample('hearsay_member_events_total{event="join"}')).toBe('hearsay_member_events_total{event="join"} 2');
  expect(sample('hearsay_queue_length{queue="message"}')).toBe('hearsay_queue_length{queue="message"} 0');
  await b.close();
  await until(() => sample('hearsay_members{status="failed"}')!.endsWith(" 1"), "a failure");
  expect(sample('hearsay_member_events_total{event="failed"}')).toBe('hearsay_member_events_total{event="failed"} 1');
  const known = nodeMetricSpecs(features).map(({ name }) => name);
  expect(a.metrics().filter(({ name }) => !known.includes(name))).toEqual([]);
});

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  const value = (node: HearsayNode, name: string, label?: string) => {
    const samples = node.metrics().flatMap((family) => family.samples);
    return samples.find((sample) => sample.name === name && (!label || Object.values(sample.labels).includes(label)))
      ?.value;
  };

  here("counters, gauges and histograms", async () => {
    const [a] = await nodes.pool(["a", "b"]);
    await until(() => value(a, "hearsay_probe_rtt_seconds_count")! > 1, "answered probes");
    expect(a.metrics().map(({ name }) => name)).toEqual(
      [...nodeMetricSpecs(features), ...channelMetricSpecs(), ...rolloutMetricSpecs].map(({ name }) => name),
    );
    expect(value(a, "hearsay_members", "alive")).toBe(2);
    expect(value(a, "hearsay_probes_total")).toBeGreaterThan(1);
    expect(value(a, "hearsay_probe_rtt_seconds_sum")).toBeGreaterThan(0);
    expect(value(a, "hearsay_event_loop_delay_seconds_count")).toBeGreaterThan(0);
    expect(value(a, "hearsay_push_pull_age_seconds")).toBeLessThan(120);
  });

  here("names of Serf only on request", async () => {
    const a = await nodes.start("a");
    const names = (options?: { readonly serfNames?: boolean }) => a.metrics(options).map(({ name }) => name);
    expect(names()).not.toContain("serf_events");
    expect(names({ serfNames: true })).toContain("serf_events");
    expect(await outcome(async () => a.metrics({ serfNames: 1 as unknown as boolean }))).toBe("BAD_OPTION");
  });
});
