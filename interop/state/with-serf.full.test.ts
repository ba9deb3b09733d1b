/**
 * Three Serf agents and three Hearsay agents that constantly change replicated state, counters and aggregates. The Serf agents
 * must not notice this traffic, and must keep working.
 * They log no warning and no member event, and user events and queries still reach all six agents.
 */

import { setTimeout as after } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connectClient, type FeatureClient } from "../../packages/agent/test/feature-client.ts";
import {
  type Agent,
  all,
  hasSerf,
  type Kind,
  mendedMs,
  Pool,
  patient,
  runCli,
  untilAllSee,
  waitFor,
} from "../harness.ts";
import { afterTheJoins } from "../stories.ts";

/** Warnings that agents of both kinds log when a probe is late, which other tests on the machine can cause. */
const health =
  /Was able to (connect|reach)|network may be misconfigured|Refuting a|[Ss]uspect|is alive after all|Got ping for unexpected|degraded/;

/**
 * At the deadline of a query, a Serf agent reads empty records from its closed channels, and may write them after its client has ended
 * (`serf ipc_query_response_stream.go Stream`). This also happens between Serf's own agent and command.
 */
const lateRecord = /agent\.ipc: Failed to stream (ack|response|query end) to /;

describe.skipIf(!hasSerf)("three Serf agents with three busy Hearsay agents", () => {
  const pool = new Pool("busy");
  let agents: Agent[];
  const serfs = () => agents.slice(0, 3);
  const ours = () => agents.slice(3);

  beforeAll(async () => {
    agents = await pool.mixed(3, "serf", () => ({ flags: [patient] }));
    await untilAllSee(agents, all(agents));
  });
  afterAll(() => pool[Symbol.asyncDispose]());

  it("log no errors and keep working", async () => {
    const quiet = await afterTheJoins(agents);
    const traffic = await Traffic.start(ours());
    for (let round = 0; round < 2 || traffic.adds < 500; round++) {
      await Promise.all(agents.map((agent, i) => isHeardByAll(agent, `news-${round}-${i}`)));
      await Promise.all(agents.map(isAnsweredByAll));
    }
    await traffic.end();

    await isEqualEverywhere(ours(), traffic.adds);
    await quiet();
    for (const agent of agents) expect(complaints(agent), agent.name).toEqual([]);
  });

  async function isHeardByAll(teller: Agent, name: string): Promise<void> {
    await runCli(cliOf(agents.indexOf(teller)), ["event", `-rpc-addr=${teller.rpc}`, "-coalesce=false", name]);
    const deaf = () =>
      agents.filter(({ output }) => !output.includes(`user-event: ${name}\n`)).map((agent) => agent.name);
    await waitFor(
      () => deaf().length === 0,
      mendedMs,
      () => `${name} of ${teller.name} was not heard by ${deaf()}`,
    );
  }

  async function isAnsweredByAll(asker: Agent): Promise<void> {
    const flags = ["-format=json", "-timeout=10s", `-rpc-addr=${asker.rpc}`];
    // Serf's own command resets its connection if a late record is unread, which a Serf agent logs as an error.
    const cli = serfs().includes(asker) ? "hearsay" : cliOf(agents.indexOf(asker) + 1);
    const text = await runCli(cli, ["query", ...flags, "who"]);
    const { Acks } = JSON.parse(text) as { readonly Acks: readonly string[] | null };
    expect([...(Acks ?? [])].sort(), asker.name).toEqual(agents.map(({ name }) => name).sort());
  }

  const cliOf = (i: number): Kind => (i % 2 === 0 ? "serf" : "hearsay");
});

/** Warnings and errors in an agent's log. */
function complaints(agent: Agent): string[] {
  return agent.output
    .split("\n")
    .filter((line) => /\[(WARN|ERR|ERROR)\]/.test(line) && !health.test(line) && !lateRecord.test(line));
}

/** Checks that each of the three agents has the same keys and values, the exact sum, and an aggregate over all three. */
async function isEqualEverywhere(agents: readonly Agent[], adds: number): Promise<void> {
  let views: string[] = [];
  const settled = async () => {
    views = await Promise.all(agents.map(view));
    return new Set(views).size === 1 && views[0]!.includes(`"adds",${adds}]`);
  };
  await waitFor(settled, mendedMs, () => `want ${adds} adds: ${views.map((text) => text.slice(-300)).join("\n")}`);
  const counted = async () => (await Promise.all(agents.map(members))).every((count) => Math.abs(count - 3) < 0.01);
  await waitFor(counted, mendedMs, () => "the statistic is not one of three");
}

async function view(of: Agent): Promise<string> {
  await using client = await dial(of);
  const lines: unknown[] = [];
  for (const shared of [false, true]) {
    for await (const { member, key, value } of client.state.list({ shared })) lines.push([member, key, value]);
  }
  for (const { name, value } of await client.counters.list()) lines.push([name, Number(value)]);
  return JSON.stringify(lines);
}

async function members(of: Agent): Promise<number> {
  await using client = await dial(of);
  const [load] = await client.aggregates.list();
  return load?.reading?.count ?? 0;
}

function dial({ rpc }: Agent): Promise<FeatureClient> {
  const [host, port] = rpc.split(":") as [string, string];
  return connectClient({ host, port: Number(port) });
}

/** Constantly changes own and shared keys, some of them large, deletes some, and changes counters and an aggregate. */
class Traffic {
  readonly #clients: readonly FeatureClient[];
  readonly #loops: Promise<void>[];
  readonly #stop = new AbortController();
  adds = 0;

  private constructor(clients: readonly FeatureClient[]) {
    this.#clients = clients;
    this.#loops = clients.map((client, i) => this.#run(client, i));
  }

  static async start(agents: readonly Agent[]): Promise<Traffic> {
    const clients = await Promise.all(agents.map(dial));
    for (const [i, client] of clients.entries()) {
      await client.aggregates.set("load", i, { roundMs: 100, epochRounds: 20 });
    }
    return new Traffic(clients);
  }

  async #run(client: FeatureClient, who: number): Promise<void> {
    for (let i = 0; !this.#stop.signal.aborted; i++) {
      await client.counters.add("adds", 1);
      this.adds++;
      const value = i % 50 === 0 ? "x".repeat(20_000) : { i, who };
      await client.state.set(`own-${i % 40}`, value);
      await client.state.set(`shared-${i % 40}`, value, { shared: true, ...(i % 7 === 0 ? { ttl: 1000 } : {}) });
      if (i % 11 === 0) await client.state.delete(`own-${i % 40}`);
      await after(5);
    }
  }

  async end(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
    for (const client of this.#clients) await client[Symbol.asyncDispose]();
  }
}
