import { type OpenMetricsContentType, Registry } from "prom-client";
import { describe, expect, test } from "vitest";
import type { MetricFamily } from "../api/metric-api.ts";
import { registerMetrics } from "./register.ts";
import { metricsText } from "./text.ts";

class Source {
  readonly name: string;
  reads = 0;
  packets = 1;
  constructor(name: string) {
    this.name = name;
  }
  metrics(): readonly MetricFamily[] {
    this.reads++;
    const bucket = (le: string, value: number) => ({ name: "delay_seconds_bucket", labels: { le }, value });
    const drops = { name: "drops_total", labels: { reason: 'a "b"\\\n' }, value: 2 };
    return [
      { name: "packets_total", type: "counter", help: "Packets.", samples: [one("packets_total", this.packets)] },
      { name: "drops_total", type: "counter", help: "Drops.", samples: [drops] },
      {
        name: "delay_seconds",
        type: "histogram",
        help: "Delay.",
        samples: [bucket("0.1", 1), bucket("+Inf", 3), one("delay_seconds_sum", 0.5), one("delay_seconds_count", 3)],
      },
    ];
  }
}

const one = (name: string, value: number) => ({ name, labels: {}, value });

describe("prom-client", () => {
  test("a registry has the metrics of several nodes, with present values", async () => {
    const registry = new Registry();
    const [a, b] = [new Source("a"), new Source("b")];
    registerMetrics(a, registry);
    const remove = registerMetrics(b, registry);
    b.packets = 7;
    const text = await registry.metrics();
    expect(text).toContain('packets_total{node="a"} 1\npackets_total{node="b"} 7\n');
    expect(text).toContain('drops_total{node="a",reason="a \\"b\\"\\\\\\n"} 2\n');
    expect(text).toContain('delay_seconds_bucket{node="b",le="+Inf"} 3\n');
    expect(text).toContain('delay_seconds_sum{node="a"} 0.5\n');
    expect(text.match(/# TYPE packets_total counter/g)).toHaveLength(1);
    remove();
    expect(await registry.metrics()).not.toContain('node="b"');
  });

  test.each([Registry.PROMETHEUS_CONTENT_TYPE, Registry.OPENMETRICS_CONTENT_TYPE])(
    "after clear(), the registry has the nodes that are registered again: %s",
    async (type) => {
      const registry = new Registry<OpenMetricsContentType>();
      registry.setContentType(type as OpenMetricsContentType);
      const a = new Source("a");
      const removeOld = registerMetrics(a, registry);
      await registry.metrics();
      registerMetrics(new Source("b"), registry);
      registry.clear();
      registerMetrics(a, registry);
      registerMetrics(new Source("c"), registry);
      removeOld();
      const samples = (await registry.metrics()).match(/^packets_total.*/gm);
      expect(samples).toEqual(['packets_total{node="a"} 1', 'packets_total{node="c"} 1']);
    },
  );

  test("a metric that the program has removed stays removed", async () => {
    const registry = new Registry();
    registerMetrics(new Source("a"), registry);
    registry.removeSingleMetric("packets_total");
    registerMetrics(new Source("b"), registry);
    expect(await registry.metrics()).not.toContain("packets_total");
    expect(await registry.metrics()).toContain('drops_total{node="b"');
  });

  test("a scrape reads each node once", async () => {
    const registry = new Registry();
    const source = new Source("a");
    registerMetrics(source, registry);
    const before = source.reads;
    await registry.metrics();
    await registry.getMetricsAsJSON();
    expect(source.reads - before).toBe(2);
  });

  test("OpenMetrics, default labels and a reset", async () => {
    const registry = new Registry<OpenMetricsContentType>();
    registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
    registry.setDefaultLabels({ app: "x" });
    registerMetrics(new Source("a"), registry);
    registry.resetMetrics();
    const text = await registry.metrics();
    expect(text).toContain("# TYPE packets counter\n");
    expect(text).toContain('packets_total{node="a",app="x"} 1\n');
    expect(text.endsWith("# EOF\n")).toBe(true);
  });
});

test("the text format", () => {
  expect(metricsText(new Source("a").metrics())).toBe(`# HELP packets_total Packets.
# TYPE packets_total counter
packets_total 1
# HELP drops_total Drops.
# TYPE drops_total counter
drops_total{reason="a \\"b\\"\\\\\\n"} 2
# HELP delay_seconds Delay.
# TYPE delay_seconds histogram
delay_seconds_bucket{le="0.1"} 1
delay_seconds_bucket{le="+Inf"} 3
delay_seconds_sum 0.5
delay_seconds_count 3
`);
  const odd = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN].map((value) => one("x", value));
  expect(metricsText([{ name: "x", type: "gauge", help: "a\\b\nc", samples: odd }])).toBe(
    "# HELP x a\\\\b\\nc\n# TYPE x gauge\nx +Inf\nx -Inf\nx NaN\n",
  );
  expect(metricsText([{ name: "x", type: "gauge", help: "", samples: [] }])).toBe("");
});
