/**
 * Membership in a pool of three Serf agents and three Hearsay agents.
 * All agents list the same members, addresses, tags and protocol versions, with and without encryption. Join, force-leave and prune
 * work through either kind of agent.
 */
import { describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  hasSerf,
  hearsayMembers,
  type ListedMember,
  Pool,
  runCli,
  serfMembers,
  untilAllSee,
} from "../harness.ts";

const key = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";

const variants = [
  { title: "plain, through a serf agent", encrypt: undefined, first: "serf" },
  { title: "encrypted, through one of ours", encrypt: key, first: "hearsay" },
] as const;

describe.skipIf(!hasSerf).concurrent("three and three", () => {
  it.each(variants)(
    "all members see all six with equal tags, from both command lines: $title",
    async ({ encrypt, first }) => {
      await using pool = new Pool("six");
      const agents = await pool.mixed(3, first, (i) => ({
        tags: { role: i % 2 === 0 ? "web" : "db", rack: `r${i}`, note: "a=b, ünï" },
        ...(encrypt && { encrypt }),
      }));
      await untilAllSee(agents, all(agents));

      const expected = byName(await serfMembers(agents[0]!));
      expect(expected.map((member) => member.addr)).toEqual(agents.map((agent) => agent.gossip).sort());
      for (const [i, agent] of agents.entries()) {
        const tags = { role: i % 2 === 0 ? "web" : "db", rack: `r${i}`, note: "a=b, ünï" };
        // Hearsay members have an additional tag with their capabilities, which Serf agents pass on.
        expect(tagsOf(expected, agent)).toEqual(agent.kind === "hearsay" ? { ...tags, hs: "11scaqkhtnm" } : tags);
      }
      for (const viewer of agents) {
        expect(byName(await serfMembers(viewer)), `serf members at ${viewer.name}`).toEqual(expected);
        expect(byName(await hearsayMembers(viewer)), `hearsay members at ${viewer.name}`).toEqual(expected);
      }
    },
  );

  it("each command line changes the pool through an agent of the other kind", async () => {
    await using pool = new Pool("cross");
    const [theirs, ours] = await Promise.all([pool.serf(), pool.hearsay()]);
    await runCli("serf", ["join", `-rpc-addr=${ours.rpc}`, theirs.gossip]);
    await untilAllSee([theirs, ours], all([theirs, ours]));

    const other = await pool.serf();
    await runCli("hearsay", ["join", `-rpc-addr=${other.rpc}`, ours.gossip]);
    await untilAllSee(pool.agents, all(pool.agents));

    await other.kill();
    await untilAllSee([theirs, ours], { ...all([theirs, ours]), [other.name]: "failed" });
    await runCli("serf", ["force-leave", `-rpc-addr=${ours.rpc}`, other.name]);
    await untilAllSee([theirs, ours], { ...all([theirs, ours]), [other.name]: "left" });
    await runCli("hearsay", ["force-leave", "-prune", `-rpc-addr=${theirs.rpc}`, other.name]);
    await untilAllSee([theirs, ours], all([theirs, ours]));
  });

  it("a Serf agent accepts Hearsay's prune of a member that left before their last push/pull", async ({ expect }) => {
    await using pool = new Pool("prune");
    const ours = await pool.hearsay();
    const theirs = await pool.serf({ join: ours, flags: ["-profile=local"] });
    const other = await pool.hearsay({ join: [ours, theirs] });
    await untilAllSee(pool.agents, all(pool.agents));
    await other.leave();
    await untilAllSee([theirs, ours], { ...all([theirs, ours]), [other.name]: "left" });
    const logged = theirs.output.length;
    await expect.poll(() => theirs.output.slice(logged)).toContain(`Initiating push/pull sync with: ${ours.name}`);
    await runCli("hearsay", ["force-leave", "-prune", `-rpc-addr=${ours.rpc}`, other.name]);
    await untilAllSee([theirs, ours], all([theirs, ours]));
  });

  it("an agent with another key cannot join", async () => {
    await using pool = new Pool("keys");
    const theirs = await pool.serf({ encrypt: key });
    const stranger = await pool.hearsay({ encrypt: Buffer.alloc(32, 7).toString("base64") });
    await expect(runCli("hearsay", ["join", `-rpc-addr=${stranger.rpc}`, theirs.gossip])).rejects.toThrow();
    const plain = await pool.hearsay();
    await expect(runCli("hearsay", ["join", `-rpc-addr=${plain.rpc}`, theirs.gossip])).rejects.toThrow();
    for (const agent of pool.agents) expect(await serfMembers(agent)).toHaveLength(1);
  });
});

function byName(list: readonly ListedMember[]): ListedMember[] {
  return [...list].sort((a, b) => (a.addr < b.addr ? -1 : 1));
}

function tagsOf(list: readonly ListedMember[], agent: Agent) {
  return list.find((member) => member.name === agent.name)?.tags;
}
