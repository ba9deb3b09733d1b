import type { HearsayNode } from "hearsay";
import { NodeError } from "hearsay";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { TestHost } from "../../../test/host.ts";
import { memberRecord, showCoordinates } from "../../../test/members.ts";
import { Peer, request } from "../../../test/peer.ts";
import type { AgentPool } from "../../../test/pool.ts";
import { RpcServer } from "../server.ts";

/** The limits of packages/agent/README.md. */
const MAX_STREAMS = 64;
const MAX_QUERIES = 64;
const MAX_QUERIES_OF_ALL = 512;

const KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";

let host: TestHost;
let pool: AgentPool;
let node: HearsayNode;
let server: RpcServer;
const peers: Peer[] = [];

beforeEach(async () => {
  host = await TestHost.start({ name: "a", keys: [KEY] }, { name: "b", keys: [KEY] });
  ({ pool, node } = host);
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
});
afterEach(async () => {
  vi.restoreAllMocks();
  for (const peer of peers.splice(0)) peer.socket.destroy();
  await server.close();
});

async function connected(): Promise<Peer> {
  const peer = await Peer.greeted(server.port);
  peers.push(peer);
  return peer;
}

const query = (seq: number, body: object = {}) => [request("query", seq), { Name: "q", ...body }] as const;

describe("events", () => {
  test("reach all streams with a matching filter, including those of the sender", async () => {
    const peer = await connected();
    peer.send(request("stream", 1), { Type: "user:deploy" }, request("stream", 2), { Type: "member-join" });
    expect([await peer.header(), await peer.header()]).toEqual([
      { seq: 1, error: "" },
      { seq: 2, error: "" },
    ]);
    peer.send(request("event", 3), { Name: "other" }, request("event", 4), { Name: "deploy", Coalesce: true });
    // Records and answers are sent in the order in which they occur.
    expect(await peer.header()).toEqual({ seq: 3, error: "" });
    expect(await peer.record()).toEqual({
      seq: 1,
      error: "",
      Event: "user",
      LTime: 2,
      Name: "deploy",
      Payload: null,
      Coalesce: true,
    });
    expect(await peer.header()).toEqual({ seq: 4, error: "" });
  });

  test("coalesced members are in one record", async () => {
    const peer = await connected();
    peer.send(request("stream", 1), { Type: "*" });
    await peer.header();
    host.tell({ kind: "member-reap", members: [memberRecord("x"), memberRecord("y")] });
    const { Event, Members } = await peer.record();
    expect(Event).toBe("member-reap");
    expect((Members as Map<string, unknown>[]).map((member) => member.get("Name"))).toEqual(["x", "y"]);
  });

  test("errors have the message of the Serf layer, or the node's own", async () => {
    const peer = await connected();
    peer.send(request("event", 1), { Name: "x".repeat(513) });
    expect(await peer.header()).toEqual({
      seq: 1,
      error: "user event exceeds configured limit of 512 bytes before encoding",
    });
    vi.spyOn(node, "userEvent").mockRejectedValue(new NodeError("LEFT", "the node has left its pool"));
    peer.send(request("event", 2), { Name: "x" });
    expect(await peer.header()).toEqual({ seq: 2, error: "the node has left its pool" });
    for (const code of ["EVENT_QUEUE_FULL", "ABORTED"] as const) {
      vi.spyOn(node, "userEvent").mockRejectedValue(new NodeError(code, "no place within 30 s"));
      peer.send(request("event", 3), { Name: "x" });
      expect(await peer.header()).toEqual({ seq: 3, error: "User event queue is full" });
    }
  });
});

