/** Two zones of real agents, one of them with a Serf agent: an event for all crosses, also after the bridge of a zone was killed. */
import type { ZoneOverview } from "hearsay";
import { expect, it } from "vitest";
import { type Agent, type AgentOptions, hasSerf, Pool, runCli, waitFor } from "../harness.ts";

const has = (agents: readonly Agent[], event: string) => async () =>
  agents.every(({ output }) => output.includes(`Received event: user-event: ${event}`));

const zonesOf = async ({ rpc }: Agent): Promise<ZoneOverview> =>
  JSON.parse(await runCli("hearsay", ["zones", "-format=json", `-rpc-addr=${rpc}`]));

it.skipIf(!hasSerf)(
  "events reach the members of all zones, Serf agents too, and killed bridges are replaced",
  async () => {
    await using pool = new Pool("levels");
    const [eu, us] = [pool.place("eu"), pool.place("us")];
    const seeds = [eu, us].map(({ address }) => `-retry-join-wan=${address}`);
    const inZone = (zone: string, options: AgentOptions = {}) =>
      pool.hearsay({ tags: { zone }, flags: seeds, ...options });
    const [first, far] = await Promise.all([inZone("eu", eu), inZone("us", us)]);
    const [second, serf] = await Promise.all([inZone("eu", { join: first }), pool.serf({ join: first })]);
    const all = [first, second, serf, far];

    await runCli("hearsay", ["event", "-scope=all", `-rpc-addr=${far.rpc}`, "deploy"]);
    await waitFor(has(all, "deploy"));
    await waitFor(async () => (await zonesOf(second)).memberCount === all.length);

    await first.kill();
    await waitFor(async () => (await zonesOf(second)).isBridge);
    await runCli("hearsay", ["event", "-scope=all", `-rpc-addr=${second.rpc}`, "from-eu"]);
    await waitFor(has([second, serf, far], "from-eu"));
    await runCli("hearsay", ["event", "-scope=all", `-rpc-addr=${far.rpc}`, "from-us"]);
    await waitFor(has([second, serf, far], "from-us"));
    const times = (agent: Agent, event: string) =>
      agent.output.split(`Received event: user-event: ${event}`).length - 1;
    expect([second, far].map((agent) => times(agent, "from-us"))).toEqual([1, 1]);
  },
);
