/**
 * Replaces the Serf agents of a pool by Hearsay agents, one at a time, and back again. Each successor gets the name, address
 * and snapshot of its predecessor. User events are sent all the time. Every agent must handle each event exactly once, even if
 * it was being replaced when the event was sent, and no agent may be seen as failed.
 *
 * Agents are stopped without a leave, as by `systemctl restart`: a Serf agent does not record the events that it handles while
 * it leaves, so its successor would handle them again.
 *
 * An agent is stopped only when all agents have handled all events sent so far. The snapshot of a Serf agent contains only the
 * latest Lamport time of events. After a restart, every event with an earlier time counts as handled, even if it was still on
 * its way or was sent by a member with an older clock. (In a pool of six, gossip misses a member with about one event in a few
 * hundred. The event then arrives with the next push/pull, up to a minute later.)
 */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  canNetns,
  hasSerf,
  type Kind,
  mendedMs,
  Pool,
  patient,
  runCli,
  sleep,
  untilAllSee,
  waitFor,
} from "../harness.ts";
import { type Host, Network } from "../network.ts";

/** Time between two events: ms. */
const pace = 150;

describe
  .skipIf(!hasSerf)
  .concurrent("agents are replaced without failures, and without lost or repeated events", () => {
    it("six, each bound to an address", () => changeOver(6), 400_000);

    // With 0.0.0.0, Serf advertises its address as `::ffff:10.77.0.1`, which other Serf agents treat as a different address.
    it.skipIf(!canNetns)(
      "three, bound to 0.0.0.0 as by default",
      async () => {
        await using network = new Network(3);
        await changeOver(3, network.hosts);
      },
      400_000,
    );
  });

async function changeOver(size: number, hosts?: readonly Host[]): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-move-"));
  await using pool = new Pool("move");
  const places = Array.from({ length: size }, (_, i) => ({ ...pool.place("m"), index: i }));
  const options = (i: number) => ({
    name: places[i]!.name,
    ...(hosts ? { host: hosts[i]!, bind: "0.0.0.0:7946" } : { address: places[i]!.address }),
    flags: [
      `-event-handler=user:tick=cat >> ${directory}/$SERF_SELF_NAME`,
      `-snapshot=${directory}/${places[i]!.name}.snapshot`,
      "-rejoin",
      patient,
    ],
  });
  const start = (kind: Kind, i: number, more: object = {}) =>
    kind === "serf" ? pool.serf({ ...options(i), ...more }) : pool.hearsay({ ...options(i), ...more });

  const agents: Agent[] = [await start("serf", 0)];
  for (let i = 1; i < size; i++) agents.push(await start("serf", i, { join: agents[0]! }));
  await untilAllSee(agents, all(agents));
  const everybody: Agent[] = [...agents];

  const handled = async (agent: Agent) => {
    const text = await readFile(join(directory, agent.name), "utf8").catch(() => "");
    return text.split("\n").filter((line) => line !== "");
  };
  let sent = 0;
  let busy: Agent | undefined;
  let trouble: unknown;
  /** Pending while an agent is being stopped, else resolved. */
  let quiet: Promise<void> = Promise.resolve();
  let tick: Promise<unknown> = Promise.resolve();
  const ticking = new AbortController();
  const ticker = (async () => {
    while (!ticking.signal.aborted) {
      // Check again after waiting: the next replacement may have begun in the meantime.
      for (let seen: unknown; seen !== quiet; ) {
        seen = quiet;
        await quiet;
      }
      // Use an agent that is not being replaced.
      const through = agents.filter((agent) => agent !== busy)[sent % (size - 1)]!;
      tick = runCli(
        "hearsay",
        ["event", "-coalesce=false", `-rpc-addr=${through.rpc}`, "tick", `${sent}`],
        through.host,
      );
      await tick;
      sent++;
      await sleep(pace);
    }
  })().catch((error: unknown) => {
    trouble = error;
  });

  for (const kind of ["hearsay", "serf"] as const) {
    for (let i = 0; i < size; i++) {
      busy = agents[i]!;
      let goOn = () => {};
      quiet = new Promise((resolve) => {
        goOn = resolve;
      });
      await tick;
      const due = Array.from({ length: sent }, (_, n) => `${n}`);
      let missing: string[] = [];
      await waitFor(
        async () => {
          missing = [];
          for (const agent of agents) {
            const has = new Set(await handled(agent));
            for (const line of due) if (!has.has(line)) missing.push(`${line} at ${agent.name} (${agent.kind})`);
          }
          return missing.length === 0;
        },
        mendedMs,
        () => `of ${sent} events are missing: ${missing}; before ${busy!.name} becomes ${kind}`,
      );
      await busy.terminate();
      goOn();
      agents[i] = await start(kind, i);
      everybody.push(agents[i]!);
      await untilAllSee(agents, all(agents));
      busy = undefined;
    }
  }
  ticking.abort();
  await ticker;
  expect(trouble).toBeUndefined();

  const expected = Array.from({ length: sent }, (_, i) => `${i}`);
  await waitFor(
    async () => {
      for (const agent of agents) if ((await handled(agent)).length < expected.length) return false;
      return true;
    },
    mendedMs,
    () => `not all of ${sent} events have come everywhere`,
  ).catch(() => {});
  for (const agent of agents) {
    const lines = (await handled(agent)).map(Number).sort((a, b) => a - b);
    expect(lines.map(String), `${agent.name} (${agent.kind})`).toEqual(expected);
  }
  for (const agent of everybody) {
    const failures = agent.events().filter(({ type }) => type === "member-failed");
    expect(failures, `${agent.name} (${agent.kind})`).toEqual([]);
  }
  await rm(directory, { recursive: true, force: true });
}
