/**
 * A running pool with real Serf agents is encrypted, and its Hearsay agents begin to refuse claims without a signature.
 * The Serf agents see one update of each Hearsay agent when signed claims are switched on, and no event in the step to `enforce`.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  hasSerf,
  type LoggedEvent,
  Pool,
  patient,
  serfMembers,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-signed-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const key = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const serfs = ["serf-1", "serf-2", "serf-3"];
const ours = ["a", "b", "c"];
/** Settings of the Hearsay agents while the Serf agents are restarted with the key, and afterwards. */
const steps = {
  both: { signed_claims: "observe", encrypt_verify_incoming: false, encrypt_verify_outgoing: false },
  encrypted: { signed_claims: "enforce" },
};

const changesAt = (agent: Agent) => agent.events().filter(({ type }) => type !== "member-join");

describe.skipIf(!hasSerf)("three Serf agents and three Hearsay agents", () => {
  it("are encrypted and enforce claims after restarts, with one update of each Hearsay agent", async () => {
    await using pool = new Pool("signed");
    const running = new Map<string, Agent>();
    const expected = new Map<Agent, LoggedEvent[]>();
    const start = async (name: string, seed: string, settings: object | undefined, address?: string) => {
      const options = {
        name,
        ...(address ? { address } : {}),
        ...(running.has(seed) ? { join: running.get(seed)! } : {}),
        ...(settings ? { encrypt: key } : {}),
      };
      let agent: Agent;
      if (serfs.includes(name)) agent = await pool.serf({ ...options, flags: [patient] });
      else {
        const config = join(folder, `${name}.json`);
        const identity = { identity_file: join(folder, `${name}.key`), unsigned_members: serfs };
        writeFileSync(config, JSON.stringify(settings ? { ...settings, ...identity } : {}));
        agent = await pool.hearsay({ ...options, flags: [patient, `-config-file=${config}`] });
      }
      running.set(name, agent);
      const agents = [...running.values()];
      await untilAllSee(agents, all(agents));
      expected.set(agent, []);
      return agent;
    };
    for (const name of [...serfs, ...ours]) await start(name, serfs[0]!, undefined);

    const restart = async (name: string, seed: string, settings: object) => {
      const old = running.get(name)!;
      await old.terminate();
      await start(name, seed, settings, old.address);
      for (const agent of running.values()) {
        if (agent.name === name) continue;
        // The public key is a new tag.
        if (settings === steps.both) expected.get(agent)!.push({ type: "member-update", member: name });
        const { length } = expected.get(agent)!;
        await waitFor(() => changesAt(agent).length >= length);
      }
    };
    for (const name of ours) await restart(name, serfs[0]!, steps.both);
    for (const name of serfs) await restart(name, ours[0]!, {});
    for (const name of ours) await restart(name, serfs[0]!, steps.encrypted);

    for (const [agent, changes] of expected) {
      expect(changesAt(agent), agent.name).toEqual(changes);
      // Each process sees the joins of all members once, its own included.
      expect(agent.events().length - changes.length, agent.name).toBe(6);
    }
    const members = await serfMembers(running.get("serf-1")!);
    expect(members.filter(({ tags }) => /^.{43}$/.test(tags.hk ?? "")).length).toBe(3);
  });
});
