/** Processes that end without a leave: found by their closed connections, in pools of both kinds of agents. */
import { describe, expect, it } from "vitest";
import { type Agent, all, hasSerf, mendedMs, Pool, patient, runCli, untilAllSee, waitFor } from "../harness.ts";

const why = (agent: Agent, name: string) => runCli("hearsay", ["why", name, `-rpc-addr=${agent.rpc}`]);

/** Waits until each of these agents is watched by `count` others. */
async function untilWatched(agents: readonly Agent[], count: number) {
  for (const agent of agents) {
    const isWatched = async () =>
      (await runCli("hearsay", ["info", `-rpc-addr=${agent.rpc}`])).includes(`watchers = ${count}\n`);
    await waitFor(isWatched, mendedMs, () => `${agent.name} is not watched by ${count} agents`);
  }
}

describe.skipIf(!hasSerf).concurrent("the end of a process", () => {
  it("is found by refused connections, and known to Serf's agents too", async () => {
    await using pool = new Pool("crash");
    const agents = await pool.mixed(3);
    await untilAllSee(agents, all(agents));
    const ours = agents.filter(({ kind }) => kind === "hearsay");
    await untilWatched(ours, 2);
    const victim = ours[2]!;
    await victim.kill();
    const rest = agents.filter((agent) => agent !== victim);
    await untilAllSee(rest, { ...all(rest), [victim.name]: "failed" });
    const stories = await Promise.all(ours.slice(0, 2).map((agent) => why(agent, victim.name)));
    expect(stories.some((story) => story.includes("connection refused"))).toBe(true);
    // A periodic probe of the victim may fail at the same moment, but it is not what decides.
    const byProbes = stories.filter((story) => story.includes("failed on every path") && !/observed by/.test(story));
    expect(byProbes).toEqual([]);
  });

  it("is no failure after SIGTERM, if the agent starts again soon", async () => {
    await using pool = new Pool("restart");
    const flags = [patient];
    const agents = await pool.mixed(3, "serf", () => ({ flags }));
    await untilAllSee(agents, all(agents));
    const [seed] = agents;
    const ours = agents.filter(({ kind }) => kind === "hearsay");
    for (const { name, address, port } of [...ours]) {
      await untilWatched(ours, 2);
      const old = ours.shift()!;
      await old.terminate();
      ours.push(await pool.hearsay({ name, address, port, join: seed!, flags }));
      const running = pool.agents.filter(({ running }) => running);
      await untilAllSee(running, all(running));
    }
    for (const agent of pool.agents) expect(agent.events().filter(({ type }) => type === "member-failed")).toEqual([]);
  });

  it("is a failure and a return, or nothing, if a supervisor starts the process again at once", async () => {
    await using pool = new Pool("supervisor");
    const agents = await pool.mixed(3);
    await untilAllSee(agents, all(agents));
    const victim = agents.findLast(({ kind }) => kind === "hearsay")!;
    const rest = agents.filter((agent) => agent !== victim);
    await untilWatched([victim], 2);
    const { name, address, port } = victim;
    await victim.kill();
    const next = await pool.hearsay({ name, address, port, join: agents[0]! });
    await untilAllSee([...rest, next], all([...rest, next]));
    const events = (agent: Agent) => agent.events().filter(({ member }) => member === name);
    const first = { type: "member-join", member: name };
    for (const agent of rest) {
      expect([[first], [first, { type: "member-failed", member: name }, first]]).toContainEqual(events(agent));
    }
  });
});
