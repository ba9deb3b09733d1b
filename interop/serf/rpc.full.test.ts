/**
 * Combines the command lines and RPC servers of Hearsay and Serf: Hearsay's command line must print the same as Serf's with a
 * Serf agent, and Serf's command line must work with Hearsay's server.
 */
import { randomBytes } from "node:crypto";
import type { IncomingQuery } from "hearsay";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { RpcClient, type RpcQueryRecord, type StreamRecord } from "../../packages/agent/src/rpc/client/client.ts";
import { RpcServer } from "../../packages/agent/src/rpc/server.ts";
import { TestHost } from "../../packages/agent/test/host.ts";
import { changeMembers, memberRecord, showCoordinates } from "../../packages/agent/test/members.ts";
import { closedAddress } from "../../tests/loopback.ts";
import { type Agent, hasSerf, launch, Pool, program, runCli, sleep, untilAllSee, waitFor } from "../harness.ts";

/** Runs a command that may fail: standard output, exit code and standard error. */
async function run(cli: "serf" | "hearsay", ...args: string[]): Promise<{ out: string; error: string }> {
  try {
    return { out: await runCli(cli, args), error: "" };
  } catch (error) {
    return { out: "", error: (error as Error).message };
  }
}

/** Sorts the rows, and the tags in each row. */
function ordered(table: string): string {
  const rows = table.split("\n").map((row) => row.replace(/\S+=\S+/g, (tags) => tags.split(",").sort().join(",")));
  return rows
    .filter((row) => row !== "")
    .sort()
    .join("\n");
}

/** Sorts members by name, because their order in JSON varies. */
function byName(json: string): unknown {
  const { members } = JSON.parse(json) as { members: { name: string }[] | null };
  return members?.sort((a, b) => (a.name < b.name ? -1 : 1)) ?? null;
}

