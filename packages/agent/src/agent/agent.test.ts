/** Agents with real nodes and sockets, on loopback. */
import { afterEach, expect, test } from "vitest";
import { freePort, loopback } from "../../../../tests/loopback.ts";
import { type AgentConfig, DEFAULT_CONFIG, program } from "../../test/composed.ts";
import { AgentLog } from "../log/agent-log.ts";
import { Agent } from "./agent.ts";
// The agent loads the node lazily. Without this import, the time limit of the first test would include compiling the node.
import "hearsay/node";

const agents: Agent[] = [];
afterEach(async () => {
  await Promise.all(agents.splice(0).map((agent) => agent.close()));
});

async function start(config: Partial<AgentConfig>, keys: readonly string[] = []): Promise<[Agent, () => string]> {
  let text = "";
  const write = (line: string) => {
    text += line;
  };
  const log = new AgentLog({ level: "INFO", format: "text", write });
  log.open();
  const whole = {
    ...DEFAULT_CONFIG,
    bind: `${loopback}:0`,
    rpcAddr: `${loopback}:0`,
    profile: "local" as const,
    ...config,
  };
  const agent = await Agent.start(whole, keys, log, program);
  agents.push(agent);
  return [agent, () => text];
}

test("-retry-join with its own address in the list continues until another member answers", async () => {
  const [own, other] = [await freePort(), await freePort()];
  const list = [`${loopback}:${own}`, `${loopback}:${other}`];
  const [a, log] = await start({ nodeName: "a", bind: list[0]!, retryJoin: list, retryIntervalMs: 50 });
  // Two exchanges for each attempt. The log repeats its line only once a minute.
  await expect.poll(() => a.node.stats().streamsSent).toBeGreaterThan(4);
  expect(log()).toContain("only this agent itself responded");
  expect(log()).not.toContain("Join completed");
  // The second agent joins no address, so the first has to retry.
  await start({ nodeName: "b", bind: list[1]! });
  await expect.poll(() => log()).toContain("Join completed. Synced with 2 initial agents");
  expect(a.node.members().map(({ name }) => name)).toEqual(["a", "b"]);
});

test("-retry-join with only its own address ends after -retry-max", async () => {
  const address = `${loopback}:${await freePort()}`;
  const [agent] = await start({ bind: address, retryJoin: [address], retryIntervalMs: 10, retryMaxAttempts: 1 });
  expect(await agent.ended).toEqual({
    type: "failed",
    message: "gave up joining after 2 attempts: only this agent itself responded",
  });
});

test("an encrypted pool, and an agent without a key", async () => {
  const [a] = await start({ nodeName: "a" }, [Buffer.alloc(32, 1).toString("base64")]);
  const [b, log] = await start({ insecure: true, nodeName: "b" });
  const address = `${loopback}:${a.node.port}`;
  const error = "that pool is encrypted and this agent has no key (HEARSAY_ENCRYPT_KEY)";
  expect(await b.join([address], false)).toEqual({ contacted: 0, failures: [{ address, error }] });
  expect(log()).toContain(`error joining ${address}: ${error}`);
  const [c] = await start({ nodeName: "c" }, [Buffer.alloc(32, 2).toString("base64")]);
  expect((await c.join([address], false)).failures[0]?.error).not.toContain("HEARSAY_ENCRYPT_KEY");
});

test("a closing agent receives no events that its handlers would not get", async () => {
  const [agent] = await start({});
  const closed = agent.close();
  // No packet or timer can come before a microtask.
  await Promise.resolve();
  await expect(agent.node.userEvent("late")).rejects.toMatchObject({ code: "CLOSED" });
  await closed;
});

test("the address chosen for a wildcard is logged, a given one is not", async () => {
  const [a, log] = await start({ bind: "0.0.0.0:0", insecure: true });
  const address = `${a.node.address}:${a.node.port}`;
  expect(log()).toContain(`agent: advertising ${address} (set -advertise to choose another)`);
  const [, given] = await start({ bind: "0.0.0.0:0", insecure: true, advertise: loopback });
  expect(given()).not.toContain("advertising");
  const [, bound] = await start({});
  expect(bound()).not.toContain("advertising");
});
