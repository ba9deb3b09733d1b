/** An agent with a node of a test pool: events, handlers, tags, reloads, name conflict votes. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type HearsayNode, NodeError } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type AgentConfig, DEFAULT_CONFIG, program } from "../../test/composed.ts";
import { emitMember, memberRecord } from "../../test/members.ts";
import { AgentPool, type MemberOptions } from "../../test/pool.ts";
import { parseHandlerSpec } from "../config/handler-spec.ts";
import { bindAddress } from "../config/node-options.ts";
import { AgentLog } from "../log/agent-log.ts";
import { RpcClient } from "../rpc/client/client.ts";
import { Agent } from "./agent.ts";

let directory: string;
let pool: AgentPool;
let node: HearsayNode;
let open: Agent[];
let text: string;
/** Error of the next writes to the log. */
let logError: Error | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-agent-"));
  open = [];
  text = "";
  logError = undefined;
});
afterEach(async () => {
  await Promise.all(open.map((agent) => agent.close()));
  rmSync(directory, { recursive: true });
});

const path = (name: string) => join(directory, name);
const content = (name: string) => readFileSync(path(name), "utf8");
const config = (fields: Partial<AgentConfig>): AgentConfig => ({
  ...DEFAULT_CONFIG,
  rpcAddr: "127.0.0.1:0",
  ...fields,
});
const handlers = (...specs: string[]) => ({ eventHandlers: specs.map(parseHandlerSpec) });

/** @param others the other members of the pool */
async function start(fields: Partial<AgentConfig> = {}, ...others: MemberOptions[]): Promise<Agent> {
  const write = (line: string, done: (error?: Error) => void) => {
    if (logError === undefined) text += line;
    done(logError);
  };
  const log = new AgentLog({ level: "INFO", format: "text", write });
  log.open();
  const createNode: typeof program.createNode = async ({ tags = {} }) => {
    pool = await AgentPool.start({ name: "me", tags, state: fields.state ?? true }, ...others);
    node = pool.node;
    return node;
  };
  const agent = await Agent.start(config(fields), [], log, { ...program, createNode });
  open.push(agent);
  return agent;
}

const event = (name: string) => node.emit("user-event", { name, lTime: 1, coalesce: false, payload: Buffer.from("p") });

test("events are logged and passed to handlers and listeners", async () => {
  const agent = await start(handlers(`user=cat > ${path("seen")}; echo $SERF_USER_EVENT >> ${path("seen")}`));
  // The agent's own join is coalesced for a second of real time, so it could arrive between the events below.
  await expect.poll(() => text).toContain("Received event: member-join");
  const seen: string[] = [];
  const stop = agent.follow(({ kind }) => seen.push(kind));
  event("deploy");
  node.query("load");
  await pool.settle();
  expect(text).toMatch(
    /\[INFO\] agent: Received event: user-event: deploy\n.*\[INFO\] agent: Received event: query: load\n/,
  );
  expect(seen).toEqual(["user", "query"]);
  stop();
  event("later");
  expect(seen).toHaveLength(2);
  await expect.poll(() => content("seen")).toBe("p\nlater\n");
});

test("an agent that stops without a leave hands its recent writes over", async () => {
  const agent = await start({}, "other");
  await Promise.all([node.shared.set("import", "done"), node.counter("imports").add()]);
  await agent.close();
  const other = pool.of("other");
  expect([other.shared.get("import"), other.counter("imports").value()]).toEqual(["done", 1n]);
});

test("stats: current handlers, lost events and coordinate resets", async () => {
  const agent = await start(handlers("user:a=x", "y"));
  expect(agent.stats()).toMatchObject({
    event_handlers: { "user:a": "x", "*:": "y" },
    serf: { coordinate_resets: "0" },
    hearsay: { handler_events_lost: "0" },
  });
  await agent.reload(config(handlers("query=z")));
  expect(agent.stats().event_handlers).toEqual({ "query:": "z" });
  const without = await start({ disableCoordinates: true });
  expect(without.stats().serf).not.toHaveProperty("coordinate_resets");
});

