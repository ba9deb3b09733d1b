/**
 * Prometheus reads the metrics of five agents for some seconds, with the configurations of docs/production/metrics.md.
 * HEARSAY_SCRAPE_SECONDS=60 lets it read for a minute:
 * `HEARSAY_SCRAPE_SECONDS=60 npm test -- --project interop metrics`.
 */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { agentMetricSpecs } from "../../packages/agent/src/metrics/agent-metrics.ts";
import { nodeMetricSpecs } from "../../packages/node/src/metrics/node-metrics.ts";
import { features } from "../../packages/node/src/testing/all-features.ts";
import { freePort } from "../../tests/loopback.ts";
import { type Agent, launch, mayEnd, mendedMs, Pool, prometheus, runCli, sleep, waitFor } from "../harness.ts";
import { startProgram } from "./program.ts";

const seconds = Number(process.env.HEARSAY_SCRAPE_SECONDS ?? 15);
const httpPort = 7374;
const token = "the-token-of-these-agents";

interface Series {
  readonly metric: Readonly<Record<string, string>>;
  /** Of an instant vector. */
  readonly value?: readonly [time: number, value: string];
  /** Of a range vector. */
  readonly values?: readonly (readonly [time: number, value: string])[];
}

describe.skipIf(prometheus === undefined)("metrics read by Prometheus", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-prometheus-"));
  const pool = new Pool("metrics");
  let agents: readonly Agent[] = [];
  let server = "";
  let program: Awaited<ReturnType<typeof startProgram>> | undefined;

  beforeAll(async () => {
    const settings = join(folder, "agent.json");
    writeFileSync(settings, JSON.stringify({ http_metrics_token: token }));
    const start = (seed?: Agent) => {
      const { name, address } = pool.place("agent");
      const flags = [`-http-addr=${address}:${httpPort}`, "-beacon-interval=500ms", "-profile=local"];
      flags.push(`-config-file=${settings}`);
      // Some metrics are about bridges to other zones.
      flags.push(
        "-tag=zone=eu",
        `-tag=metrics.port=${httpPort}`,
        "-region=europe",
        `-retry-join-wan=${seed?.address ?? address}`,
      );
      // With this profile, `-join` ends the agent if the seed needs more than a second.
      if (seed) flags.push(`-retry-join=${seed.gossip}`, "-retry-interval=1s");
      return pool.hearsay({ name, address, flags });
    };
    const first = await start();
    agents = [first, ...(await Promise.all([1, 2, 3, 4].map(() => start(first))))];
    // An agent answers RPC before it listens for HTTP.
    await waitFor(() => agents.every(({ output }) => output.includes("HTTP API at")));
    const isComplete = async () => {
      const pages = await Promise.all(agents.map((agent) => page(agent)));
      return pages.every((text) => text.includes(`\nhearsay_members{status="alive"} ${agents.length}\n`));
    };
    await waitFor(isComplete);
    server = await startPrometheus();
    await cause();
  });

  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    await program?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** The scrape job of the page that has this text, with the addresses and the token file of this test. */
  function documentedJob(text: string) {
    const page = readFileSync(new URL("../../docs/production/metrics.md", import.meta.url), "utf8");
    const yaml = [...page.matchAll(/^```yaml\n(.*?)^```/gms)].find(([block]) => block.includes(text))![1]!;
    const local = yaml
      .replaceAll(/10\.0\.0\.(\d+)/g, (_, host) => agents[host - 1]!.address)
      .replaceAll("/etc/prometheus", folder);
    return parse(local).scrape_configs[0];
  }

  async function startPrometheus(): Promise<string> {
    const config = join(folder, "prometheus.json");
    writeFileSync(join(folder, "hearsay-token"), token);
    const found = documentedJob("http_sd_configs");
    const [discovery] = found.http_sd_configs;
    const byTags = {
      job_name: "tags",
      scrape_interval: "1h",
      http_sd_configs: agents.slice(0, 2).map(({ address }) => ({
        ...discovery,
        url: `http://${address}:${httpPort}/v1/targets?port-tag=metrics.port&tag=zone=eu`,
      })),
      relabel_configs: [
        { source_labels: ["__meta_hearsay_name", "__meta_hearsay_tag_metrics_port"], target_label: "member" },
      ],
    };
    program = await startProgram();
    const ofProgram = { job_name: "program", static_configs: [{ targets: [program.address] }] };
    const jobs = [found, { ...documentedJob("static_configs"), job_name: "static" }, byTags, ofProgram];
    // YAML contains JSON.
    writeFileSync(config, JSON.stringify({ global: { scrape_interval: "1s" }, scrape_configs: jobs }));
    const address = `127.0.0.1:${await freePort("127.0.0.1")}`;
    const child = pool.run([
      prometheus!,
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(folder, "data")}`,
      `--web.listen-address=${address}`,
    ]);
    let output = "";
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (output += data));
    const isReady = async () => (await fetch(`http://${address}/-/ready`).catch(() => undefined))?.ok === true;
    await waitFor(isReady, mendedMs, () => output);
    return address;
  }

  /** Lets Prometheus read, and causes what some metrics need: writes, an event, and a packet that cannot be read. */
  async function cause(): Promise<void> {
    const [a, b] = agents as [Agent, Agent];
    const socket = createSocket("udp4");
    socket.send(Uint8Array.of(255, 1, 2), a.port, a.address, () => socket.close());
    await runCli("hearsay", ["event", `-rpc-addr=${a.rpc}`, "deploy"]);
    for (let i = 0; i < 5; i++) {
      await sleep(seconds * 200);
      await runCli("hearsay", ["state", "set", "-shared", `-rpc-addr=${b.rpc}`, "number", String(i)]);
    }
    // On a busy machine Prometheus misses some of its reads.
    const now = Date.now() / 1000;
    const isRead = async () => {
      const latest = await query(`(up{job="hearsay"} == 1) and (timestamp(up{job="hearsay"}) > ${now})`);
      const often = await query(`sum_over_time(up{job="hearsay"}[1h]) > ${seconds / 2}`);
      return latest.length === agents.length && often.length === agents.length;
    };
    await waitFor(isRead, mendedMs, () => "Prometheus cannot read the agents");
  }

  async function query(text: string): Promise<readonly Series[]> {
    const answer = await fetch(`http://${server}/api/v1/query?${new URLSearchParams({ query: text })}`);
    const { data, error } = (await answer.json()) as { data?: { result: readonly Series[] }; error?: string };
    if (data === undefined) throw new Error(`${text}: ${error}`);
    return data.result;
  }

  const page = async ({ address }: Agent, more = "") =>
    (
      await fetch(`http://${address}:${httpPort}/metrics${more}`, { headers: { authorization: `Bearer ${token}` } })
    ).text();

  test("Prometheus has found all agents, with their names, by asking one", async () => {
    const found = (await query('up{job="hearsay"}')).map(({ metric }) => metric.instance);
    expect(found.sort()).toEqual(agents.map(({ name }) => name).sort());
  });

  test("Prometheus scrapes the static targets", async () => {
    await waitFor(async () => (await query('up{job="static"} == 1')).length === 2);
  });

  test("tags select targets and ports, and two agents' lists give each target once", async () => {
    const answer = await fetch(`http://${server}/api/v1/targets`);
    const { data } = (await answer.json()) as { data: { activeTargets: { labels: Series["metric"] }[] } };
    const found = data.activeTargets.flatMap(({ labels: { job, instance, member } }) =>
      job === "tags" ? `${instance} ${member}` : [],
    );
    expect(found.sort()).toEqual(
      agents.map(({ address, name }) => `${address}:${httpPort} ${name};${httpPort}`).sort(),
    );
  });

  test("every agent has every metric", async () => {
    const found = new Map<string, Set<string>>();
    for (const { metric } of await query('last_over_time({job="hearsay"}[1h])')) {
      const { __name__: name = "", instance = "" } = metric;
      found.set(name, (found.get(name) ?? new Set()).add(instance));
    }
    for (const { name, type } of [...nodeMetricSpecs(features), ...agentMetricSpecs]) {
      if (name === "hearsay_ticket_remaining_seconds") {
        expect(found.has(name), "these agents have no ticket").toBe(false);
        continue;
      }
      // A healthy agent has no sample. tests/monitoring/lasting-reasons.slow.test.ts checks this metric.
      if (name === "hearsay_health_reason") continue;
      const series = type === "histogram" ? `${name}_count` : name;
      // Only agents that have dropped a message have this one.
      const least = name === "hearsay_dropped_messages_total" ? 1 : agents.length;
      expect(found.get(series)?.size ?? 0, series).toBeGreaterThanOrEqual(least);
    }
  });

  test("no series comes twice, and counters only rise", async () => {
    for (const agent of agents) {
      const lines = (await page(agent, "?serf-names=true")).split("\n").filter((line) => /^\w/.test(line));
      const series = lines.map((line) => line.slice(0, line.lastIndexOf(" ")));
      expect(series.length).toBeGreaterThan(100);
      expect(new Set(series).size).toBe(series.length);
    }
    const counters = await query('{job="hearsay",__name__=~".+_(total|count|sum|bucket)"}[5m]');
    expect(counters.length).toBeGreaterThan(200);
    for (const { metric, values = [] } of counters) {
      const numbers = values.map(([, value]) => Number(value));
      expect(numbers, JSON.stringify(metric)).toEqual(numbers.toSorted((a, b) => a - b));
    }
    const longest = Math.max(...counters.map(({ values = [] }) => values.length));
    expect(longest).toBeGreaterThan(seconds / 2);
  });

  test("promtool has no complaint", async () => {
    const child = mayEnd(launch([join(dirname(prometheus!), "promtool"), "check", "metrics"]));
    let output = "";
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (output += data));
    child.stdin!.end(await page(agents[0]!));
    const [code] = await once(child, "close");
    expect(`${code} ${output}`).toBe("0 ");
  });

  test("each query of the dashboard returns numbers", async () => {
    const text = readFileSync(new URL("../../deploy/grafana.json", import.meta.url), "utf8");
    const dashboard = JSON.parse(text) as { panels: readonly { targets?: readonly { expr: string }[] }[] };
    const queries = dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
    expect(queries.length).toBeGreaterThan(25);
    for (const expr of queries) {
      const result = await query(expr.replaceAll("$__rate_interval", "1m").replaceAll("$instance", ".*"));
      const numbers = result.map(({ value }) => Number(value?.[1])).filter(Number.isFinite);
      expect(numbers.length, expr).toBeGreaterThan(0);
    }
  });
});