describe("queries", () => {
  const refuse = (error: Error) =>
    vi.spyOn(node, "query").mockImplementation(() => ({ started: Promise.reject(error), close() {} }) as never);

  test("an answer, then records, then `done`; all options reach the node", async () => {
    const peer = await connected();
    pool.answer("b", "q", "42");
    const request = { FilterNodes: ["b"], FilterTags: { role: "" }, RelayFactor: 3, RequestAck: true };
    peer.send(...query(1, { ...request, Timeout: 1_500_000_000, Payload: "p", EndEarly: true }));
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    expect(await peer.record()).toEqual({ seq: 1, error: "", Type: "ack", From: "b", Payload: null });
    expect(await peer.record()).toEqual({ seq: 1, error: "", Type: "response", From: "b", Payload: "42" });
    expect(await peer.record()).toEqual({ seq: 1, error: "", Type: "done", From: "", Payload: null });
    const options = { filterNodes: ["b"], filterTags: { role: "" }, acks: true, relayFactor: 3 };
    expect(pool.calls).toMatchObject([["query", "q", "p", { ...options, timeout: 1500, endEarly: true }]]);
  });

  test("defaults: all members, no acks, the node's timeout, and no early end", async () => {
    const peer = await connected();
    peer.send(...query(1, { FilterNodes: [], FilterTags: {} }));
    await peer.header();
    expect(pool.calls).toMatchObject([["query", "q", "", { acks: false, relayFactor: 0, endEarly: false }]]);
    for (const field of ["filterNodes", "filterTags", "timeout"]) expect(pool.calls[0]![3]).not.toHaveProperty(field);
  });

  test.each([
    ["_serf_ping", undefined, ""],
    ["_serf_ping", "", ""],
    ["_serf_ping", "x", "Queries cannot contain the '_serf_' prefix"],
    ["_serf_conflict", undefined, "Queries cannot contain the '_serf_' prefix"],
    ["_serf_", undefined, "Queries cannot contain the '_serf_' prefix"],
    ["_Serf_x", undefined, ""],
  ])("%s with payload %j", async (name, payload, error) => {
    const peer = await connected();
    peer.send(...query(1, { Name: name, ...(payload === undefined ? {} : { Payload: payload }) }));
    expect(await peer.header()).toEqual({ seq: 1, error });
    expect(pool.queries).toHaveLength(error === "" ? 1 : 0);
  });

  test.each([
    [new NodeError("UNSUPPORTED", "no queries below protocol 4"), "Feature not supported"],
    [new NodeError("BAD_OPTION", "timeout: -1 is negative"), "timeout: -1 is negative"],
  ])("refused by the node: %s", async (failure, error) => {
    const peer = await connected();
    refuse(failure);
    peer.send(...query(1), request("stats", 2));
    expect(await peer.header()).toEqual({ seq: 1, error });
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
  });

  test("refused queries do not count as open ones", async () => {
    const peer = await connected();
    refuse(new NodeError("BAD_OPTION", "no"));
    for (let i = 0; i < MAX_QUERIES; i++) peer.send(...query(i));
    for (let i = 0; i < MAX_QUERIES; i++) expect(await peer.header()).toEqual({ seq: i, error: "no" });
    vi.restoreAllMocks();
    expect(await peer.send(...query(99)).header()).toEqual({ seq: 99, error: "" });
  });

  test("`done` if the node ends during the query", async () => {
    const peer = await connected();
    pool.queryMs = 0;
    peer.send(...query(1));
    await peer.header();
    await node.close();
    expect(await peer.record()).toMatchObject({ Type: "done" });
  });

  test("`stop` ends the query in the node; the connection stays usable", async () => {
    const peer = await connected();
    pool.queryMs = 0;
    peer.send(...query(7));
    await peer.header();
    peer.send(request("stop", 8), { Stop: 7 }, request("stats", 9));
    expect(await peer.header()).toEqual({ seq: 8, error: "" });
    expect(await peer.header()).toEqual({ seq: 9, error: "" });
    expect(pool.queries[0]!.isClosed).toBe(true);
  });

  test.each(["destroy", "end"] as const)("when a client disconnects (%s), its queries end in the node", async (how) => {
    const peer = await connected();
    pool.queryMs = 0;
    peer.send(...query(1), ...query(2));
    await peer.header();
    await peer.header();
    peer.socket[how]();
    await expect.poll(() => pool.queries.map(({ isClosed }) => isClosed)).toEqual([true, true]);
  });

  test("two queries at the same time, even with the same sequence number, as in Serf", async () => {
    const peer = await connected();
    pool.answer("b", "q", "one");
    pool.answer("b", "r", "two");
    peer.send(...query(1), request("query", 1), { Name: "r" });
    const seen: unknown[] = [];
    for (let done = 0; done < 2; ) {
      const value = await peer.next();
      if (!(value instanceof Map) || !value.has("Type")) continue;
      if (value.get("Type") === "done") done++;
      else seen.push(Buffer.from(value.get("Payload") as Uint8Array).toString());
    }
    expect(seen.sort()).toEqual(["one", "two"]);
  });

  test("the number per connection is limited", async () => {
    const peer = await connected();
    pool.queryMs = 0;
    for (let i = 0; i <= MAX_QUERIES; i++) peer.send(...query(i));
    for (let i = 0; i < MAX_QUERIES; i++) expect(await peer.header()).toEqual({ seq: i, error: "" });
    expect(await peer.header()).toEqual({
      seq: MAX_QUERIES,
      error: `too many concurrent queries: ${MAX_QUERIES} are open on this connection`,
    });
    peer.send(request("stop", 900), { Stop: 0 }, ...query(901));
    expect(await peer.header()).toEqual({ seq: 900, error: "" });
    expect(await peer.header()).toEqual({ seq: 901, error: "" });
  });
});