test("stats: counts, traffic and refusals of replicated state; no such group if it is off", async () => {
  const agent = await start({}, "b");
  await node.state.set("a", 1);
  await pool.write("b", "x", 1);
  await pool.write("b", "y", 1);
  await node.shared.set("s", 1);
  await node.counter("n").add();
  node.aggregate("load", () => 1);
  expect(agent.stats()).not.toHaveProperty("drops");
  const drops = {
    "state: delta-gap": 2,
    "extension-stranger": 3,
    "counters: full": 4,
    "unknown-ack": 1,
    "label-mismatch": 0,
  };
  const stats = node.stats();
  node.stats = () => ({ ...stats, drops });
  expect(agent.stats()).toMatchObject({
    state: {
      own_keys: "1",
      keys: "3",
      members_with_keys: "2",
      shared_keys: "1",
      counters: "1",
      aggregates: "1",
      packets_sent: `${stats.statePacketsSent}`,
      packets_received: `${stats.statePacketsReceived}`,
      bytes_sent: `${stats.stateBytesSent}`,
      bytes_received: `${stats.stateBytesReceived}`,
      refused: "9",
    },
  });
  expect(agent.stats().drops).toEqual({
    "state: delta-gap": "2",
    "extension-stranger": "3",
    "counters: full": "4",
    "unknown-ack": "1",
  });
  expect((await start({ state: false })).stats()).not.toHaveProperty("state");
});

test("the log of its commands", async () => {
  const agent = await start({}, "b", { name: "old", hasFailed: true });
  text = "";
  await agent.join(["10.0.0.2", "10.0.0.3"], true);
  await agent.join(["10.0.0.3"], false);
  await agent.forceLeave("old", false);
  await agent.forceLeave("old", true);
  for (let i = 0; i < 3; i++) await agent.forceLeave("nobody", false);
  await agent.changeTags({ role: "db" }, ["zone"]);
  await agent.reload(config({ logLevel: "DEBUG" }));
  await agent.leave();
  await agent.leave();
  const lines = text
    .split("\n")
    .map((line) => line.replace(/^ +\S+ \S+ /, ""))
    .filter((line) => !/ (serf|memberlist): |Received event/.test(line));
  expect(lines).toMatchInlineSnapshot(`
    [
      "[INFO] agent: joining: [10.0.0.2 10.0.0.3] replay: true",
      "[INFO] agent: joined: 1 nodes",
      "[WARN] agent: error joining 10.0.0.3:7946: cannot be reached (connection refused)",
      "[INFO] agent: joining: [10.0.0.3] replay: false",
      "[WARN] agent: error joining 10.0.0.3:7946: cannot be reached (connection refused)",
      "[INFO] agent: Force leaving node: old",
      "[INFO] agent: Force leaving node: old (prune)",
      "[INFO] agent: Force leaving node: nobody",
      "[WARN] agent: force-leave: unknown member "nobody"; run "hearsay members" to list the members",
      "[INFO] agent: Force leaving node: nobody",
      "[INFO] agent: Force leaving node: nobody",
      "[INFO] agent: configuration reloaded",
      "[INFO] agent: requesting graceful leave from the pool",
      "",
    ]
  `);
  expect(pool.calls.map((call) => JSON.stringify(call))).toMatchInlineSnapshot(`
    [
      "["join",["10.0.0.2","10.0.0.3"]]",
      "["join",["10.0.0.3"]]",
      "["forceLeave","old",false]",
      "["forceLeave","old",true]",
      "["forceLeave","nobody",false]",
      "["forceLeave","nobody",false]",
      "["forceLeave","nobody",false]",
      "["setTags",{"role":"db"}]",
      "["setTags",{}]",
      "["leave"]",
    ]
  `);
});

test("the handler of a reload gets member events, also those of the open window", async () => {
  const agent = await start();
  emitMember(node, "member-failed", memberRecord("b", { status: "failed" }));
  await agent.reload(config(handlers(`member-failed=cut -f1 > ${path("seen")}`)));
  await expect.poll(() => content("seen")).toBe("b\n");
});

test("the first stream of a client gets member events", async () => {
  const agent = await start({ rpcAuth: "token" });
  const port = Number(agent.rpcAddress.split(":")[1]);
  await using client = await RpcClient.connect({ host: "127.0.0.1", port, token: "token" });
  const records = (await client.stream("member-failed"))[Symbol.asyncIterator]();
  emitMember(node, "member-failed", memberRecord("b", { status: "failed" }));
  expect((await records.next()).value).toMatchObject({ members: [{ name: "b" }] });
});

test("a reload replaces handlers and tags", async () => {
  const agent = await start({ ...handlers(`echo old >> ${path("seen")}`), tags: { a: "1" } });
  await agent.changeTags({ b: "2" }, []);
  await agent.reload(config({ ...handlers(`echo new >> ${path("seen")}`), tags: { c: "3" } }));
  event("x");
  await expect.poll(() => content("seen")).toBe("new\n");
  expect(node.local().tags).toEqual({ c: "3" });
  // The same tags again must not cause a broadcast.
  const before = pool.calls.length;
  await agent.reload(config({ tags: { c: "3" } }));
  expect(pool.calls).toHaveLength(before);
  vi.spyOn(node, "setTags").mockRejectedValue(new NodeError("TAGS_TOO_LARGE", "too many"));
  await agent.reload(config({ tags: { d: "4" } }));
  expect(text).toContain("[ERR] agent: tags not reloaded: too many\n");
  expect(text).toContain('configuration reloaded, except "tags"\n');
});