describe.skipIf(!hasSerf)("our command line against Serf's agents", () => {
  const pool = new Pool("rpc");
  let a: Agent;
  let b: Agent;
  beforeAll(async () => {
    a = await pool.serf({ tags: { role: "web", dc: "east" } });
    b = await pool.serf({ tags: { role: "db", note: "<x&y>" }, join: a, flags: ["-profile=local"] });
    await untilAllSee([a, b], { [a.name]: "alive", [b.name]: "alive" });
  });
  afterAll(() => pool[Symbol.asyncDispose]());

  test.each([
    [[]],
    [["-detailed"]],
    [["-status=alive"]],
    [["-tag=role=w.*", "-tag", "dc=e(as|we)t"]],
    [["--tag", "role=db", "-detailed"]],
    [["-name", ".*-serf-1"]],
    [["-status=left|failed"]],
  ])("members %j", async (flags) => {
    const at = `-rpc-addr=${a.rpc}`;
    const [theirs, ours] = await Promise.all([
      runCli("serf", ["members", at, ...flags]),
      runCli("hearsay", ["members", at, ...flags]),
    ]);
    expect(ordered(ours)).toBe(ordered(theirs));
  });

  test.each([[[]], [["-tag=role=db"]], [["-name=nobody"]]])("members as JSON %j", async (flags) => {
    const args = ["members", "-format=json", `-rpc-addr=${a.rpc}`, ...flags];
    const [theirs, ours] = await Promise.all([runCli("serf", args), runCli("hearsay", args)]);
    expect(byName(ours)).toEqual(byName(theirs));
    // With at most one member there is only one order, so the bytes can be compared.
    if (flags.length > 0) expect(ours).toBe(theirs);
  });

  test("info, as text and as JSON", async () => {
    const args = ["info", `-rpc-addr=${a.rpc}`];
    expect(await runCli("hearsay", args)).toBe(await runCli("serf", args));
    const json = [...args, "-format", "json"];
    expect(await runCli("hearsay", json)).toBe(await runCli("serf", json));
  });

  test("errors of a Serf agent are printed on one line", async () => {
    const at = `-rpc-addr=${a.rpc}`;
    const { error: pattern } = await run("hearsay", "members", at, "-name=(");
    expect(pattern).toContain(
      "Error retrieving members: the agent closed the connection; is one of the patterns invalid?",
    );
    const { error: why } = await run("hearsay", "why", at, b.name);
    expect(why).toContain("this agent cannot explain a member's status: it is running Serf");
    const { error: token } = await run("hearsay", "members", at, "-rpc-auth=x");
    expect(token).toContain("Invalid authentication token; check -rpc-auth");
    const { error: join } = await run("hearsay", "join", at, await closedAddress(), await closedAddress());
    expect(join).toMatch(/Error joining the cluster: Failed to join .*connection refused; Failed to join .*refused\n$/);
  });

  test("join, force-leave -prune, leave, force-leave", async () => {
    const c = await pool.serf();
    const joined = await runCli("hearsay", ["join", `-rpc-addr=${c.rpc}`, a.gossip, b.gossip]);
    expect(joined).toBe("Successfully joined cluster by contacting 2 nodes.\n");
    const alive = { [a.name]: "alive", [b.name]: "alive" };
    await untilAllSee([a, b, c], { ...alive, [c.name]: "alive" });
    await c.kill();
    await untilAllSee([a, b], { ...alive, [c.name]: "failed" });
    // No plain force-leave precedes the prune. Each push/pull raises the Lamport time of a leave (Serf delegate.go MergeRemoteState),
    // so a Serf agent can ignore another Serf agent's prune of a member that has left.
    expect(await runCli("hearsay", ["force-leave", "-prune", `-rpc-addr=${a.rpc}`, c.name])).toBe("");
    await untilAllSee([a, b], alive);

    const d = await pool.serf({ join: a });
    const e = await pool.serf({ join: a });
    await untilAllSee([a, b, d, e], { ...alive, [d.name]: "alive", [e.name]: "alive" });
    d.mayEnd();
    expect(await runCli("hearsay", ["leave", `-rpc-addr=${d.rpc}`])).toBe("Graceful leave complete\n");
    expect(await d.exited).toMatchObject({ code: 0 });
    await e.kill();
    await untilAllSee([a, b], { ...alive, [d.name]: "left", [e.name]: "failed" });
    expect(await runCli("hearsay", ["force-leave", `-rpc-addr=${a.rpc}`, e.name])).toBe("");
    await untilAllSee([a, b], { ...alive, [d.name]: "left", [e.name]: "left" });
  });
});

