/** A pool in the mode `enforce` with a member that cannot sign key queries changes its encryption key, whichever member is asked. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { all, hasSerf, Pool, patient, runCli, untilAllSee } from "../harness.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-signed-keys-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const keyOf = (n: number) => Buffer.alloc(32, n + 1).toString("base64");

it.skipIf(!hasSerf)(
  "members of this version, of the last release and a listed Serf agent each replace the key",
  async () => {
    await using pool = new Pool("signed-keys");
    const config = join(folder, "enforce.json");
    writeFileSync(config, JSON.stringify({ signed_claims: "enforce", unsigned_members: ["serf"] }));
    const options = { encrypt: keyOf(0), flags: [patient, `-config-file=${config}`] };
    const today = await pool.hearsay({ ...options, name: "today" });
    const agents = [
      today,
      await pool.hearsay({ ...options, name: "old", join: today, checkout: await released() }),
      await pool.serf({ name: "serf", join: today, encrypt: keyOf(0), flags: [patient] }),
      await pool.hearsay({ ...options, name: "other", flags: [...options.flags, `-retry-join=${today.gossip}`] }),
    ];
    await untilAllSee(agents, all(agents));
    for (const [i, agent] of agents.slice(0, 3).entries()) {
      // The command fails unless all members have answered with a success.
      const keys = (step: string) => runCli("serf", ["keys", step, `-rpc-addr=${agent.rpc}`]);
      for (const step of [`-install=${keyOf(i + 1)}`, `-use=${keyOf(i + 1)}`, `-remove=${keyOf(i)}`]) await keys(step);
      const list = await keys("-list");
      expect(list.match(/\S{44}\s+\[.*\]/g)?.map((line) => line.replace(/\s+/, " "))).toEqual([
        `${keyOf(i + 1)} [4/4]`,
      ]);
    }
    await untilAllSee(agents, all(agents));
    expect(today.output).toMatch(/keyring: \S+ cannot sign key queries/);
    expect(today.output.match(/(?<=was installed by ")\w+/g)).toEqual(["today", "old", "serf"]);
    // The join has waited for the proof of the member that has answered.
    expect(agents[3]!.output).not.toContain("Join failed");
    for (const agent of agents) expect(agent.events().filter(({ type }) => type !== "member-join")).toEqual([]);
  },
);