test("of many reloads at the same time, only the first and the last broadcast their tags", async () => {
  const agent = await start({ tags: { a: "0" } });
  const before = pool.calls.length;
  const first = agent.reload(config({ tags: { a: "1" } }));
  await expect.poll(() => pool.calls.length).toBeGreaterThan(before);
  await Promise.all([first, ...["2", "3", "4"].map((a) => agent.reload(config({ tags: { a } })))]);
  expect(pool.calls.slice(before)).toEqual([
    ["setTags", { a: "1" }],
    ["setTags", { a: "4" }],
  ]);
  expect(node.local().tags).toEqual({ a: "4" });
});

test("the tags file: read at the start, written before the broadcast, restored if the node refuses the tags", async () => {
  writeFileSync(path("tags.json"), '{"role": "db"}');
  const agent = await start({ tagsFile: path("tags.json") });
  expect(node.local().tags).toEqual({ role: "db" });
  await Promise.all([agent.changeTags({ a: "1" }, []), agent.changeTags({ b: "2" }, ["role"])]);
  expect(node.local().tags).toEqual({ a: "1", b: "2" });
  expect(JSON.parse(content("tags.json"))).toEqual({ a: "1", b: "2" });
  vi.spyOn(node, "setTags").mockRejectedValue(new NodeError("TAGS_TOO_LARGE", "too many"));
  await expect(agent.changeTags({ c: "3" }, [])).rejects.toThrow("too many");
  expect(JSON.parse(content("tags.json"))).toEqual({ a: "1", b: "2" });
});

test("a reload reads the tags file again; a missing, invalid or contradictory file changes nothing", async () => {
  const tagsFile = path("tags.json");
  const agent = await start({ tagsFile });
  await agent.reload(config({ tagsFile }));
  expect(existsSync(tagsFile)).toBe(false);
  await agent.changeTags({ a: "1" }, []);
  await agent.reload(config({ tagsFile }));
  expect([node.local().tags, JSON.parse(content("tags.json"))]).toEqual([{ a: "1" }, { a: "1" }]);
  writeFileSync(tagsFile, '{"b": "2"}');
  await agent.reload(config({ tagsFile }));
  expect(node.local().tags).toEqual({ b: "2" });
  expect(text).not.toContain("tags not reloaded");
  await agent.reload(config({ tagsFile, tags: { c: "3" } }));
  expect(text).toContain("[ERR] agent: tags not reloaded: Tags config not allowed while using tag files");
  writeFileSync(tagsFile, "{");
  await agent.reload(config({ tagsFile }));
  expect(text).toContain("[ERR] agent: tags not reloaded: Failed to decode tags file");
  // A reload must not change the file, even if the node refuses its tags.
  writeFileSync(tagsFile, '{"d": "4"}');
  vi.spyOn(node, "setTags").mockRejectedValue(new NodeError("TAGS_TOO_LARGE", "too many"));
  await agent.reload(config({ tagsFile }));
  expect([node.local().tags, content("tags.json")]).toEqual([{ b: "2" }, '{"d": "4"}']);
});

test("events before the end of a graceful leave are handled; then the handlers end", async () => {
  const run = `sleep 0.1; echo $SERF_EVENT $SERF_USER_EVENT >> ${path("seen")}`;
  const agent = await start(handlers(`user=${run}`));
  for (const name of ["a", "b"]) event(name);
  node.emit("user-event", { name: "gathered", lTime: 2, coalesce: true, payload: Buffer.from("") });
  await agent.leave();
  const finished = agent.finish();
  await expect.poll(() => pool.calls).toContainEqual(["close"]);
  event("late");
  await finished;
  expect(content("seen")).toBe("user a\nuser b\nuser gathered\n");
});

test("events of unfinished handlers are reported when the agent is closed", async () => {
  // The handler ends when the test's directory is removed.
  writeFileSync(path("busy"), "");
  const agent = await start(handlers(`user=while [ -e ${path("busy")} ]; do sleep 0.02; done`));
  for (const name of ["a", "b", "c"]) event(name);
  expect(await agent.metrics()).toContain("\nhearsay_handler_events_waiting 2\n");
  const finished = agent.finish();
  await agent.close();
  await finished;
  expect(text).toContain("[WARN] agent: 2 events were dropped because their event handlers were still busy");
});

