/** The HTTP API of an agent in memory, for the dashboard: fixed answers, an event stream, and a list of the requests. */
import type { Member } from "../src/dashboard/api/types.ts";

/** Noon in the time zone of the test, so that the page shows the same times everywhere. */
export const noon = new Date(2026, 2, 1, 12);
const before = (seconds: number): string => new Date(noon.getTime() - 1000 * seconds).toISOString();

const member = (name: string, seconds: number, more: Partial<Member> = {}): Member => ({
  name,
  address: `10.0.0.${name.length}`,
  port: 7946,
  tags: {},
  status: "alive",
  state: "alive",
  since: before(seconds),
  incarnation: 1,
  capabilities: "scad",
  ...more,
});

export const members: readonly Member[] = [
  member("web-1", 86_400, { tags: { role: "web", zone: "a" }, capabilities: "scadl" }),
  member("web-20", 4000, { tags: { role: "web", zone: "b" }, incarnation: 3 }),
  member("db-1", 7, { state: "suspect", tags: { role: "db" } }),
  member("cache", 30, { status: "failed", state: "dead", cause: "connection refused", tags: { role: "cache" } }),
  member("queue-100", 90, { status: "failed", state: "dead", damped: true }),
  member("old", 500, { status: "leaving", stopping: true }),
  member("מחשב", 9000, { status: "left", state: "left", capabilities: "" }),
];

const evidence = (seconds: number, type: string, text: string) => ({ time: before(seconds), type, text });

const plan = { time: before(600), healthy: 0.99, forMs: 300_000, atLeast: 1 };
const stage = (healthy: number, unhealthy = 0, pending = 0, failed = 0) => ({ healthy, unhealthy, pending, failed });
const finding = (name: string, state: string, text: string) => ({ count: 1, first: [{ name, state, text }] });

export const activity = {
  atMs: 0,
  latenessMs: 2,
  reasons: ["packets cannot be sent: open UDP port 7946"],
  connections: { open: 2, lost: 1, sentBytes: 15_000_000, receivedBytes: 4200, queuedBytes: 0 },
  features: {
    channels: {
      ...{ published: 20, waiting: 0, delivered: 30, missed: { "slow-reader": 7, "not-kept": 0 }, channels: 1 },
      subscribed: [{ name: "news", subscriptions: 1, delivered: 30, unread: 99, missed: 7 }],
    },
  },
};

