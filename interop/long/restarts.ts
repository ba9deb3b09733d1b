/**
 * Twenty agents that are stopped with SIGTERM and started again, one after the other: Hearsay's, Serf's, and those of Hearsay's
 * last release. `npm test -- --project long restarts`.
 */
import { describe, expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { type Agent, type AgentOptions, all, hasSerf, Pool, sleep, untilAllSee } from "../harness.ts";

describe.skipIf(!hasSerf)("a rolling restart", () => {
  it.each([
    ["with the detection of crashed processes", []],
    ["without it", ["-crash-grace=0"]],
  ])("is no failure, %s", async (_, flags) => {
    await using pool = new Pool("rolling");
    const checkout = await released();
    const start = (i: number, options: AgentOptions) => {
      if (i % 5 < 2) return pool.serf(options);
      return pool.hearsay(i % 5 === 2 ? { ...options, checkout } : { ...options, flags });
    };
    const seed = await pool.hearsay({ flags });
    const agents: Agent[] = [seed];
    for (let i = 1; i < 20; i++) agents.push(await start(i, { join: seed }));
    await untilAllSee(agents, all(agents));
    await sleep(3000);
    for (let i = 1; i < 20; i++) {
      const { name, address, port } = agents[i]!;
      await agents[i]!.terminate();
      agents[i] = await start(i, { name, address, port, join: seed });
    }
    await untilAllSee(agents, all(agents));
    const failures = agents.flatMap((agent) => agent.events().filter(({ type }) => type === "member-failed"));
    expect(failures).toEqual([]);
  });
});
