/**
 * A pool of Serf agents and agents of the last release, upgraded one by one. The hosts have a private and a public network, and the seeds
 * are on the public one, so each upgraded agent has to find out from the older ones that its private address works.
 */
import { beforeAll, expect, it } from "vitest";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import {
  type Agent,
  all,
  canNetns,
  hasSerf,
  Pool,
  runCli,
  serfMembers,
  sleep,
  untilAllSee,
  waitFor,
} from "../harness.ts";
import { key, networks, Site } from "./sample-pool.ts";

beforeAll(() => released(), buildTimeoutMs);

it.skipIf(!hasSerf || !canNetns)(
  "an upgrade gives no warning, changes no address and leaves every member ready",
  async () => {
    await using site = new Site(4);
    await using pool = new Pool("upgrade");
    networks.privateBesidePublic(site);
    const optionsOf = (index: number, seed?: number) => ({
      host: site.network.hosts[index]!,
      name: `web-${index + 1}`,
      address: "127.0.0.1",
      bind: "0.0.0.0:7946",
      encrypt: key,
      join: seed === undefined ? [] : `203.0.113.${seed + 1}:7946`,
    });
    const agents = [await pool.serf(optionsOf(0)), await pool.serf(optionsOf(1, 0))];
    const checkout = await released();
    for (const index of [2, 3]) agents.push(await pool.hearsay({ ...optionsOf(index, 0), checkout }));
    const addresses = agents.map((_, i) => `web-${i + 1} 10.0.0.${i + 1}:7946`).sort();
    const expectSettled = async () => {
      await untilAllSee(agents, all(agents));
      for (const agent of agents)
        expect((await serfMembers(agent)).map(({ name, addr }) => `${name} ${addr}`).sort()).toEqual(addresses);
    };
    await expectSettled();

    const upgraded: Agent[] = [];
    const healthOf = async ({ rpc, host }: Agent) =>
      JSON.parse(await runCli("hearsay", ["health", "-format=json", `-rpc-addr=${rpc}`], host));
    // Each agent joins through the next older one, and the last one through the remaining Serf agent.
    for (let index = 1; index < agents.length; index++) {
      await agents[index]!.leave();
      const agent = await pool.hearsay(optionsOf(index, (index + 1) % agents.length));
      agents[index] = agent;
      upgraded.push(agent);
      await expectSettled();
      // A new agent is unready until it has the data of the pool. `healthOf` throws for an agent that is not ready.
      await waitFor(() =>
        healthOf(agent).then(
          () => true,
          () => false,
        ),
      );
      for (const one of upgraded) expect((await healthOf(one)).ready).toBe(true);
    }
    // Two failed dial-backs take about 13 s.
    await sleep(15_000);
    await expectSettled();
    const isNew = /advertise[sd]|unreachable|does not reach|cannot reach|encryption key/;
    for (const agent of upgraded) {
      const { ready, reasons } = await healthOf(agent);
      expect({ ready, reasons: JSON.stringify(reasons) }).toEqual({
        ready: true,
        reasons: expect.not.stringMatching(isNew),
      });
      expect(agent.output).not.toMatch(isNew);
    }
    for (const { output } of pool.agents)
      expect(output).not.toMatch(/unknown type|unexpected node|extension-unknown-type/);
  },
);