const answers: Readonly<Record<string, unknown>> = {
  "GET v1/members": { members },
  "GET v1/self": members[0],
  "GET v1/activity": activity,
  "GET v1/survey": {
    findings: [{ member: "web-20", ageMs: 0, outcome: { latenessMs: 1, warnings: [], omitted: 0 } }],
  },
  "GET v1/coordinates": {
    coordinates: [
      { member: "web-1", vec: [0, 0, 0] },
      { member: "web-20", vec: [0.004, 0.001, 0], rttMs: 4.2 },
      { member: "db-1", vec: [-0.02, 0.01, 0], rttMs: 23.7 },
      { member: "cache", vec: [0, 1.3, 0], rttMs: 1300 },
    ],
  },
  "GET v1/rollouts": {
    rollouts: [
      {
        ...plan,
        name: "app",
        version: "2.0",
        from: "1.0",
        phase: "running",
        stages: [0.1, 1],
        stage: 1,
        versions: [
          { version: "1.0", members: 9, healthy: 9 },
          { version: "2.0", members: 3, healthy: 3 },
        ],
        members: stage(2, 0, 0, 1),
        findings: finding("cache", "failed", "does not answer"),
      },
      {
        ...plan,
        name: "rules",
        version: "7",
        phase: "back",
        reason: "by an operator",
        stages: [1],
        stage: 1,
        versions: [{ version: "6", members: 12, healthy: 12 }],
        members: stage(0, 0, 12),
        causes: finding("web-20", "unhealthy", "7: exit status 1"),
      },
      {
        ...plan,
        name: "agent",
        version: "5",
        phase: "complete",
        stages: [0.5, 1],
        stage: 2,
        versions: [{ version: "5", members: 1200, healthy: 1200 }],
        members: stage(1200),
      },
    ],
  },
  "GET v1/shared?scope=zone": { entries: [{ key: "a/b", value: { on: true }, writer: "db-1", time: before(40) }] },
  "GET v1/shared?scope=zone&prefix=a%2Fb": { entries: [{ key: "a/b", value: "7", writer: "web-20", time: before(1) }] },
  "GET v1/counters?scope=zone": { counters: [{ name: "visits", value: "9007199254740993", own: "12" }] },
  "GET v1/aggregates": {
    aggregates: [
      { name: "cpu", value: 0.5, reading: { mean: 0.41234567, min: 0.1, max: 0.9, count: 6.98, age: 12_000 } },
      { name: "new", value: 1 },
    ],
  },
  "GET v1/channels": { channels: [{ name: "news", scope: "zone", listeners: 1, published: 20, delivered: 30 }] },
  "GET v1/devices": {
    gateways: 2,
    devices: 40,
    away: 3,
    rollouts: [
      {
        name: "firmware",
        versions: [{ version: "3", devices: 40, healthy: 39 }],
        problems: [{ device: "lamp-7", problem: "no space" }],
      },
    ],
  },
  "GET v1/files": {
    files: [
      {
        name: "app",
        version: "1.0",
        size: 20_000_000,
        publishedAt: before(9000),
        publisher: "web-1",
        state: "complete",
        bytes: 20_000_000,
      },
      {
        name: "app",
        version: "2.0",
        size: 21_000_000,
        publishedAt: before(60),
        publisher: "web-1",
        state: "fetching",
        bytes: 7_000_000,
      },
      {
        name: "model",
        version: "3",
        size: 900,
        publishedAt: before(3600),
        publisher: "db-1",
        state: "none",
        bytes: 0,
      },
      {
        name: "model",
        version: "2",
        size: 4000,
        publishedAt: before(7200),
        publisher: "db-1",
        state: "paused",
        bytes: 3999,
      },
    ],
  },
  "GET v1/zones": {
    zone: "a",
    zones: [
      { name: "a", members: 7, region: "eu" },
      { name: "far", members: 1200, region: "us" },
      { name: "near", members: 30 },
    ],
    lost: ["lost"],
  },
  "GET v1/state": {
    entries: [
      { member: "web-1", key: "load", value: 0.5 },
      { member: "web-20", key: "load", value: "high" },
      { member: "db-1", key: "blob", valueBase64: "AAEC" },
      { member: "db-1", key: "rollout/app", value: { version: "1.0" } },
    ],
  },
  "GET v1/state?member=cache": { entries: [{ member: "cache", key: "load", value: { cpu: 1 } }] },
  "GET v1/members/cache": {
    summary: "failed at 11:59:30: web-20 and web-1 got no answer",
    evidence: [
      evidence(100, "joined", "it joined"),
      evidence(32, "ping-unanswered", "it did not answer a ping"),
      evidence(31.5, "indirect-nack", "web-20 did not reach it either"),
      evidence(31, "suspected", "web-1 suspected it"),
      evidence(30, "dead", "web-1 declared it dead"),
    ],
  },
  "GET v1/keys": {
    error: "",
    messages: {},
    keys: [
      { fingerprint: "1a2b3c", members: 7, primary: 7 },
      { fingerprint: "4d5e6f", members: 1, primary: 0 },
    ],
  },
  "POST v1/keys": { ok: true, error: "", fingerprint: "778899" },
  "POST v1/keys/4d5e6f/use": { ok: false, error: "2 of 7 members do not have it", fingerprint: "4d5e6f" },
  "DELETE v1/keys/1a2b3c": { ok: true, error: "", fingerprint: "1a2b3c" },
  "POST v1/join": { contacted: 1, failures: [] },
};

export class FakeAgent {
  /** Requests that change something, with their bodies. */
  readonly changes: string[] = [];
  /** Paths of the other requests. */
  readonly reads: string[] = [];
  token = "sesame";
  isDown = false;
  /** Keeps its connections, but answers no request. */
  isFrozen = false;
  /** Answer to the next changes, instead of carrying them out. */
  refusal: { readonly status: number; readonly code: string; readonly message: string } | undefined;
  /** Paths that the agent does not serve. */
  readonly refused = new Set<string>();
  /** The members of the next list. */
  members = members;
  /** Answers of this agent alone, by path. For a change, the method precedes the path. */
  readonly own = new Map<string, unknown>();
  /** Paths whose answer never comes. */
  readonly stalled = new Set<string>();
  /** Ends the stream of the held query. */
  endQuery = () => {};
  #seconds = 0;
  #stream: ReadableStreamDefaultController<Uint8Array> | undefined;
  #comments: ReturnType<typeof setInterval> | undefined;
  #held: ReadableStream<Uint8Array> | undefined;