test("refused before anything starts", async () => {
  const started = vi.spyOn(AgentPool, "start");
  await expect(start({ tagsFile: path("t"), tags: { a: "b" } })).rejects.toThrow(
    "Tags config not allowed while using tag files",
  );
  writeFileSync(path("t"), "{");
  await expect(start({ tagsFile: path("t") })).rejects.toThrow("Failed to decode tags file");
  await expect(start({ interfaceName: "nowhere9" })).rejects.toThrow(/^Invalid network interface: .*"nowhere9"/);
  await expect(start({ bind: "192.0.2.7", interfaceName: "lo" })).rejects.toThrow(/does not have the bind address/);
  await expect(start({ nodeName: "a_b", validateNodeNames: true })).rejects.toThrow('-node: "a_b" is not a valid name');
  expect(started).not.toHaveBeenCalled();
  started.mockRestore();
  await expect(start({ discover: "x", insecure: true, mdnsInterface: "nowhere9" })).rejects.toThrow(
    /^-discover: .*nowhere9/,
  );
  // Only in this case was a node started.
  expect(pool.calls).toEqual([["close"]]);
});

test("-iface replaces a wildcard by the interface's address", async () => {
  const bound = async (bind: string) => bindAddress(config({ bind, interfaceName: "lo" }));
  expect(await bound("0.0.0.0")).toBe("127.0.0.1:7946");
  expect(await bound(":7000")).toBe("127.0.0.1:7000");
  expect(await bound("127.0.0.1:0")).toBe("127.0.0.1:0");
  expect(bindAddress(config({ bind: "::" }))).toBe("[::]:7946");
});

test("an agent that loses the name conflict vote ends; one that wins, or gets no votes, stays", async () => {
  const agent = await start();
  node.emit("name-vote", { responses: 0, matching: 0, keep: true });
  node.emit("name-vote", { responses: 3, matching: 2, keep: true });
  node.emit("name-vote", { responses: 3, matching: 1, keep: false });
  expect(await agent.ended).toEqual({
    type: "name-taken",
    message: expect.stringMatching(
      /^node name "me" belongs to another member: only 1 of 3 responding members .*choose another with -node$/,
    ),
  });
  expect(text).toContain("[INFO] serf: majority in name conflict resolution [2 / 3]");
  expect(text).toContain("[WARN] serf: minority in name conflict resolution [1 / 3]");
});

test("with disable_name_resolution it stays in any case", async () => {
  const agent = await start({ disableNameResolution: true, startJoin: ["x"] });
  node.emit("conflict", { name: "me", own: true, held: "a:1", claimed: "b:1" });
  node.emit("name-vote", { responses: 3, matching: 1, keep: false });
  expect(await Promise.race([agent.ended, Promise.resolve("stays")])).toBe("stays");
});

test("events that a slow handler loses, and log lines that cannot be written, are counted", async () => {
  writeFileSync(path("busy"), "");
  const agent = await start(handlers(`user=while [ -e ${path("busy")} ]; do sleep 0.02; done`));
  logError = new Error("ENOSPC");
  const payload = Buffer.alloc(9 * 1024 * 1024);
  // No further warning, that the command is slow.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  for (const name of ["runs", "lost", "waits"]) node.emit("user-event", { name, lTime: 1, coalesce: false, payload });
  const metrics = await agent.metrics().finally(() => vi.useRealTimers());
  // A line for each event, and the warning of the handler.
  expect(metrics).toContain("\nhearsay_log_lines_lost_total 4\n");
  expect(metrics).toContain("\nhearsay_handler_events_waiting 1\n");
  expect(metrics).toContain("\nhearsay_handler_events_lost_total 1\n");
  expect(agent.stats().hearsay!.handler_events_lost).toBe("1");
});

test("the tags file keeps tags that the node has set, although their broadcast has failed", async () => {
  const agent = await start({ tagsFile: path("tags.json") });
  const { setTags } = node;
  node.setTags = async (tags) => {
    await setTags(tags);
    throw new NodeError("TIMED_OUT", "not broadcast within 5 s");
  };
  await expect(agent.changeTags({ a: "1" }, [])).rejects.toThrow("not broadcast");
  expect(JSON.parse(content("tags.json"))).toEqual({ a: "1" });
});

test.each([
  [{ bind: "::" }, true],
  [{ bind: "0.0.0.0" }, true],
  [{ bind: ":7000" }, true],
  [{ bind: "10.0.0.1" }, false],
  [{ bind: "::", advertise: "10.0.0.1" }, false],
])("the log names the address chosen with %j: %s", async (fields, isLogged) => {
  await start(fields);
  expect(text.includes("agent: advertising 10.0.0.1:7946 (set -advertise to choose another)")).toBe(isLogged);
});
