/**
 * Serf's features beyond membership, in a pool of three Serf agents and three Hearsay agents. Every command line must get the
 * same results from every agent.
 */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  hasSerf,
  type Kind,
  mendedMs,
  Pool,
  runCli,
  serfMembers,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const first = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const second = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const clis: readonly Kind[] = ["serf", "hearsay"];

interface QueryResult {
  readonly Acks: readonly string[] | null;
  readonly Responses: Readonly<Record<string, string>>;
}

describe.skipIf(!hasSerf)("three Serf agents and three Hearsay agents", () => {
  const pool = new Pool("serf6");
  let directory: string;
  let agents: Agent[];

  /** Every combination of agent and command line. */
  const everyWay = () => agents.flatMap((agent) => clis.map((cli) => ({ agent, cli })));
  const ask = (cli: Kind, agent: Agent, command: string, ...args: string[]) =>
    runCli(cli, [command, `-rpc-addr=${agent.rpc}`, ...args]);
  const query = async (cli: Kind, agent: Agent, ...args: string[]): Promise<QueryResult> => {
    const result = JSON.parse(await ask(cli, agent, "query", "-format=json", "-timeout=10s", ...args)) as QueryResult;
    return { Acks: result.Acks && [...result.Acks].sort(), Responses: result.Responses };
  };
  const names = (of: readonly Agent[]) => of.map(({ name }) => name).sort();
  const answers = (of: readonly Agent[]) => Object.fromEntries(of.map(({ name }) => [name, `load of ${name}\n`]));
  const web = () => agents.filter((_, i) => i % 2 === 0);
  const handled = async (agent: Agent) => {
    const text = await readFile(join(directory, agent.name), "utf8").catch(() => "");
    return text.split("\n").filter((line) => line !== "");
  };

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "hearsay-serf6-"));
    agents = await pool.mixed(3, "hearsay", (i) => ({
      encrypt: first,
      tags: { role: i % 2 === 0 ? "web" : "db" },
      flags: [
        `-event-handler=user=echo "$SERF_USER_EVENT $(cat)" >> ${directory}/$SERF_SELF_NAME`,
        `-event-handler=query:load=echo load of $SERF_SELF_NAME`,
      ],
    }));
    await untilAllSee(agents, all(agents));
  });
  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    await rm(directory, { recursive: true, force: true });
  });

  it("user events: every member handles each event once, whichever agent sends it", async () => {
    const sent = everyWay().map(({ agent, cli }, i) => ({ agent, cli, line: `deploy v${i}-${cli}` }));
    for (const { agent, cli, line } of sent) {
      const out = await ask(cli, agent, "event", "-coalesce=false", ...line.split(" "));
      expect(out).toBe("Event 'deploy' dispatched! Coalescing enabled: false\n");
    }
    const expected = sent.map(({ line }) => line).sort();
    await waitFor(
      async () => {
        for (const agent of agents) if ((await handled(agent)).length < expected.length) return false;
        return true;
      },
      mendedMs,
      () => "some event has not come everywhere",
    );
    for (const agent of agents) expect((await handled(agent)).sort(), agent.name).toEqual(expected);
  });

  it("queries: all members send an ack and an answer, whichever agent asks", async () => {
    const complete = { Acks: names(agents), Responses: answers(agents) };
    const found = await Promise.all(everyWay().map(({ cli, agent }) => query(cli, agent, "load", "payload")));
    expect(found).toEqual(everyWay().map(() => complete));
  });

  it("queries with tag filters, node filters, relays, and without acks", async () => {
    const [theirs, ours] = [agents[0]!, agents[4]!];
    const pair = [theirs, ours];
    const ways = [
      { cli: "serf", agent: ours },
      { cli: "hearsay", agent: theirs },
      { cli: "hearsay", agent: ours },
    ] as const;
    const expected = (acks: readonly Agent[] | null, from: readonly Agent[]) => ({
      Acks: acks && names(acks),
      Responses: answers(from),
    });
    // One row at a time: a Serf agent can give two simultaneous queries one Lamport time, and then drops the answers to the first.
    for (const [args, result] of [
      [["-tag=role=w.b"], expected(web(), web())],
      [pair.map(({ name }) => `-node=${name}`), expected(pair, pair)],
      [["-relay-factor=3"], expected(agents, agents)],
      [["-no-ack"], expected(null, agents)],
    ] as const) {
      const found = await Promise.all(ways.map(({ cli, agent }) => query(cli, agent, ...args, "load")));
      expect(found, args.join(" ")).toEqual(ways.map(() => result));
    }
  });

  it("tags: a change by either command line reaches all members", async () => {
    const [theirs, ours] = [agents[1]!, agents[5]!];
    await ask("hearsay", theirs, "tags", "-set=version=2", "-set=zone=a");
    await ask("serf", ours, "tags", "-set=version=3", "-set=zone=b");
    await ask("serf", theirs, "tags", "-delete=zone");
    await ask("hearsay", ours, "tags", "-delete=zone");
    await waitFor(async () => {
      for (const viewer of agents) {
        const list = await serfMembers(viewer);
        const tagsOf = (agent: Agent) => JSON.stringify(list.find(({ name }) => name === agent.name)?.tags ?? {});
        const role = (agent: Agent) => (agents.indexOf(agent) % 2 === 0 ? "web" : "db");
        // Hearsay members also have a reserved tag.
        const sorted = (text: string) =>
          JSON.stringify(
            Object.entries(JSON.parse(text))
              .filter(([name]) => name !== "hs")
              .sort(),
          );
        for (const [agent, version] of [
          [theirs, "2"],
          [ours, "3"],
        ] as const) {
          if (
            sorted(tagsOf(agent)) !==
            JSON.stringify([
              ["role", role(agent)],
              ["version", version],
            ])
          )
            return false;
        }
      }
      return true;
    });
  });

  it("reachability and rtt: the same results from either command line and any agent", async () => {
    const reach = everyWay().map(({ cli, agent }) => ask(cli, agent, "reachability"));
    for (const text of await Promise.all(reach)) expect(text).toMatch(/6/);
    const pairs = agents.map((agent, i) => [agent, agents[(i + 3) % 6]!] as const);
    for (const [from, to] of pairs) {
      // A node knows the coordinates of members that it has probed. After a few seconds these are all.
      let out: Record<Kind, string> | undefined;
      await waitFor(async () => {
        try {
          out = {
            serf: await ask("serf", from, "rtt", from.name, to.name),
            hearsay: await ask("hearsay", from, "rtt", from.name, to.name),
          };
          return true;
        } catch {
          return false;
        }
      });
      const shape = new RegExp(`^Estimated ${from.name} <-> ${to.name} rtt: \\d+\\.\\d{3} ms\\n$`);
      expect(out!.serf).toMatch(shape);
      expect(out!.hearsay).toMatch(shape);
      // On loopback, the estimate must be small.
      expect(Number(/rtt: ([\d.]+)/.exec(out!.hearsay)![1])).toBeLessThan(100);
    }
  });

  it("keys are installed, used and removed at run time, by each kind in turn", async () => {
    const [theirs, ours] = [agents[2]!, agents[3]!];
    const listed = async (cli: Kind, agent: Agent) =>
      (await ask(cli, agent, "keys", "-list"))
        .split("\n")
        .filter((line) => line.includes("/"))
        .map((line) => line.trim().replace(/\s+/g, " "))
        .sort();
    await ask("serf", ours, "keys", `-install=${second}`);
    for (const { cli, agent } of everyWay().filter((_, i) => i % 5 === 0)) {
      expect(await listed(cli, agent)).toEqual([`${second} [6/6]`, `${first} [6/6]`].sort());
    }
    await ask("hearsay", theirs, "keys", `-use=${second}`);
    await expect(ask("hearsay", ours, "keys", `-remove=${second}`)).rejects.toThrow(/primary key/);
    await ask("hearsay", ours, "keys", `-remove=${first}`);
    for (const { cli, agent } of [
      { cli: "hearsay", agent: theirs },
      { cli: "serf", agent: ours },
    ] as const) {
      expect(await listed(cli, agent)).toEqual([`${second} [6/6]`]);
    }
    // All members must still receive messages.
    expect(await query("hearsay", ours, "load")).toEqual({ Acks: names(agents), Responses: answers(agents) });
    await untilAllSee(agents, all(agents));
  });

  it("force-leave -prune by either command line removes the member from all lists", async () => {
    const dead = [agents[2]!, agents[5]!];
    const rest = agents.filter((agent) => !dead.includes(agent));
    await Promise.all(dead.map((agent) => agent.kill()));
    await untilAllSee(rest, { ...all(rest), ...all(dead, "failed") });
    await ask("serf", rest[3]!, "force-leave", "-prune", dead[0]!.name);
    await ask("hearsay", rest[0]!, "force-leave", "-prune", dead[1]!.name);
    await untilAllSee(rest, all(rest));
    agents = rest;
  });
});
