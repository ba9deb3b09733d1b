/** An agent with a node of a test pool: what it asks of the node, how parts that fail end it, and what remains when it is closed. */
import { once } from "node:events";
import { get } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { json } from "node:stream/consumers";
import type { CallOptions, HearsayNode, NodeOptions } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loopback } from "../../../../tests/loopback.ts";
import { until } from "../../../node/src/testing/fake-machine.ts";
import { suspendCloseLimits } from "../../test/close-limits.ts";
import { type ConfigLayer, mergeConfig, program } from "../../test/composed.ts";
import { memberRecord, showMembers } from "../../test/members.ts";
import { AgentPool, startNode } from "../../test/pool.ts";
import { withoutWaits } from "../../test/sleeps.ts";
import { parseHandlerSpec } from "../config/handler-spec.ts";
import { AgentLog } from "../log/agent-log.ts";
import { RpcClient } from "../rpc/client/client.ts";
import { RpcServer } from "../rpc/server.ts";
import { Agent } from "./agent.ts";

let pool: AgentPool;
let node: HearsayNode;
let agent: Agent | undefined;
let given: NodeOptions;
let text: string;
beforeEach(async () => {
  pool = await AgentPool.start("me", "n2");
  node = pool.node;
  text = "";
});
afterEach(async () => {
  vi.restoreAllMocks();
  await agent?.close();
  agent = undefined;
});

const config = (layer: ConfigLayer) =>
  mergeConfig([{ nodeName: "me", rpcAddr: "127.0.0.1:0", insecure: true, ...layer }]);

async function start(layer: ConfigLayer = {}): Promise<Agent> {
  const write = (line: string) => void (text += line);
  const log = new AgentLog({ level: "INFO", format: "text", write });
  log.open();
  const createNode: typeof program.createNode = async (options) => {
    given = options;
    return node;
  };
  agent = await Agent.start(config(layer), [], log, { ...program, createNode });
  return agent;
}

test("closing the agent ends its calls of the node, and lets the node hand its writes over", async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const note = (options: unknown) => void signals.push((options as CallOptions | undefined)?.signal);
  vi.spyOn(node, "join").mockImplementation(async (_, ...rest: unknown[]) => {
    note(rest[0]);
    return { contacted: 1, failures: [] };
  });
  vi.spyOn(node, "forceLeave").mockImplementation(async (_, options) => note(options));
  vi.spyOn(node, "setTags").mockImplementation(async (_, ...rest: unknown[]) => note(rest[0]));
  const started = await start();
  await started.join(["10.0.0.2:7946"], false);
  await started.forceLeave("n2", false);
  await started.changeTags({ a: "1" }, []);
  expect(signals.map((signal) => signal?.aborted)).toEqual([false, false, false]);
  const close = vi.spyOn(node, "close").mockImplementation(async () => note(given));
  await started.close();
  expect(close).toHaveBeenCalledOnce();
  expect(signals.map((signal) => signal?.aborted)).toEqual([true, true, true, false]);
});

test("many commands at the same time cause no warning about a leak", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  vi.spyOn(node, "forceLeave").mockImplementation(async (_, options) => {
    options?.signal?.addEventListener("abort", () => {});
  });
  const started = await start();
  await Promise.all(Array.from({ length: 20 }, () => started.forceLeave("n2", false)));
  expect(warn.mock.calls).toEqual([]);
});

test.each([
  [false, "missed"],
  [true, true],
] as const)("-replay=%s: joins of configured addresses", async (replayOnJoin, replay) => {
  const join = vi.spyOn(node, "join");
  const started = await start({ retryJoin: ["10.0.0.2:7946"], replayOnJoin });
  await expect.poll(() => text).toContain("Join completed. Synced with 1 initial agents");
  expect(join.mock.calls).toEqual([[["10.0.0.2:7946"], { replay, signal: expect.any(AbortSignal) }]]);
  expect(started.configuredReplay).toBe(replay);
});

test("-retry-join waits between its attempts, and names the problem", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  const failures = [{ address: "n9:1", error: "no\nanswer" }];
  const join = vi.spyOn(node, "join").mockResolvedValue({ contacted: 0, failures });
  const started = await start({ retryJoin: ["n9:1"], retryMaxAttempts: 2, retryIntervalMs: 90_000 });
  const problem = "Failed to join n9:1: no; answer";
  expect(await started.ended).toEqual({ type: "failed", message: `gave up joining after 3 attempts: ${problem}` });
  expect(text).toContain(`Join failed: ${problem}; trying again in 1m30s\n`);
  expect([join.mock.calls.length, waits]).toEqual([3, [90_000, 90_000]]);
});

test("an error of the node ends the agent, which is not live any more", async () => {
  const started = await start();
  expect(started.health().live).toBe(true);
  node.emit("error", new Error("the gossip port is gone"));
  expect(await started.ended).toEqual({ type: "failed", message: "the gossip port is gone" });
  expect(started.health()).toMatchObject({
    live: false,
    reasons: [{ message: expect.stringContaining("port is gone") }],
  });
});

test("the configuration in force: a reload changes some settings only", async () => {
  const started = await start({ label: "a", tags: { a: "1" } });
  const changed: ConfigLayer = {
    logLevel: "DEBUG",
    leaveOnTerminate: true,
    skipLeaveOnInterrupt: true,
    tags: { b: "2" },
    eventHandlers: [parseHandlerSpec("user=x")],
  };
  await started.reload(config({ ...changed, label: "b", rpcAuth: "token", retryMaxAttempts: 7 }));
  expect(started.config).toEqual(config({ label: "a", retryMaxAttempts: 7, ...changed }));
});