test("the number of queries of all connections is limited; a disconnected client frees its share", async () => {
  pool.queryMs = 0;
  const crowd = await Promise.all(Array.from({ length: MAX_QUERIES_OF_ALL / MAX_QUERIES }, connected));
  for (const peer of crowd) {
    for (let i = 0; i < MAX_QUERIES; i++) peer.send(...query(i));
    for (let i = 0; i < MAX_QUERIES; i++) expect(await peer.header()).toEqual({ seq: i, error: "" });
  }
  const late = await connected();
  late.send(...query(1));
  expect(await late.header()).toMatchObject({ error: expect.stringContaining("are open on this agent") });
  crowd[0]!.socket.destroy();
  await expect.poll(() => server.connections).toBe(crowd.length);
  late.send(...query(2));
  expect(await late.header()).toEqual({ seq: 2, error: "" });
});

describe("answering", () => {
  test("each record has its own ID; each query can be answered once", async () => {
    const peer = await connected();
    pool.queryMs = 0;
    peer.send(request("stream", 1), { Type: "query:ask" }, request("stream", 2), { Type: "query" });
    await peer.header();
    await peer.header();
    const other = await connected();
    other.send(request("stream", 5), { Type: "*" });
    await other.header();
    const call = node.query("ask", "what?", { timeout: 600_000 });
    expect(await peer.record()).toMatchObject({ seq: 1, Event: "query", ID: 1, Name: "ask", Payload: "what?" });
    expect(await peer.record()).toMatchObject({ seq: 2, Event: "query", ID: 2 });
    // Each connection has its own IDs.
    expect(await other.record()).toMatchObject({ seq: 5, ID: 1 });
    peer.send(request("respond", 3), { ID: 2, Payload: "that" });
    expect(await peer.header()).toEqual({ seq: 3, error: "" });
    peer.send(request("respond", 4), { ID: 1, Payload: "this" }, request("respond", 5), { ID: 3 });
    expect(await peer.header()).toEqual({
      seq: 4,
      error: "failed to respond to key query: response already sent",
    });
    expect(await peer.header()).toEqual({ seq: 5, error: "No pending queries matching ID" });
    await pool.settle();
    call.close();
    const answers: string[] = [];
    for await (const { payload } of call) answers.push(Buffer.from(payload).toString());
    expect(answers).toEqual(["that"]);
  });

  test("after a response that is too long, another may follow; after the deadline the ID is unknown", async () => {
    const peer = await connected();
    pool.queryMs = 0;
    peer.send(request("stream", 1), { Type: "query" });
    await peer.header();
    node.query("ask", "", { timeout: 600_000 });
    expect(await peer.record()).toMatchObject({ ID: 1, Payload: null });
    peer.send(request("respond", 2), { ID: 1, Payload: "x".repeat(1024) }, request("respond", 3), { ID: 1 });
    expect(await peer.header()).toEqual({
      seq: 2,
      error: "failed to respond to key query: response exceeds limit of 1024 bytes",
    });
    expect(await peer.header()).toEqual({ seq: 3, error: "" });
    vi.spyOn(Date, "now").mockReturnValue(Date.now() + 600_001);
    peer.send(request("respond", 4), { ID: 1 });
    expect(await peer.header()).toEqual({ seq: 4, error: "No pending queries matching ID" });
  });

  test("the number of streams is limited, and sequence numbers must differ", async () => {
    const peer = await connected();
    for (let i = 1; i <= MAX_STREAMS + 1; i++) peer.send(request("stream", i), { Type: "user" });
    for (let i = 1; i <= MAX_STREAMS; i++) expect(await peer.header()).toEqual({ seq: i, error: "" });
    expect(await peer.header()).toMatchObject({
      error: `too many concurrent streams: ${MAX_STREAMS} are open on this connection`,
    });
    peer.send(request("stream", 1), { Type: "user" });
    expect(await peer.header()).toEqual({ seq: 1, error: "Stream with given sequence exists" });
  });
});

