/**
 * Operators' scripts that rely on the events of handlers and on their order, which are therefore final. A real agent runs on a node of
 * the test pool, in virtual time. Functions take the place of the scripts.
 */
import type { NodeOptions } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { Agent } from "../../packages/agent/src/agent/agent.ts";
import { parseHandlerSpec } from "../../packages/agent/src/config/handler-spec.ts";
import { runScript } from "../../packages/agent/src/handlers/run-script.ts";
import { AgentLog } from "../../packages/agent/src/log/agent-log.ts";
import { DEFAULT_CONFIG, program } from "../../packages/agent/test/composed.ts";
import { createNodeOn } from "../../packages/hearsay/src/node.ts";

vi.mock("../../packages/agent/src/handlers/run-script.ts");
vi.mock("../../packages/hearsay/src/node.ts", { spy: true });

/** Runs once for each member of a member event, and once for a user event. */
type Script = (name: string, address: string, event: string) => unknown;

const DEPARTURES = "member-leave,member-failed";
const LATE_LEAVE = "now belongs to the live member";
/** Without crash watches, only probes find a crash, as for a lost machine. */
const plain = { state: false } as const;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** A pool of `agent`, `seed` and `web`. @param scripts by their filters */
async function start(scripts: Record<string, Script>) {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  vi.mocked(runScript).mockImplementation(async (filter, { environment, input }) => {
    for (const line of Buffer.from(input).toString().trimEnd().split("\n")) {
      const [name = "", address = ""] = line.split("\t");
      await scripts[filter]!(name, address, environment.SERF_EVENT!);
    }
    return { exitCode: 0, output: new Uint8Array(0), written: 0, abandon: undefined };
  });
  const pool = await createTestPool({
    nodes: ["agent", "seed", "web"].map((name) => ({ ...plain, name })),
    advanceTimers: (ms) => vi.advanceTimersByTimeAsync(ms),
  });
  const lines: string[] = [];
  const log = new AgentLog({ level: "WARN", format: "text", write: (line) => void lines.push(line) });
  log.open();
  const eventHandlers = Object.keys(scripts).map((filter) => parseHandlerSpec(`${filter}=${filter}`));
  const config = { ...DEFAULT_CONFIG, nodeName: "agent", bind: "127.0.0.1:0", rpcAddr: "127.0.0.1:0", eventHandlers };
  const agent = await Agent.start(config, [], log, { ...program, createNode: async () => pool.nodes[0]! });
  onTestFinished(async () => {
    await agent.close();
    await pool.close();
    vi.useRealTimers();
  });
  await pool.advance("4s");

  /** Kills the process at the address of `web`, and starts one with another name there. */
  function replaceWeb() {
    changeNextStart({ name: "web-new" });
    return pool.restart(2);
  }
  const warnings = () => lines.filter((line) => line.includes(LATE_LEAVE));
  return { pool, agent, seed: pool.nodes[1]!, web: pool.nodes[2]!, replaceWeb, warnings };
}

/** Overrides options that the test pool sets itself. */
function changeNextStart(changes: NodeOptions): void {
  vi.mocked(createNodeOn).mockImplementationOnce((platform, options) =>
    createNodeOn(platform, { ...options, ...changes }),
  );
}

test("a crashed member whose address is reused fails, and does not leave", async () => {
  const events: string[] = [];
  const { pool, replaceWeb, warnings } = await start({ "*": (name, _, event) => events.push(`${event} ${name}`) });
  events.length = 0;
  await replaceWeb();
  await pool.advance("90s");
  expect(events).toEqual(["member-failed web", "member-join web-new"]);
  expect(warnings()).toEqual([]);
});

test("a member that returns during a removal of 13 s is listed in the end", async () => {
  const list = new Set<string>();
  const drain = vi.fn((name: string) => sleep(13_000).then(() => list.delete(name)));
  const { pool, web } = await start({ "member-join": (name) => list.add(name), [DEPARTURES]: drain });
  void web.leave();
  await pool.until(() => drain.mock.calls.length > 0);
  await pool.advance("6s");
  await pool.restart(2);
  await pool.advance("20s");
  expect(drain).toHaveResolvedWith(true);
  expect(list).toContain("web");
});