describe.skipIf(!hasSerf)("Serf's command line against our server", () => {
  let host: TestHost;
  let server: RpcServer;
  let at: string;
  const first = randomBytes(32).toString("base64");
  beforeEach(async () => {
    const plain = { state: false, keys: [first] };
    const others = ["b", "c"].map((name) => ({ ...plain, name, hasFailed: true as const }));
    host = await TestHost.start({ ...plain, name: "a", tags: { role: "web" } }, ...others);
    changeMembers(host.node, { c: { address: "fd00::3", status: "left", delegateCur: 4 } });
    server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, token: "sesame" });
    at = `-rpc-addr=127.0.0.1:${server.port}`;
  });
  afterEach(() => server.close());
  const serf = (command: string, ...args: string[]) => run("serf", command, at, "-rpc-auth=sesame", ...args);

  test("members", async () => {
    const { out } = await serf("members", "-detailed");
    expect(out.trimEnd().split("\n")).toEqual([
      "a  10.0.0.1:7946   alive   role=web  Protocol Version: 5  Available Protocol Range: [2, 5]",
      "b  10.0.0.2:7946   failed            Protocol Version: 5  Available Protocol Range: [2, 5]",
      "c  [fd00::3]:7946  left              Protocol Version: 4  Available Protocol Range: [2, 5]",
    ]);
    expect((await serf("members", "-status=(left|failed)", "-name=[b-z]")).out.match(/^\w/gm)).toEqual(["b", "c"]);
    expect((await serf("members", "-tag=role=w.*")).out).toBe("a  10.0.0.1:7946  alive  role=web\n");
    // An invalid pattern: the server closes the connection without an answer, as Serf does.
    expect((await serf("members", "-name=(")).error).toContain("client closed");
  });

  test("info", async () => {
    const { out } = await serf("info");
    expect(out).toMatch(/^agent:\n\tname = a\n/);
    expect(out).toMatch(/^\tmembers = 3$/m);
    const json = JSON.parse((await serf("info", "-format=json")).out) as Record<string, Record<string, string>>;
    expect(json.tags).toEqual({ role: "web" });
  });

  test("join", async () => {
    expect((await serf("join", "10.0.0.1", "10.0.0.2")).out).toBe(
      "Successfully joined cluster by contacting 1 nodes.\n",
    );
    const { error } = await serf("join", "10.0.0.2");
    expect(error).toContain(
      "Error joining the cluster: 1 error occurred:\n\t* Failed to join 10.0.0.2:7946: cannot be reached (connection refused)",
    );
  });

  test("force-leave, tags, leave", async () => {
    expect((await serf("force-leave", "b")).error).toBe("");
    expect((await serf("force-leave", "-prune", "b")).error).toBe("");
    expect((await serf("tags", "-set", "dc=east", "-delete", "role")).out).toBe("Successfully updated agent tags\n");
    expect((await serf("leave")).out).toBe("Graceful leave complete\n");
    expect(host.pool.calls.slice(-4)).toEqual([
      ["forceLeave", "b", false],
      ["forceLeave", "b", true],
      ["setTags", { dc: "east" }],
      ["leave"],
    ]);
  });

  test("monitor: the log, and member events", async () => {
    host.logBuffer.add({ level: "INFO", text: "2026/11/22 10:00:00 [INFO] agent: hello" });
    const monitor = launch([...program("serf"), "monitor", at, "-rpc-auth=sesame", "-log-level=info"]);
    let out = "";
    monitor.stdout!.on("data", (text: Buffer) => {
      out += text;
    });
    try {
      await waitFor(() => {
        host.node.emit("member-join", memberRecord("d", { address: "10.0.0.4", tags: { k: "v" } }));
        return out.includes('"d"');
      });
      expect(out).toContain("[INFO] agent: hello");
      expect(out).toContain('"member-join"');
      expect(out).toContain('"d"');
    } finally {
      monitor.kill("SIGKILL");
    }
  });

  test("the token", async () => {
    expect((await run("serf", "members", at)).error).toContain("Authentication required");
    expect((await run("serf", "members", at, "-rpc-auth=x")).error).toContain("Invalid authentication token");
  });

  test("event", async () => {
    expect((await serf("event", "-coalesce=false", "deploy", "1.2.3")).out).toBe(
      "Event 'deploy' dispatched! Coalescing enabled: false\n",
    );
    expect(host.pool.calls.at(-1)).toEqual(["userEvent", "deploy", "1.2.3", false]);
    const { error } = await serf("event", "deploy", "x".repeat(600));
    expect(error).toContain("Error sending event: user event exceeds configured limit of 512 bytes before encoding");
  });

  test("query, as text and as JSON, with its filters", async () => {
    host.pool.answer("a", "load", "0.42\n");
    // Serf's command drops the records that it has not read when the query ends, so the end comes in real time.
    host.pool.queryMs = 0;
    let settled: Promise<void> | undefined;
    host.node.on("query", () => {
      settled = sleep(1000).then(() => host.pool.settle());
    });
    const { out } = await serf("query", "-timeout=300ms", "-relay-factor=2", "-node=a", "-tag=role=.*", "load", "15m");
    // Serf's command reads acks and responses from two channels, in random order if both are ready.
    expect(out.trimEnd().split("\n").sort()).toEqual([
      "Ack from 'a'",
      "Query 'load' dispatched",
      "Response from 'a': 0.42",
      "Total Acks: 1",
      "Total Responses: 1",
    ]);
    expect(host.pool.calls.at(-1)).toMatchObject([
      "query",
      "load",
      "15m",
      {
        filterNodes: ["a"],
        filterTags: { role: ".*" },
        acks: true,
        relayFactor: 2,
        timeout: 300,
        endEarly: false,
      },
    ]);
    // Virtual time that is still passing would end the next query at once.
    await settled;
    const json = JSON.parse((await serf("query", "-timeout=300ms", "-no-ack", "-format=json", "load")).out);
    expect(json).toEqual({ Acks: null, Responses: { a: "0.42\n" } });
    expect((await serf("query", "_serf_conflict")).error).toContain("Queries cannot contain the '_serf_' prefix");
  });

  test("keys: all four commands, and messages of members", async () => {
    const second = randomBytes(16).toString("base64");
    await using plain = await RpcServer.listen(await TestHost.start("a"), { host: "127.0.0.1", port: 0 });
    expect((await run("serf", "keys", `-rpc-addr=127.0.0.1:${plain.port}`, "-list")).error).toContain(
      "failed:  a  Keyring is empty (encryption not enabled)\n\nFailed to gather member keys: 1/1 nodes reported failure",
    );
    expect((await serf("keys", `-install=${second}`)).out).toContain("Successfully installed key!");
    expect((await serf("keys", `-use=${second}`)).out).toContain("Successfully changed primary key!");
    // The answer to `list-keys` has a field that Serf's client does not know.
    const { out } = await serf("keys", "-list");
    expect(out).toContain("Keys gathered, listing cluster keys...");
    expect(
      out
        .match(/^\s*\S+\s+\[1\/1\]$/gm)
        ?.map((row) => row.trim().split(/\s+/)[0])
        ?.sort(),
    ).toEqual([first, second].sort());
    expect((await serf("keys", `-remove=${second}`)).error).toContain("removing the primary key is not allowed");
    expect((await serf("keys", `-remove=${first}`)).out).toContain("Successfully removed key!");
    expect((await serf("keys", "-use=AAE")).error).toContain("illegal base64 data at input byte 0");
  });

  test("rtt and reachability", async () => {
    const place = (x: number) => ({ vec: [x, 0, 0, 0, 0, 0, 0, 0], error: 0.2, adjustment: 0, height: 1e-5 });
    showCoordinates(host.node, { a: place(0), b: place(0.012) });
    expect((await serf("rtt", "b")).out).toBe("Estimated b <-> a rtt: 12.020 ms\n");
    expect((await serf("rtt", "a", "c")).error).toContain('Could not find a coordinate for node "c"');
    const { out } = await serf("reachability", "-verbose");
    expect(out).toContain("Total members: 3, live members: 1");
    expect(out).toContain("Ack from 'a'");
    expect(out).toContain("Successfully contacted all live nodes");
    changeMembers(host.node, { b: { status: "alive" } });
    expect((await serf("reachability")).error).toContain("Missing acks from:\n\tb\n");
  });

  test("monitor: user events, and queries with their IDs", async () => {
    const monitor = launch([...program("serf"), "monitor", at, "-rpc-auth=sesame"]);
    let out = "";
    monitor.stdout!.on("data", (text: Buffer) => {
      out += text;
    });
    try {
      await waitFor(async () => {
        await host.node.userEvent("deploy", "now", { coalesce: true });
        host.node.emit("query", incoming("ask"));
        return out.includes("\tID: 2\n");
      });
      expect(out).toContain('Name: "deploy"');
      expect(out).toContain("Payload: []byte{0x6e, 0x6f, 0x77}");
      expect(out).toContain("\tID: 1\n");
      expect(out).toContain("\tID: 2\n");
    } finally {
      monitor.kill("SIGKILL");
    }
  });
});

