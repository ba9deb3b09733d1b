/** The steps of the demo, with agents that do at once what the steps wait for. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { withoutWaits } from "../../../../agent/test/sleeps.ts";
import type { DemoAgent, DemoPool } from "./pool.ts";
import { type DemoView, runScenario } from "./scenario.ts";

const names = ["alice", "bob", "carol"];
let story: string[];
let alive: Set<string>;
/** Agents that do not start. */
let broken: Set<string>;
let pool: DemoPool;
const view = new Proxy({} as DemoView, {
  get:
    (_, name) =>
    (...words: unknown[]) =>
      void story.push([String(name), ...words.flat()].join(" ")),
});

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date"] });
  [story, alive, broken] = [[], new Set(), new Set()];
  const agents = names.map((name) => ({
    name,
    child: { pid: 7 },
    running: true,
    tail: ["port taken"],
    statusOf: (member: string) => (alive.has(member) ? "alive" : "failed"),
  })) as unknown as DemoAgent[];
  const launch = (agent: DemoAgent) => void (broken.has(agent.name) || alive.add(agent.name));
  pool = {
    agents,
    launch,
    dashboard: "http://agents",
    start: async () => agents.forEach(launch),
    async kill(agent: DemoAgent) {
      alive.delete(agent.name);
      story.push(`killed ${agent.name}`);
    },
    why: async (asked: DemoAgent, member: string) => ({
      command: `why ${member}`,
      lines: [`${asked.name}: failed at`],
    }),
  } as unknown as DemoPool;
});
afterEach(() => vi.useRealTimers());

test("one round", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  await runScenario({ pool, view, signal: new AbortController().signal }, true);
  expect(story.join("\n")).toMatchInlineSnapshot(`
    "say Five agents start on this machine. Each knows the addresses of the others.
    say Watch them in your browser: http://agents
    say After 0.0 s all five see all five. From now on each pings one other member every second.
    round 1
    killed carol
    say carol (process 7) was killed with SIGKILL. It could announce nothing.
    say 0.0 s after the crash all other members list carol as failed: its connections closed, and its port refuses new ones. Ask alice why:
    explain why carol alice: failed at
    say carol is started again under the same name.
    say carol: failed → alive at every member, 0.0 s after its start."
  `);
  expect(waits).toEqual([4000, 2000]);
});

test("until a signal, each round kills another agent, but never the agent with the dashboard", async () => {
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  const stop = new AbortController();
  const { kill } = pool;
  let kills = 0;
  pool.kill = async (agent) => {
    if (++kills === 4) stop.abort();
    await kill(agent);
  };
  await expect(runScenario({ pool, view, signal: stop.signal }, false)).rejects.toThrow("aborted");
  expect(story.filter((line) => line.startsWith("killed"))).toEqual(
    ["carol", "bob", "carol", "bob"].map((name) => `killed ${name}`),
  );
  expect(waits.slice(0, 3)).toEqual([4000, 9000, 7000]);
});

test("an agent that does not start ends the demo with its last output", async () => {
  using _ = withoutWaits([]);
  broken.add("bob");
  Object.assign(pool.agents[1]!, { running: false });
  const run = runScenario({ pool, view, signal: new AbortController().signal }, true);
  const ended = expect(run).rejects.toThrow(
    "the five agents failed to discover each other:\nbob ended: port taken (waited 30.0 s)",
  );
  await new Promise(setImmediate);
  vi.setSystemTime(Date.now() + 30_001);
  await ended;
});
