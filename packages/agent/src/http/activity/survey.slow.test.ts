/** The survey among real agents, on nodes of the test pool. */
import { agentHealthKey, type InternalOptions } from "@hearsay/node/options/options";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { serveGossipPort } from "../../../../hearsay/src/gossip-port/serve.ts";
import { DEFAULT_CONFIG, program } from "../../../test/composed.ts";
import { Agent } from "../../agent/agent.ts";
import { AgentLog } from "../../log/agent-log.ts";
import { SURVEY_ROUTE } from "../routes/activity.ts";
import type { Finding } from "./survey.ts";

/** The agents `web-1` and `web-2`, which have no HTTP server, and further nodes. `survey` runs on `web-1`. */
async function start(...others: TestNodeOptions[]) {
  const pool = await createTestPool({ nodes: [{ name: "web-1" }, { name: "web-2" }, ...others] });
  const startAgent = (index: number) => {
    const node = pool.nodes[index]!;
    const config = { ...DEFAULT_CONFIG, nodeName: node.name, bind: "127.0.0.1:0", rpcAddr: "127.0.0.1:0" };
    const log = new AgentLog({ level: "WARN", format: "text", write() {} });
    const createNode = async (options: object) => {
      serveGossipPort(node, (options as InternalOptions)[agentHealthKey]);
      return node;
    };
    return Agent.start(config, [], log, { ...program, createNode });
  };
  const [host, peer] = [await startAgent(0), await startAgent(1)];
  onTestFinished(async () => {
    await Promise.all([host.close(), peer.close()]);
    await pool.close();
  });
  async function survey() {
    const { findings } = await pool.until(SURVEY_ROUTE.run!({ host } as never) as Promise<{ findings: Finding[] }>);
    return Object.fromEntries(findings.map(({ member, outcome }) => [member, outcome]));
  }
  return { pool, peer, survey };
}

test("an agent reports its own warnings within the limits of a report, and no other data", async () => {
  const { pool, peer, survey } = await start({ name: "plain" });
  expect(await survey()).toMatchObject({ "web-2": { warnings: [] }, plain: "absent" });
  for (const condition of ["accused", "udp-blocked", "send-failed", "socket", "clients-full"])
    peer.log.warn({ condition }, "x".repeat(400));
  await pool.advance("5s");
  const warnings = Array(4).fill(["health", `${"x".repeat(299)}…`, 0]);
  expect(await survey()).toMatchObject({ "web-2": { warnings, omitted: 1 } });
  const poll = pool.nodes[2]!.request("web-2", "hearsay:dashboard", { read: ["v1/state"] });
  await expect(pool.until(poll)).rejects.toThrow("only health report requests");
});

test("only a page starts a round, and all pages share it", async () => {
  const { pool, survey } = await start({ name: "program" });
  let asked = 0;
  pool.nodes[2]!.handle("hearsay:dashboard", () => void asked++);
  await pool.advance("20s");
  expect(asked).toBe(0);
  await survey();
  await survey();
  await pool.advance("20s");
  expect(asked).toBe(1);
});

test("a distant agent is not silent, but a frozen one is", async () => {
  const { pool, survey } = await start();
  pool.setLink(1, { delayMs: 300 });
  expect(await survey()).toMatchObject({ "web-2": { omitted: 0 } });
  await pool.advance("5s");
  pool.pause(1, "5s");
  expect(await survey()).toEqual({ "web-2": "silent" });
});

test("members that accept no requests do not delay the turn of an agent", async () => {
  const { survey } = await start(...Array.from({ length: 30 }, (_, i) => ({ name: `serf-${i}`, state: false })));
  expect(await survey()).toMatchObject({ "serf-0": "absent", "web-2": { warnings: [] } });
});