function incoming(name: string): IncomingQuery {
  const deadline = new Date(Date.now() + 10_000);
  return { name, payload: new Uint8Array(0), lTime: 1, id: 1, from: "b", deadline, respond: async () => {} };
}

describe.skipIf(!hasSerf)("our client against Serf's agents", () => {
  const pool = new Pool("rpc-client");
  const key = randomBytes(32).toString("base64");
  let a: Agent;
  let b: Agent;
  const clients: RpcClient[] = [];
  beforeAll(async () => {
    const flags = ["-profile=local"];
    a = await pool.serf({ encrypt: key, flags, tags: { role: "web" } });
    b = await pool.serf({ encrypt: key, flags: [...flags, "-event-handler=query:load=echo 0.42"], join: a });
    await untilAllSee([a, b], { [a.name]: "alive", [b.name]: "alive" });
  });
  afterAll(async () => {
    for (const client of clients) await client.close();
    await pool[Symbol.asyncDispose]();
  });
  async function dial(to: Agent): Promise<RpcClient> {
    const [host, port] = to.rpc.split(":") as [string, string];
    const client = await RpcClient.connect({ host, port: Number(port) });
    clients.push(client);
    return client;
  }
  async function until<T, R extends T>(records: AsyncIterable<T>, wanted: (record: T) => record is R): Promise<R> {
    for await (const record of records) if (wanted(record)) return record;
    throw new Error("the stream has ended");
  }

  test("event, from one agent to a stream at the other", async () => {
    const [here, there] = [await dial(a), await dial(b)];
    const stream = await there.stream("user:deploy");
    await here.event("other", "x");
    await here.event("deploy", Uint8Array.of(0, 255), { coalesce: false });
    const record = await until(stream, (one): one is StreamRecord & { event: "user" } => one.event === "user");
    expect(record).toMatchObject({ name: "deploy", payload: Uint8Array.of(0, 255), coalesce: false });
    // The reader has stopped the stream. The connection must stay usable.
    expect(await there.members()).toHaveLength(2);
    await expect(here.event("big", "x".repeat(600))).rejects.toMatchObject({
      message: "user event exceeds configured limit of 512 bytes before encoding",
    });
    await expect(here.stream("nonesuch")).rejects.toMatchObject({ message: "Invalid event filter" });
  });

  test("query: acks, a handler's answer, filters, and the end", async () => {
    const client = await dial(a);
    const ask = async (wish: Parameters<RpcClient["query"]>[0]) => {
      const records: RpcQueryRecord[] = [];
      for await (const record of await client.query(wish)) records.push(record);
      return records.map(({ type, from, payload }) => `${type} ${from} ${Buffer.from(payload)}`).sort();
    };
    // Serf waits until the timeout.
    const answers = await Promise.all([
      ask({ name: "load", requestAck: true, timeoutMs: 5000 }),
      // Serf must ignore a field that it does not know.
      ask({ name: "load", filterTags: { role: "^w" }, requestAck: true, timeoutMs: 5000, endEarly: true }),
      ask({ name: "_serf_ping", filterNodes: [b.name], requestAck: true, timeoutMs: 5000 }),
    ]);
    expect(answers).toEqual([
      [`ack ${a.name} `, `ack ${b.name} `, `response ${b.name} 0.42\n`],
      [`ack ${a.name} `],
      [`ack ${b.name} `],
    ]);
    await expect(client.query({ name: "x", payload: new Uint8Array(1100) })).rejects.toMatchObject({
      message: "query exceeds limit of 1024 bytes",
    });
  });

  test("a query from a stream can be answered once; a query that is stopped early does not disturb the connection", async () => {
    const [asker, answerer] = [await dial(a), await dial(b)];
    const stream = await answerer.stream("query:ask");
    const answers = await asker.query({
      name: "ask",
      payload: Buffer.from("what?"),
      requestAck: true,
      timeoutMs: 60_000,
    });
    const query = await until(stream, (one): one is StreamRecord & { event: "query" } => one.event === "query");
    expect([query.id, Buffer.from(query.payload).toString()]).toEqual([1n, "what?"]);
    await answerer.respond(query.id, Buffer.from("that"));
    await expect(answerer.respond(query.id, Buffer.from("again"))).rejects.toMatchObject({
      message: "failed to respond to key query: response already sent",
    });
    await expect(answerer.respond(99n, Buffer.from("x"))).rejects.toMatchObject({
      message: "No pending queries matching ID",
    });
    const answer = await until(answers, (one): one is RpcQueryRecord & { type: "response" } => one.type === "response");
    expect([answer.from, Buffer.from(answer.payload).toString()]).toEqual([b.name, "that"]);
    // Serf keeps sending records until the deadline, including `done`. The client must skip them.
    const short = await asker.query({ name: "q", requestAck: true, timeoutMs: 300 });
    for await (const _record of short) break;
    await sleep(600);
    expect(await asker.members()).toHaveLength(2);
  });

  test("monitor", async () => {
    const client = await dial(a);
    const lines = await client.monitor("debug");
    const line = await until(lines, (one): one is string => one.includes("serf: EventMemberJoin"));
    expect(line).toContain("[INFO]");
    await expect(client.monitor("loud")).rejects.toMatchObject({ message: "Unknown log level: LOUD" });
  });

  test("keys on an encrypted pool", async () => {
    const client = await dial(a);
    const second = randomBytes(16).toString("base64");
    const counts = { ok: true, error: "", nodes: 2, errors: 0, responses: 2 };
    expect(await client.listKeys()).toEqual({
      ...counts,
      messages: {},
      keys: { [key]: 2 },
      primaryKeys: {},
      silent: [],
    });
    expect(await client.installKey(second)).toMatchObject(counts);
    expect(await client.useKey(second)).toMatchObject(counts);
    const refused = await client.removeKey(second);
    expect(refused).toMatchObject({ error: "2/2 nodes reported failure", errors: 2 });
    expect(refused.messages[a.name]).toBe("Removing the primary key is not allowed");
    expect(await client.removeKey(key)).toMatchObject(counts);
    expect(await client.listKeys()).toMatchObject({ ...counts, keys: { [second]: 2 } });
    expect(await client.useKey("AAE")).toMatchObject({ error: "illegal base64 data at input byte 0", nodes: 0 });
  });

  test("coordinate", async () => {
    const client = await dial(a);
    const own = await client.getCoordinate(a.name);
    expect(own?.vec).toHaveLength(8);
    expect(own!.height).toBeGreaterThan(0);
    expect(await client.getCoordinate("nobody")).toBeUndefined();
  });

  test("tags", async () => {
    const client = await dial(a);
    await client.tags({ dc: "east" }, ["role"]);
    const members = await client.members();
    expect(members.find(({ name }) => name === a.name)?.tags).toEqual({ dc: "east" });
  });
});

describe.skipIf(!hasSerf)("both command lines against our agent", () => {
  test("say the same", async () => {
    await using pool = new Pool("rpc-both");
    const a = await pool.hearsay({ tags: { role: "web", dc: "east" } });
    const b = await pool.serf({ join: a, tags: { role: "db" } });
    await untilAllSee([a, b], { [a.name]: "alive", [b.name]: "alive" });
    for (const flags of [[], ["-detailed"], ["-status=alive", "-tag=role=db"], ["-format=json", "-tag=role=web"]]) {
      const args = ["members", `-rpc-addr=${a.rpc}`, ...flags];
      expect(ordered(await runCli("hearsay", args))).toBe(ordered(await runCli("serf", args)));
    }
  });
});
