/** Members that are killed, leave gracefully, and return at another port. */
import { describe, expect, it } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { type Agent, all, hasSerf, Pool, runCli, serfMembers, untilAllSee } from "../harness.ts";

describe.skipIf(!hasSerf).concurrent("the end of a member", () => {
  it("`hearsay why` names the failed probes, the members that suspected it, and the times", async () => {
    await using pool = new Pool("why");
    const theirs = await pool.serf();
    const ours = await Promise.all([1, 2, 3].map(() => pool.hearsay({ join: theirs })));
    await untilAllSee(pool.agents, all(pool.agents));
    await theirs.kill();
    await untilAllSee(ours, { ...all(ours), [theirs.name]: "failed" });

    const ask = (agent: Agent) => runCli("hearsay", ["why", theirs.name, `-rpc-addr=${agent.rpc}`]);
    const stories = await Promise.all(ours.map(ask));
    for (const story of stories) {
      expect(story).toMatch(/failed at \d\d:\d\d:\d\d\.\d{3}/);
      expect(story).toMatch(/\d\d:\d\d:\d\d\.\d{3} +\S+ suspects it/);
      expect(ours.some((agent) => story.includes(`${agent.name} suspects it`))).toBe(true);
    }
    // Only Hearsay agents are left. One of them was the first to suspect the member, because of its own failed probe.
    expect(stories.some((story) => /ping #\d+ got no response within \d+ ms/.test(story))).toBe(true);
    expect(stories.some((story) => /probe #\d+ failed on every path after \d+ ms/.test(story))).toBe(true);
  });

  it("both kinds list a member as left after a leave, for either kind of agent and command line", async () => {
    await using pool = new Pool("leave");
    const agents = await pool.mixed(3);
    await untilAllSee(agents, all(agents));
    const states = all(agents);
    const leavers = [
      { agent: agents[1]!, cli: "serf" },
      { agent: agents[2]!, cli: "hearsay" },
      { agent: agents[4]!, cli: "hearsay" },
      { agent: agents[5]!, cli: "serf" },
    ] as const;
    for (const { agent, cli } of leavers) {
      agent.mayEnd();
      await runCli(cli, ["leave", `-rpc-addr=${agent.rpc}`]);
      expect((await agent.exited).code).toBe(0);
      states[agent.name] = "left";
      const rest = agents.filter((other) => other.running);
      await untilAllSee(rest, states);
    }
  });

  it("a killed node that comes back under its name on another port is alive everywhere", async () => {
    await using pool = new Pool("return");
    const agents = await pool.mixed(2);
    await untilAllSee(agents, all(agents));

    const victim = agents[3]!;
    await victim.kill();
    const rest = agents.filter((agent) => agent !== victim);
    await untilAllSee(rest, { ...all(rest), [victim.name]: "failed" });

    const back = await pool.hearsay({
      name: victim.name,
      address: victim.address,
      port: await freePort(victim.address),
      join: rest[0]!,
    });
    await untilAllSee([...rest, back], all([...rest, back]));
    for (const viewer of rest) expect(await addressAt(viewer, back.name)).toBe(back.gossip);
  });
});

async function addressAt(viewer: Agent, name: string): Promise<string | undefined> {
  return (await serfMembers(viewer)).find((member) => member.name === name)?.addr;
}