test.each([
  [
    "EADDRINUSE",
    "127.0.0.1:0 is in use by another process; stop that process, or use another port (0 picks a free one)",
  ],
  ["EADDRNOTAVAIL", "127.0.0.1:0 is not an address of this machine"],
  ["ENOTFOUND", "127.0.0.1:0 cannot be resolved"],
  ["EAI_AGAIN", "127.0.0.1:0 cannot be resolved"],
  ["EACCES", "cannot listen on 127.0.0.1:0: permission denied; use a port above 1023"],
  ["EMFILE", "cannot listen on 127.0.0.1:0: too many files"],
])("the RPC server cannot start: %s", async (code, problem) => {
  vi.spyOn(RpcServer, "listen").mockRejectedValue(Object.assign(new Error("too many files"), { code }));
  await expect(start()).rejects.toThrow(`-rpc-addr: ${problem}`);
  expect(pool.calls).toEqual([["close"]]);
});

test("the HTTP server cannot start: nothing else remains", async () => {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve));
  const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  const problem = `-http-addr: ${address} is in use by another process; stop that process, or use another port`;
  await expect(start({ httpAddr: address })).rejects.toThrow(problem);
  other.close();
  expect([pool.calls, node.eventNames()]).toEqual([[["close"]], ["error"]]);
});

test("a closed agent leaves no listeners and servers", async () => {
  const started = await start({ rpcAddr: `${loopback}:0`, httpAddr: `${loopback}:0` });
  const port = Number(started.rpcAddress.split(":")[1]);
  const ask = () =>
    Promise.allSettled([fetch(`${started.httpUrl}/livez`), RpcClient.connect({ host: loopback, port })]);
  expect(await ask()).toMatchObject([{ status: "fulfilled" }, { status: "fulfilled" }]);
  await started.close();
  expect(node.eventNames()).toEqual(["error"]);
  expect(await ask()).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
});

test("a client that still reads an answer over HTTP gets the rest, and does not delay the end of the node", async () => {
  // More than the system buffers for a connection.
  const large = Array.from({ length: 140 }, (_, i) => memberRecord(`x${i}`, { tags: { a: "x".repeat(100_000) } }));
  showMembers(node, [...node.members(), ...large]);
  const started = await start({ httpAddr: `${loopback}:0`, httpToken: "sesame" });
  const headers = { authorization: "Bearer sesame" };
  const [response] = await once(get(`${started.httpUrl}/v1/members`, { headers }), "response");
  suspendCloseLimits();
  const close = vi.spyOn(node, "close");
  const closed = started.close();
  await until(() => close.mock.calls.length === 1, "the end of the node");
  const { members } = (await json(response)) as { readonly members: readonly unknown[] };
  expect(members).toHaveLength(142);
  await closed;
});

test("metrics of the RPC server", async () => {
  const started = await start();
  const [host, port] = started.rpcAddress.split(":") as [string, string];
  await using client = await RpcClient.connect({ host, port: Number(port) });
  await client.members();
  await (await RpcClient.connect({ host, port: Number(port) })).close();
  const counts = async () => {
    const metrics = await started.metrics();
    return ["clients", "connections_total", "requests_total"].map((name) =>
      Number(new RegExp(`^hearsay_rpc_${name} (\\S+)`, "m").exec(metrics)?.[1]),
    );
  };
  // A handshake is a request, too.
  await expect.poll(counts).toEqual([1, 2, 3]);
});

test("discovery gets the settings, and joins what it finds", async () => {
  const discovery = await import("../discovery/discovery.ts");
  const dispose = vi.fn(async () => {});
  const begin = vi.spyOn(discovery, "startDiscovery").mockResolvedValue({ [Symbol.asyncDispose]: dispose });
  const started = await start({ discover: "c", bind: "127.0.0.1:0", interfaceName: "lo", mdnsDisableIpv6: true });
  const [options] = begin.mock.calls[0]!;
  expect(options).toMatchObject({
    cluster: "c",
    nodeName: "me",
    address: "10.0.0.1",
    port: 7946,
    interfaceName: "lo",
    ipv4: true,
    ipv6: false,
  });
  // One is reached, one belongs to a member that is alive, one must be tried again.
  showMembers(node, [...node.members(), memberRecord("n3", { address: "10.0.0.3" })]);
  expect(await options.onFound(["10.0.0.2:7946", "10.0.0.3:7946", "10.0.0.4:7946"])).toEqual(["10.0.0.4:7946"]);
  await started.close();
  expect([dispose.mock.calls.length, options.signal?.aborted]).toEqual([1, true]);
  node = await startNode("me");
  await start({ discover: "c", interfaceName: "lo", mdnsInterface: "eth7", mdnsDisableIpv4: true });
  expect(begin.mock.calls[1]![0]).toMatchObject({ interfaceName: "eth7", ipv4: false, ipv6: true });
});

test("a new agent deletes the temporary files of agents that were killed", async () => {
  const leftovers = await import("@hearsay/node/disk/temporary-folder");
  const remove = vi.spyOn(leftovers, "removeLeftovers").mockResolvedValue();
  await start();
  await expect.poll(() => remove.mock.calls.length).toBe(1);
});

test("an agent that waits for its pool before it takes part in roll-outs stops waiting when it is closed", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  node = await startNode("me");
  const started = await start({ retryJoin: ["10.0.0.9:7946"], rollouts: { app: "true" } });
  await expect.poll(() => waits.includes(1000)).toBe(true);
  await started.close();
  const before = waits.length;
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  expect(waits).toHaveLength(before);
});
