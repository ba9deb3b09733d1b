/** Queries that cross zones: how often they are sent, to whom, and what comes back. */
import { Rng } from "@hearsay/core";
import { maxOpenQueries } from "@hearsay/serf";
import { expect, test } from "vitest";
import { messageKind } from "./messages.ts";
import { decodeRemoteQuery, encodeRemoteQuery, encodeRemoteResponse } from "./query-messages.ts";
import { RemoteQueries, type RemoteQueriesHost } from "./remote-queries.ts";

const request = { name: "load", payload: null };
const text = new TextEncoder();

/** One node, and what it does: `to` with the level, and the kind of each message. */
function nodeOf(name: string, changes: Partial<RemoteQueriesHost> = {}) {
  const sent: { readonly to: string; readonly message: Uint8Array }[] = [];
  const responses: string[] = [];
  const ran: unknown[] = [];
  const counts = { full: 0, unconfirmed: 0 };
  const host: RemoteQueriesHost = {
    bridge: () => name,
    otherZones: (scope) => (scope === "all" ? ["x.us", "x.asia"] : ["x.us"]),
    send: (level, to, message) => void sent.push({ to: `${level} ${to}`, message }),
    run: (given, onStart) => {
      ran.push(given);
      onStart(ran.length);
      return true;
    },
    onResponse: (handle, from, payload) => responses.push(`${handle} ${from} ${new TextDecoder().decode(payload)}`),
    onFull: () => void counts.full++,
    onUnconfirmed: () => void counts.unconfirmed++,
    ...changes,
  };
  const queries = new RemoteQueries(name, new Rng(1), host);
  /** The receivers of the messages until `end`, with their times. */
  const run = (end: number) => {
    const log: string[] = [];
    for (let i = 0; i < 99 && queries.nextDeadline() <= end; i++) {
      const now = queries.nextDeadline();
      sent.length = 0;
      queries.handleTimeout(now);
      for (const { to } of sent) log.push(`${now} ${to}`);
    }
    return log;
  };
  return { queries, sent, responses, ran, counts, run };
}

