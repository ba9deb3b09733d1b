/** Replicated state in a pool of five Hearsay agents and a `serf agent`. */
import { describe, expect, it } from "vitest";
import {
  type Agent,
  all,
  CliError,
  hasSerf,
  mendedMs,
  Pool,
  program,
  runCli,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const run = (of: Agent, ...words: readonly string[]) =>
  runCli("hearsay", [...words.slice(0, 2), `-rpc-addr=${of.rpc}`, ...words.slice(2)]);

/** Whether the command prints this text at every agent. */
const allPrint = async (agents: readonly Agent[], text: string, ...words: readonly string[]) =>
  (await Promise.all(agents.map((agent) => run(agent, ...words)))).every((out) => out === text);

async function pool(label: string) {
  const pool = new Pool(label);
  const first = await pool.hearsay();
  const rest: Agent[] = [];
  for (let i = 0; i < 4; i++) rest.push(await pool.hearsay({ join: first, flags: i === 3 ? ["-isolate"] : [] }));
  const serf = await pool.serf({ join: first });
  const ours = [first, ...rest] as [Agent, Agent, Agent, Agent, Agent];
  await untilAllSee([...ours, serf], all([...ours, serf]));
  return { pool, ours, serf };
}

/** Runs `hearsay state watch` as a process and records its lines. */
function watch(pool: Pool, of: Agent, ...flags: readonly string[]) {
  const lines: string[] = [];
  const child = pool.run([...program("hearsay"), "state", "watch", `-rpc-addr=${of.rpc}`, ...flags]);
  child.stdout!.setEncoding("utf8").on("data", (text: string) => {
    lines.push(...text.split("\n").slice(0, -1));
  });
  const ended = new Promise<number | null>((resolve) => child.on("close", resolve));
  const seen = (part: string) =>
    waitFor(
      () => lines.some((line) => line.includes(part)),
      mendedMs,
      () => `"${part}" in ${JSON.stringify(lines)}`,
    );
  const interrupt = () => {
    child.kill("SIGINT");
    return ended;
  };
  return { seen, interrupt };
}

describe.skipIf(!hasSerf)("keys, counters and aggregates", () => {
  it("a watch shows changes by another process, for own and shared keys", async () => {
    const { pool: agents, ours, serf } = await pool("watch");
    await using _ = agents;
    const [a, b, c] = ours;
    await run(c, "state", "set", "ready", "yes");
    const everybodys = watch(agents, ours[4], "-initial");
    const shared = watch(agents, ours[3], "-shared", "-initial", "-format=json");
    await run(c, "state", "set", "-shared", "ready", "yes");
    await everybodys.seen("ready = yes");
    await shared.seen('"ready"');
    for (let i = 0; i < 3; i++) {
      await run(a, "state", "set", `own-${i}`, "1");
      await run(b, "state", "set", "-shared", `all-${i}`, "1");
      await everybodys.seen(`own-${i} = 1`);
      await shared.seen(`"all-${i}"`);
    }
    expect([await everybodys.interrupt(), await shared.interrupt()]).toEqual([0, 0]);
    await expect(runCli("hearsay", ["state", "list", `-rpc-addr=${serf.rpc}`])).rejects.toThrow(
      "this agent does not support replicated state: it is running Serf; use a Hearsay agent in the same pool",
    );
    // Hearsay agents must not send state messages to a Serf agent.
    expect(serf.output).not.toMatch(/(memberlist|serf): .*(unknown|unrecogni[sz]ed|not supported|decod)/i);
  });

  it("three agents count at the same time; all five get the exact sum, even after one of them is killed", async () => {
    const { pool: agents, ours } = await pool("count");
    await using _ = agents;
    const adds = ours.slice(0, 3).map(async (agent) => {
      for (let i = 1; i <= 10; i++) await run(agent, "counter", "add", "hits", String(i));
    });
    await Promise.all(adds);
    await waitFor(() => allPrint(ours, "165\n", "counter", "get", "hits"));
    await ours[1].kill();
    const rest = ours.filter((agent) => agent !== ours[1]);
    expect(await allPrint(rest, "165\n", "counter", "get", "hits")).toBe(true);
    await run(ours[0], "counter", "add", "hits", "-65");
    await waitFor(() => allPrint(rest, "100\n", "counter", "get", "hits"));
  });

  it("an aggregate over all five", async () => {
    const { pool: agents, ours } = await pool("load");
    await using _ = agents;
    const rounds = ["-round=100ms", "-epoch=30"];
    await Promise.all(ours.map((agent, i) => run(agent, "aggregate", "set", ...rounds, "load", String(10 * i))));
    interface Reading {
      readonly count: number;
      readonly mean: number;
      readonly min: number;
      readonly max: number;
      readonly meanError: number;
      readonly countError: number;
    }
    const read = async (agent: Agent): Promise<Reading | undefined> => {
      try {
        const text = await run(agent, "aggregate", "get", "-format=json", "load");
        return (JSON.parse(text) as { readonly reading: Reading }).reading;
      } catch (error) {
        if (error instanceof CliError) return undefined;
        throw error;
      }
    };
    for (const agent of ours) {
      let reading: Reading | undefined;
      await waitFor(async () => {
        reading = await read(agent);
        // An early count can be right by chance. Only the stated errors show that a reading has converged.
        if (!reading || Math.max(reading.meanError, reading.countError) >= 0.01) return false;
        return Math.abs(reading.count - 5) < 0.05;
      });
      const { mean, min, max } = reading!;
      expect(mean).toBeGreaterThan(19);
      expect(mean).toBeLessThan(21);
      expect([min, max]).toEqual([0, 40]);
    }
  });
});