  readonly fetch = async (
    path: string,
    { method = "GET", headers = {}, body, signal }: RequestInit,
  ): Promise<Response> => {
    if (this.isDown) throw new TypeError("fetch failed");
    if (this.isFrozen || this.stalled.has(path)) return new Promise(() => {});
    const sent = (headers as Readonly<Record<string, string>>).authorization;
    if (this.token !== "" && sent !== `Bearer ${this.token}`) {
      const code = sent === undefined ? "TOKEN_MISSING" : "TOKEN_WRONG";
      return Response.json({ code, message: "the token is missing or wrong" }, { status: 401 });
    }
    if (method === "GET") this.reads.push(path);
    else this.changes.push(`${method} ${path}${body ? ` ${body}` : ""}`);
    if (this.refused.has(path)) return Response.json({ code: "OFF", message: "this is off" }, { status: 503 });
    if (method !== "GET" && this.refusal) return Response.json(this.refusal, { status: this.refusal.status });
    if (method === "GET" && this.own.has(path)) return Response.json(this.own.get(path));
    if (path === "v1/events" && method === "GET") return new Response(this.#open(signal));
    if (path === "v1/queries") return new Response(this.#held ?? this.#query());
    if (path === "v1/stats/history") return Response.json({ samples: [0, 1, 2, 3].map(statsOf) });
    if (path.startsWith("v1/channels/")) return new Response('event: message\ndata: {"from":"db-1","value":[1]}\n\n');
    if (path === "v1/members") return Response.json({ members: this.members });
    const answer = this.own.get(`${method} ${path}`) ?? answers[`${method} ${path}`];
    if (answer !== undefined) return Response.json(answer);
    if (method !== "GET") return new Response(null, { status: 204 });
    return Response.json({ code: "UNKNOWN", message: `no member has this name` }, { status: 404 });
  };

  /** Sends an event to the page. */
  send(type: string, data: object): void {
    const text = `id: r-${++this.#seconds}\nevent: ${type}\ndata: ${JSON.stringify({ time: new Date().toISOString(), ...data })}\n\n`;
    this.#stream!.enqueue(new TextEncoder().encode(text));
  }

  /** The next query is answered by calls of the returned function. */
  holdQuery(): (type: string, data: object) => void {
    let answers: ReadableStreamDefaultController<Uint8Array>;
    this.#held = new ReadableStream({ start: (controller) => void (answers = controller) });
    this.endQuery = () => answers.close();
    return (type, data) =>
      answers.enqueue(new TextEncoder().encode(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`));
  }

  /** Ends the event stream, as a stopping agent does. */
  stop(): void {
    this.isDown = true;
    clearInterval(this.#comments);
    this.#stream!.close();
  }

  /** With a comment every 15 s, by which the page knows that the connection still works. */
  #open(signal: AbortSignal | null | undefined): ReadableStream<Uint8Array> {
    return new ReadableStream({
      start: (controller) => {
        this.#stream = controller;
        signal?.addEventListener("abort", () => {
          clearInterval(this.#comments);
          controller.error(signal.reason);
        });
        clearInterval(this.#comments);
        this.#comments = setInterval(() => controller.enqueue(new TextEncoder().encode(":\n\n")), 15_000);
      },
      cancel: () => clearInterval(this.#comments),
    });
  }

  #query(): string {
    const events = [
      ["ack", { from: "web-1" }],
      ["ack", { from: "db-1" }],
      ["answer", { from: "db-1", payload: "0.7" }],
      ["done", { acks: 2, answers: 1 }],
    ] as const;
    return events.map(([type, data]) => `event: ${type}\ndata: ${JSON.stringify(data)}\n\n`).join("");
  }
}

/** Counters, a minute apart. */
function statsOf(n: number): object {
  return {
    time: before(180 - 60 * n),
    healthScore: n % 3,
    queues: { member: n % 5, intent: 1, event: 2, query: 3 },
    packets: { sent: 600 * n * n, received: 720 * n },
    bytes: { sent: 240_000 * n, received: 300_000 * n },
    connectionBytes: { sent: 0, received: 0 },
    streamBytes: { sent: 0, received: 0 },
    probes: { limitsMs: [1, 10, 100], counts: [n, 3 * n, n, 0] },
  };
}