describe("keys", () => {
  const none = { Messages: {}, NumErr: 0, NumNodes: 0, NumResp: 0 };

  test("change and list; the counts do not include silent members", async () => {
    const peer = await connected();
    peer.send(request("install-key", 1), { Key: "AAECAwQFBgcICQoLDA0ODw==" }, request("list-keys", 2));
    expect(await peer.record()).toEqual({ seq: 1, error: "", ...none, Keys: null, NumNodes: 2, NumResp: 2 });
    expect(await peer.record()).toMatchObject({
      Keys: { [KEY]: 2, "AAECAwQFBgcICQoLDA0ODw==": 2 },
      PrimaryKeys: { [KEY]: 2 },
    });
    pool.silence("b");
    peer.send(request("use-key", 3), { Key: KEY });
    expect(await peer.record()).toMatchObject({ seq: 3, error: "1/2 nodes reported success", NumNodes: 2, NumResp: 1 });
    expect(pool.calls.at(-1)).toEqual(["keys.use", KEY]);
  });

  test("invalid base64: Serf's error, a body of zeros, and no member is asked", async () => {
    const peer = await connected();
    peer.send(request("remove-key", 1), { Key: "AAE" });
    expect(await peer.record()).toEqual({ seq: 1, error: "illegal base64 data at input byte 0", ...none, Keys: null });
    expect(pool.calls).toEqual([]);
  });

  test("an error of the node: also a body of zeros", async () => {
    const peer = await connected();
    vi.spyOn(node.keys, "list").mockRejectedValue(new NodeError("LEFT", "the node has left its pool"));
    peer.send(request("list-keys", 1), request("stats", 2));
    expect(await peer.record()).toEqual({ seq: 1, error: "the node has left its pool", ...none, Keys: null });
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
  });

  test("a long operation delays only later requests of its own connection", async () => {
    const peer = await connected();
    let open = () => {};
    host.gate = new Promise((resolve) => {
      open = resolve;
    });
    peer.send(request("join", 1), { Existing: [] }, request("list-keys", 2));
    const other = await connected();
    other.send(request("list-keys", 1));
    expect(await other.record()).toMatchObject({ seq: 1, error: "" });
    open();
    expect(await peer.record()).toMatchObject({ seq: 1 });
    expect(await peer.record()).toMatchObject({ seq: 2, NumResp: 2 });
  });
});

test("get-coordinate of a member without one", async () => {
  const peer = await connected();
  showCoordinates(node, { b: { vec: [1, 0, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: 0, height: 1e-5 } });
  peer.send(request("get-coordinate", 1), { Node: "b" }, request("get-coordinate", 2), { Node: "c" });
  expect(await peer.record()).toMatchObject({ Ok: true, Coord: { Vec: [1, 0, 0, 0, 0, 0, 0, 0], Height: 1e-5 } });
  expect(await peer.record()).toMatchObject({ Ok: false, Coord: { Vec: null, Error: 0 } });
});

test.each([
  ["a relay factor of 256", [...query(1, { RelayFactor: 256 })]],
  ["a negative relay factor", [...query(1, { RelayFactor: -1 })]],
  ["a timeout of 65 bits", [...query(1, { Timeout: 0xffff_ffff_ffff_ffffn })]],
  ["filters that are a text", [...query(1, { FilterNodes: "b" })]],
  ["a payload that is a map", [request("event", 1), { Name: "x", Payload: {} }]],
  ["an ID that is a text", [request("respond", 1), { ID: "1" }]],
  ["a key that is a number", [request("install-key", 1), { Key: 7 }]],
])("%s: closed without a word", async (_what, values) => {
  const peer = await connected();
  peer.send(...values);
  expect(await peer.next()).toBe("closed");
  expect(pool.calls).toEqual([]);
});
