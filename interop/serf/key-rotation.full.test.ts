/**
 * Changes the keys of a pool while one member does not answer. The result must name the member, and the pool must stay whole. Changes the
 * keys of two zones at once.
 */
import { describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  CliError,
  hasSerf,
  type Kind,
  Pool,
  patient,
  runCli,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const first = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const second = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/** The output of a command, whether it succeeds or fails. */
async function outcome(cli: Kind, agent: Agent, ...args: string[]): Promise<{ ok: boolean; text: string }> {
  try {
    return { ok: true, text: await runCli(cli, [...args, `-rpc-addr=${agent.rpc}`]) };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { ok: false, text: error.message };
  }
}

describe.skipIf(!hasSerf).concurrent("keys with one member unreachable", () => {
  it.each(["serf", "hearsay"] as const)("which is a %s agent", async (kind) => {
    await using pool = new Pool(`rotate-${kind}`);
    const agents = await pool.mixed(2, "hearsay", () => ({ encrypt: first, flags: [patient] }));
    await untilAllSee(agents, all(agents));
    const asked = agents.at(-1)!;
    const stopped = agents.find((agent) => agent.kind === kind && agent !== asked)!;

    process.kill(stopped.pid, "SIGSTOP");
    const failed = await outcome("hearsay", asked, "keys", `-install=${second}`);
    process.kill(stopped.pid, "SIGCONT");
    expect(failed.ok).toBe(false);
    expect(failed.text).toContain("3/4 nodes reported success");
    expect(failed.text).toContain(stopped.name);
    for (const agent of agents.filter((one) => one !== stopped)) expect(failed.text).not.toContain(`${agent.name} `);

    // No member uses the new key yet, so all can still decrypt each other's messages. Repeat the step with all members.
    await untilAllSee(agents, all(agents));
    for (const step of [`-install=${second}`, `-use=${second}`, `-remove=${first}`]) {
      expect(await outcome("hearsay", asked, "keys", step)).toMatchObject({ ok: true });
    }
    const list = await outcome("serf", stopped, "keys", "-list");
    expect(list.text).toMatch(/AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\s+\[4\/4\]/);
    expect(list.text).not.toContain(first);
    await untilAllSee(agents, all(agents));
  });
});

it.skipIf(!hasSerf)("one agent changes the keys of two zones, Serf agents too", async () => {
  await using pool = new Pool("rotate-zones");
  const [eu, us] = [pool.place("eu"), pool.place("us")];
  const seeds = [eu, us].map(({ address }) => `-retry-join-wan=${address}`);
  const options = { encrypt: first, flags: [...seeds, patient] };
  const [here, far] = await Promise.all([
    pool.hearsay({ tags: { zone: "eu" }, ...options, ...eu }),
    pool.hearsay({ tags: { zone: "us" }, ...options, ...us }),
  ]);
  const serf = await pool.serf({ join: far, encrypt: first });
  await untilAllSee([far, serf], all([far, serf]));

  const change = (step: string) => outcome("hearsay", here, "keys", "-scope=all", step);
  // New bridges do not know all zones for some seconds.
  await waitFor(async () => (await change(`-install=${second}`)).ok);
  for (const step of [`-use=${second}`, `-remove=${first}`])
    expect((await change(step)).text).toMatch(/\neu {2}\[1\/1\]\nus {2}\[2\/2\]\n==> Successfully/);
  const list = await outcome("serf", serf, "keys", "-list");
  expect(list.text).toMatch(/AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\s+\[2\/2\]/);
  expect(list.text).not.toContain(first);
  await runCli("hearsay", ["event", "-scope=all", `-rpc-addr=${far.rpc}`, "after"]);
  await waitFor(async () => here.output.includes("Received event: user-event: after"));
});