test("a query ends in the other zone when it ends in the own one", () => {
  const [here, there] = [nodeOf("a"), nodeOf("b")];
  here.queries.start(7, request, 103_000, "all", 100_000);
  expect(here.sent.map(({ to }) => to)).toEqual(["upper x.us", "upper x.asia"]);
  // The clock of the other bridge shows another time.
  expect(there.queries.onMessage("upper", "a.eu", here.sent[0]!.message, 5000)).toBe(true);
  expect(there.ran).toEqual([{ name: "load", payload: null, filterTags: {}, timeoutMs: 3000 }]);
  expect(there.queries.nextDeadline()).toBe(8000);
  there.queries.handleTimeout(8000);
  expect(there.queries.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  there.sent.length = 0;
  there.queries.onResponse(1, "late", text.encode("1"));
  expect(there.sent).toEqual([]);
});

test("a query is repeated with backoff, only to zones that have not confirmed it", () => {
  const { queries, sent, run, counts } = nodeOf("a");
  queries.start(7, request, 5000, "all", 0);
  const { id } = decodeRemoteQuery(sent[0]!.message)!;
  const confirmation = encodeRemoteResponse({ id, from: "", payload: null });
  expect(run(500)).toEqual(["500 upper x.us", "500 upper x.asia"]);
  // A message from the other pool confirms nothing.
  queries.onMessage("lower", "x.us", confirmation, 600);
  queries.onMessage("upper", "x.us", confirmation, 600);
  expect(run(60_000)).toEqual([1000, 1500, 2250, 3375].map((at) => `${at} upper x.asia`));
  expect(counts.unconfirmed).toBe(1);
  expect(queries.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  // A late response is no error.
  expect(queries.onMessage("upper", "x.us", confirmation, 60_000)).toBe(true);
});

test("an ordinary member asks a bridge, with the scope; the bridge asks the other zones, which need none", () => {
  const [member, bridge] = [nodeOf("m", { bridge: () => "a" }), nodeOf("a")];
  const kinds = (["all", "region"] as const).map((scope) => {
    member.sent.length = 0;
    bridge.sent.length = 0;
    member.queries.start(7, request, 5000, scope, 0);
    expect(member.sent.map(({ to }) => to)).toEqual(["lower a"]);
    bridge.queries.onMessage("lower", "m", member.sent[0]!.message, 0);
    return [member.sent[0]!.message[1], ...bridge.sent.map(({ to, message }) => `${to} ${message[1]}`)];
  });
  expect(kinds).toEqual([
    [messageKind.query, "upper x.us 1", "upper x.asia 1", "lower m 2"],
    [messageKind.regionQuery, "upper x.us 1", "lower m 2"],
  ]);
  // A repetition is only confirmed.
  bridge.sent.length = 0;
  bridge.queries.onMessage("lower", "m", member.sent[0]!.message, 0);
  expect(bridge.sent.map(({ to }) => to)).toEqual(["lower m"]);
  // A member that is no bridge any more does not confirm, so that the sender asks another one.
  const former = nodeOf("a", { bridge: () => "b" });
  former.queries.onMessage("lower", "m", member.sent[0]!.message, 0);
  expect(former.sent).toEqual([]);
});

test("a query waits for a bridge, and follows its replacements until one confirms", () => {
  let bridge: string | undefined;
  const { queries, run } = nodeOf("m", { bridge: () => bridge });
  queries.start(7, request, 5000, "region", 0);
  expect(run(500)).toEqual([]);
  bridge = "a";
  expect(run(1000)).toEqual(["1000 lower a"]);
  bridge = "b";
  expect(run(1500)).toEqual(["1500 lower b"]);
  bridge = "m";
  expect(run(2250)).toEqual(["2250 upper x.us"]);
});

test("a query that never finds a bridge is counted", () => {
  const { queries, run, counts } = nodeOf("m", { bridge: () => undefined });
  queries.start(7, request, 5000, "all", 0);
  expect([run(5000), counts.unconfirmed]).toEqual([[], 1]);
});

test("a query that a bridge of another zone has not confirmed goes to its replacement, and to new zones", () => {
  let others = ["x.us", "x.asia"];
  const { queries, run } = nodeOf("a", { otherZones: () => others });
  queries.start(7, request, 5000, "all", 0);
  others = ["y.us", "x.sa"];
  expect(run(500)).toEqual(["500 upper y.us", "500 upper x.sa"]);
});

test("a bridge with too many open queries confirms no further one, so that it is sent again", () => {
  const { queries, sent } = nodeOf("a");
  for (let i = 0; i < maxOpenQueries; i++) queries.start(i, request, 1000, "all", 0);
  sent.length = 0;
  const query = encodeRemoteQuery({ id: 1, ...request, filterTags: {}, timeoutMs: 3000 });
  queries.onMessage("lower", "m", query, 900);
  expect(sent).toEqual([]);
  queries.handleTimeout(1000);
  queries.onMessage("lower", "m", query, 1400);
  expect(sent.map(({ to }) => to)).toEqual(["upper x.us", "upper x.asia", "lower m"]);
});

test("responses come back with the name of their zone", () => {
  const [member, bridge, remote] = [nodeOf("m", { bridge: () => "a" }), nodeOf("a"), nodeOf("x")];
  member.queries.start(7, request, 5000, "all", 0);
  bridge.queries.onMessage("lower", "m", member.sent[0]!.message, 0);
  remote.queries.onMessage("upper", "a.eu", bridge.sent[0]!.message, 0);
  remote.sent.length = 0;
  remote.queries.onResponse(1, "web-1", text.encode("0.5"));
  expect(remote.sent.map(({ to }) => to)).toEqual(["upper a.eu"]);
  bridge.sent.length = 0;
  bridge.queries.onMessage("upper", "x.us", remote.sent[0]!.message, 0);
  expect(bridge.sent.map(({ to }) => to)).toEqual(["lower m"]);
  expect(member.queries.onMessage("lower", "a", bridge.sent[0]!.message, 0)).toBe(true);
  expect([member.responses, bridge.responses]).toEqual([["7 web-1.us 0.5"], []]);
  expect(member.queries.onMessage("lower", "a", Uint8Array.of(0xf0, messageKind.response, 0xc1), 0)).toBe(false);
  expect(member.queries.onMessage("lower", "a", Uint8Array.of(0xf0, messageKind.query, 0xc1), 0)).toBe(false);
});

test("each role has as many queries as Serf allows, and passes on all responses", () => {
  const { queries, sent, ran, counts } = nodeOf("a");
  const ids = Array.from({ length: maxOpenQueries + 6 }, (_, i) => i + 1);
  expect(ids.filter((id) => !queries.start(id, request, 5000, "all", 0))).toHaveLength(6);
  const query = (id: number) => encodeRemoteQuery({ id, ...request, filterTags: {}, timeoutMs: 1000 });
  sent.length = 0;
  // A repetition takes no place, and is confirmed again.
  for (const id of [...ids, 1]) queries.onMessage("upper", "x.us", query(id), 0);
  expect([ran.length, sent.length, counts.full]).toEqual([maxOpenQueries, maxOpenQueries + 1, 6]);
  sent.length = 0;
  for (let i = 0; i < 2000; i++) queries.onResponse(1, `n${i}`, new Uint8Array(0));
  expect(sent).toHaveLength(2000);
});

test("a query that its zone refuses is not confirmed", () => {
  const { queries, sent } = nodeOf("a", { run: () => false });
  queries.onMessage("upper", "x.us", encodeRemoteQuery({ id: 1, ...request, filterTags: {}, timeoutMs: 9 }), 0);
  expect(sent).toEqual([]);
});
