/** Tests that run in two lengths: short in their suite, long in `long/`. */
import { expect } from "vitest";
import { type Agent, all, Pool, patient, sleep, untilAllSee, waitFor } from "./harness.ts";
import { Network } from "./network.ts";

/**
 * Three agents of each kind. One direction is cut on a link from Hearsay to Serf, on one from Serf to Hearsay, and on one
 * within each kind. No agent may report a member event for `ms`.
 */
export async function oneDirectionCut(ms: number): Promise<void> {
  await using network = new Network(6);
  await using pool = new Pool("oneway");
  const agents = await pool.mixed(3, "serf", (i) => ({ host: network.hosts[i]!, flags: [patient] }));
  await untilAllSee(agents, all(agents));
  const quiet = await afterTheJoins(agents);

  const [serf1, serf2, serf3, ours1, ours2, ours3] = network.hosts;
  network.cut(ours1!, serf1!);
  network.cut(serf2!, ours2!);
  network.cut(serf3!, serf1!);
  network.cut(ours3!, ours2!);
  await sleep(ms);
  // Check that the cut works: direct pings must fail, because no acks arrive. Memberlist pings the members in an order that changes each
  // time, so up to nine others can come first.
  await waitFor(() => agents[0]!.output.includes(`Failed ping: ${agents[3]!.name}`));
  await quiet();
}

/** `count` agents of each kind without any faults. No agent may report a member event for `ms`. */
export async function idlePool(count: number, ms: number): Promise<void> {
  await using pool = new Pool("idle");
  const agents = await pool.mixed(count);
  await untilAllSee(agents, all(agents));
  const quiet = await afterTheJoins(agents);
  await sleep(ms);
  await quiet();
}

/** Waits until the events of the joins are over. The returned function checks that no agent has logged another event since. */
export async function afterTheJoins(agents: readonly Agent[]): Promise<() => Promise<void>> {
  await sleep(3000);
  const before = agents.map((agent) => agent.events().length);
  for (const [i, agent] of agents.entries()) expect(before[i], agent.name).toBeGreaterThan(0);
  return async () => {
    for (const [i, agent] of agents.entries()) expect(agent.events().slice(before[i]), agent.name).toEqual([]);
    await untilAllSee(agents, all(agents));
  };
}
