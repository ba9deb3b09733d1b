/** The health of real agents: a join that is refused, one that succeeds, and warnings from the log. */
import { afterEach, expect, test } from "vitest";
import { DEFAULT_CONFIG, program } from "../../test/composed.ts";
import { agent, cli, endAgents, ok } from "../../test/running-agents.ts";
import { Agent } from "../agent/agent.ts";
import { AgentLog } from "../log/agent-log.ts";

afterEach(endAgents);

const keys = [1, 2].map((byte) => Buffer.alloc(16, byte).toString("base64"));

test("an agent is ready when it has joined, and not while its pool refuses it", async () => {
  const a = await agent("-node=a", `-encrypt=${keys[0]}`);
  expect(await ok("health", `-rpc-addr=${a.rpc}`)).toBe("ready\n");
  const refused = await agent("-node=b", `-encrypt=${keys[1]}`, `-retry-join=${a.gossip}`);
  const health = async () => {
    const run = cli("health", `-rpc-addr=${refused.rpc}`);
    return [await run.code, run.out];
  };
  await expect
    .poll(health)
    .toEqual([3, expect.stringMatching(/^not ready\n {2}joining: .* a key that this node does not have/)]);
  const joined = await agent("-node=c", `-encrypt=${keys[0]}`, `-join=${a.gossip}`);
  // The data of the pool arrive after the join.
  await expect.poll(() => cli("health", `-rpc-addr=${joined.rpc}`).code).toBe(0);
});

test("a condition in the log of the agent is a reason", () => {
  const log = new AgentLog({ level: "ERR", format: "text", write() {} });
  log.child("node").warn({ condition: "socket" }, "socket: no buffer space");
  expect(log.conditions.reasons()).toMatchObject([{ code: "socket", message: "socket: no buffer space" }]);
});

test("a feature adds its conditions", async () => {
  const log = new AgentLog({ level: "ERR", format: "text", write() {} });
  const config = { ...DEFAULT_CONFIG, bind: "127.0.0.1:0", rpcAddr: "127.0.0.1:0" };
  await (await Agent.start(config, [], log, program)).close();
  log.child("node").warn({ condition: "clock-ahead" }, "set both clocks");
  expect(log.conditions.reasons()).toMatchObject([{ code: "clock-ahead" }]);
});
