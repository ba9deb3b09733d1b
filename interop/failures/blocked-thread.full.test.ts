/** A program with a Hearsay node whose main thread is blocked for 30 s. */
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  hasSerf,
  type LoggedEvent,
  mendedMs,
  Pool,
  serfMembers,
  sleep,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const program = fileURLToPath(new URL("embedded.mjs", import.meta.url));
const blockMs = 30_000;

describe.skipIf(!hasSerf).concurrent("a main thread blocked for 30 s", () => {
  it("with isolate, no agent reports a member event", async () => {
    await using pool = new Pool("isolated");
    const { agents, embedded } = await poolWith(pool, true);
    const before = agents.map((agent) => agent.events().length);
    embedded.block(blockMs);
    await embedded.until("unblocked");
    await sleep(5000); // enough time for a suspicion to arrive

    for (const [i, agent] of agents.entries()) expect(agent.events().slice(before[i]), agent.name).toEqual([]);
    expect(embedded.since("blocked").map((event) => event.type)).toEqual(["unblocked"]);
  });

  it("without isolate, it is declared failed, rejoins by itself, and suspects no member", async () => {
    await using pool = new Pool("blocked");
    const { agents, embedded } = await poolWith(pool, false);
    const before = agents.map((agent) => agent.events().length);
    embedded.block(blockMs);
    await embedded.until("unblocked");
    const failed = { type: "member-failed", member: embedded.name };
    for (const [i, agent] of agents.entries())
      expect(agent.events().slice(before[i]), agent.name).toContainEqual(failed);
    await untilAllSee(agents, { ...all(agents), [embedded.name]: "alive" });
    await sleep(5000); // enough time for a suspicion to arrive

    for (const [i, agent] of agents.entries()) {
      const others = agent
        .events()
        .slice(before[i])
        .filter((event) => event.member !== embedded.name);
      expect(others, agent.name).toEqual([]);
    }
    const bad = ["member-failed", "member-suspect", "member-leave"];
    expect(embedded.since("blocked").filter((event) => bad.includes(event.type))).toEqual([]);
  });
});

/** Starts two agents of each kind and the program, and waits until all see each other. */
async function poolWith(pool: Pool, isolate: boolean) {
  const agents = await pool.mixed(2);
  const embedded = new Embedded(pool, agents, isolate);
  await embedded.until("ready");
  await untilAllSee(agents, { ...all(agents), [embedded.name]: "alive" });
  // Beside Serf, the program's tags change once more when its start ends.
  const showsStart = async (agent: Agent) =>
    (await serfMembers(agent)).some(({ tags }) => tags["hs-drain"] !== undefined);
  for (const agent of agents) await waitFor(async () => !(await showsStart(agent)));
  await sleep(3000); // until the events of the joins are over
  return { agents, embedded };
}

class Embedded {
  readonly name: string;
  readonly #child;
  #output = "";

  constructor(pool: Pool, seeds: readonly Agent[], isolate: boolean) {
    const { name, address } = pool.place("embedded");
    this.name = name;
    const options = {
      name,
      bind: `${address}:7946`,
      seeds: seeds.map((agent) => agent.gossip),
      isolate,
      insecure: true,
    };
    this.#child = pool.run([process.execPath, program, JSON.stringify(options)]);
    this.#child.stdout!.setEncoding("utf8").on("data", (text: string) => (this.#output += text));
    this.#child.stderr!.setEncoding("utf8").on("data", (text: string) => (this.#output += text));
  }

  get events(): LoggedEvent[] {
    const lines = this.#output.slice(0, this.#output.lastIndexOf("\n") + 1).split("\n");
    return lines.filter((line) => line.startsWith("{")).map((line) => JSON.parse(line) as LoggedEvent);
  }

  block(ms: number): void {
    this.#child.stdin!.write(`block ${ms}\n`);
  }

  /** Events after the first of this type. */
  since(type: string): LoggedEvent[] {
    return this.events.slice(this.events.findIndex((event) => event.type === type) + 1);
  }

  async until(type: string): Promise<void> {
    await waitFor(
      () => this.events.some((event) => event.type === type),
      mendedMs,
      () => `no "${type}" from the program:\n${this.#output}`,
    );
  }
}
