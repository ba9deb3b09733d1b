/** Metrics of agents and nodes in one process, by `hearsay info -format=prometheus`. */
import { createServer } from "node:net";
import { createNode, metricsText } from "hearsay";
import { afterEach, expect, test, vi } from "vitest";
import { startNode } from "../../test/pool.ts";
import { agent, endAgents, failure, fetchWithToken, ok } from "../../test/running-agents.ts";
import { RPC_ERRORS } from "../rpc/messages/errors.ts";
import { encodeResponse } from "../rpc/messages/messages.ts";
import { agentMetricsText } from "./agent-metrics.ts";

afterEach(endAgents);

const sample = (text: string, name: string) => Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1]);

test("two nodes and an agent in one process count for themselves", async () => {
  const a = await agent("-node=a");
  await using b = await createNode({ name: "b", bind: "127.0.0.1:0", profile: "local", seeds: [a.gossip] });
  await using c = await createNode({ name: "c", bind: "127.0.0.1:0", profile: "local" });
  await c.userEvent("deploy");
  await c.userEvent("deploy");
  await expect.poll(() => b.members().length).toBe(2);
  await ok("event", `-rpc-addr=${a.rpc}`, "deploy");
  await expect.poll(() => sample(metricsText(b.metrics()), "hearsay_user_events_total")).toBe(1);
  const texts = [
    await ok("info", `-rpc-addr=${a.rpc}`, "-format=prometheus"),
    ...[b, c].map((node) => metricsText(node.metrics())),
  ];
  expect(texts.map((text) => sample(text, "hearsay_user_events_total"))).toEqual([1, 1, 2]);
  expect(texts.map((text) => sample(text, 'hearsay_members{status="alive"}'))).toEqual([2, 2, 1]);
  const [own] = texts;
  expect(own).toMatch(/^hearsay_build_info\{version="[\d.]+"\} 1$/m);
  expect(sample(own!, "hearsay_rpc_clients")).toBe(1);
  expect(sample(own!, "hearsay_rpc_connections_total")).toBe(2);
  expect(sample(own!, "hearsay_log_lines_lost_total")).toBe(0);
  expect(own).not.toContain("memberlist_");
});

test("only the HTTP API has the metrics of the process, which node_exporter does not accept from a text file", async () => {
  const a = await agent("-node=a", "-http-addr=127.0.0.1:0");
  await expect.poll(() => a.out).toMatch(/HTTP API at \S+/);
  const [, url] = /HTTP API at (\S+)/.exec(a.out)!;
  const scraped = await (await fetchWithToken(`${url}/metrics`)).text();
  expect(sample(scraped, "process_resident_memory_bytes")).toBeGreaterThan(1e7);
  const printed = await ok("info", `-rpc-addr=${a.rpc}`, "-format=prometheus");
  expect(printed).not.toContain("process_");
  expect(printed.match(/^# TYPE (?!process_).*/gm)).toEqual(scraped.match(/^# TYPE (?!process_).*/gm));
});

test("without a free file descriptor, the other metrics remain", async () => {
  const a = await agent("-node=a");
  using _ = vi.spyOn(process.memoryUsage, "rss").mockImplementation(() => {
    throw new Error("EMFILE");
  });
  expect(sample(await ok("info", `-rpc-addr=${a.rpc}`, "-format=prometheus"), "hearsay_rpc_clients")).toBe(1);
});

test("-serf-names adds the names of Serf and memberlist", async () => {
  const a = await agent("-node=a");
  const text = await ok("info", `-rpc-addr=${a.rpc}`, "-format=prometheus", "-serf-names");
  expect(text).toMatch(/^memberlist_health_score \d$/m);
  expect(sample(text, "agent_ipc_accept")).toBe(1);
  expect(await failure("info", `-rpc-addr=${a.rpc}`, "-serf-names")).toContain(
    "-serf-names requires -format=prometheus",
  );
});

test("an agent without metrics", async () => {
  // Accepts the handshake and the authentication, and knows no other command.
  const server = createServer((socket) => {
    let seq = 0n;
    socket.on("data", () => {
      socket.write(encodeResponse(seq, seq < 2n ? "" : RPC_ERRORS.unsupportedCommand));
      seq++;
    });
    socket.on("error", () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  expect(await failure("info", `-rpc-addr=127.0.0.1:${port}`, "-format=prometheus")).toBe(
    "Error querying agent: this agent has no metrics: it is running Serf; use -format=json",
  );
  await new Promise((resolve) => server.close(resolve));
});

test("each number has the value that its name says; times are in seconds", async () => {
  const numbers = {
    handlerEventsLost: 1,
    handlerEventsWaiting: 2,
    rpcClients: 3,
    rpcConnections: 4,
    rpcRequests: 5,
    logLinesLost: 6,
    reasons: [{ code: "clock-jump", severity: "warning", message: "" }] as const,
  };
  const node = await startNode("a");
  const textWith = (options: object) => agentMetricsText(node, numbers, options);
  expect(textWith({}).match(/^(# TYPE )?hearsay_health_reason.*/gm)).toEqual([
    "# TYPE hearsay_health_reason gauge",
    'hearsay_health_reason{code="clock-jump"} 1',
  ]);
  expect(textWith({})).not.toContain("agent_ipc");
  const cpu = vi.spyOn(process, "cpuUsage").mockReturnValue({ user: 1_500_000, system: 250_000 });
  const text = textWith({ serfNames: true });
  cpu.mockRestore();
  const names = [
    "hearsay_handler_events_lost_total",
    "hearsay_handler_events_waiting",
    "hearsay_rpc_clients",
    "hearsay_rpc_connections_total",
    "hearsay_rpc_requests_total",
    "hearsay_log_lines_lost_total",
    "agent_ipc_accept",
    "agent_ipc_command",
  ];
  expect(names.map((name) => sample(text, name))).toEqual([1, 2, 3, 4, 5, 6, 4, 5]);
  expect(sample(text, "process_cpu_seconds_total")).toBe(1.75);
  expect(sample(text, "process_start_time_seconds")).toBe(performance.timeOrigin / 1000);
  expect(sample(text, "process_resident_memory_bytes")).toBeGreaterThan(1e7);
});