test("late news of a lost machine gives no departure of the living member at its address", async () => {
  const departed: string[] = [];
  const { pool, agent } = await start({ [DEPARTURES]: (name) => departed.push(name) });
  changeNextStart({ seeds: [] });
  const elder = await pool.add({ ...plain, name: "elder", config: { probeIntervalMs: 600_000 } });
  changeNextStart({ name: "db-old", seeds: [elder.local().address] });
  await pool.add({ ...plain, name: "db-new" });
  await pool.advance("10s");
  await pool.restart(4);
  await pool.advance("4s");
  expect([agent.node.member("db-old"), agent.node.member("db-new")?.status]).toEqual([undefined, "alive"]);
  await pool.until(elder.join([agent.node.local().address]));
  await pool.advance("90s");
  expect(departed).toEqual(["db-old"]);
});

test("in one handler, a user event does not overtake a join", async () => {
  const prepared: string[] = [];
  let deployed: string[] = [];
  const { pool, seed } = await start({
    "member-join,user:deploy": async (name, _, event) => {
      if (event === "user") deployed = [...prepared];
      else if (name.startsWith("web")) await sleep(10_000).then(() => prepared.push(name));
    },
  });
  await pool.add({ ...plain, name: "web-b" });
  await pool.advance("4s");
  await pool.until(seed.userEvent("deploy", "v2", { coalesce: false }));
  expect(prepared).toEqual([]);
  await pool.advance("20s");
  expect(deployed).toEqual(["web", "web-b"]);
});

test("a stopping agent handles its own leave while a handler without a filter is busy", async () => {
  const left: string[] = [];
  const { pool, agent } = await start({
    "*": () => sleep(600_000),
    "member-leave": (name) => left.push(name),
  });
  await pool.until(agent.node.leave());
  void agent.finish();
  await pool.advance("4s");
  expect(left).toEqual(["agent"]);
});

test.each([
  { prune: true, listed: ["agent", "seed", "web-new"], warned: [] },
  {
    prune: false,
    listed: ["agent", "seed"],
    warned: [expect.stringMatching(/leave event for web .* web-new.*-prune/)],
  },
])(
  "a force-leave of a predecessor with prune: $prune leaves $listed in a list by address",
  async ({ prune, listed, warned }) => {
    const list = new Map<string, string>();
    const edit: Script = (name, address, event) =>
      event === "member-join" ? list.set(address, name) : list.delete(address);
    const { pool, seed, replaceWeb, warnings } = await start({ [`member-join,${DEPARTURES}`]: edit });
    await replaceWeb();
    await pool.until(() => [...list.values()].includes("web-new"));
    await pool.until(seed.forceLeave("web", { prune }));
    await pool.advance("90s");
    expect([...list.values()]).toEqual(listed);
    expect(warnings()).toEqual(warned);
  },
);

test.each([
  { reason: "no handler takes leaves", filter: "member-join,member-failed", isReplacementAlive: true },
  { reason: "the replacement has failed too", filter: "*", isReplacementAlive: false },
])("a force-leave causes no warning if $reason", async ({ filter, isReplacementAlive }) => {
  const { pool, agent, seed, replaceWeb, warnings } = await start({ [filter]: () => {} });
  await replaceWeb();
  await pool.advance("40s");
  if (!isReplacementAlive) pool.crash(2);
  await pool.advance("40s");
  await pool.until(seed.forceLeave("web"));
  await pool.advance("10s");
  expect([agent.node.member("web")?.status, warnings()]).toEqual(["left", []]);
});

test("a list that is rendered from the member table at each event drops a predecessor", async () => {
  const render = vi.fn<() => string[]>();
  const { pool, agent, replaceWeb } = await start({ [`member-join,${DEPARTURES}`]: render });
  render.mockImplementation(() => agent.node.members().flatMap(({ name, status }) => (status === "alive" ? name : [])));
  await replaceWeb();
  await pool.until(() => agent.node.member("web")?.status === "failed");
  await pool.advance("4s");
  expect(render).toHaveLastReturnedWith(["agent", "seed", "web-new"]);
});

test("a member that leaves during its slow join script is not listed in the end", async () => {
  const list = new Set<string>();
  const warmUp = vi.fn((_: string) => sleep(13_000));
  const { pool } = await start({
    "member-join": (name) => name === "web-b" && warmUp(name).then(() => list.add(name)),
    [DEPARTURES]: (name) => list.delete(name),
  });
  const brief = await pool.add({ ...plain, name: "web-b" });
  await pool.until(() => warmUp.mock.calls.length > 0);
  await pool.until(brief.leave());
  await pool.advance("20s");
  expect(warmUp).toHaveResolved();
  expect([...list]).toEqual([]);
});
