// @ts-check
/**
 * An HTTP server that looks to the dashboard like the agent of a large pool: it has the pages and the routes that they read.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { Pages } from "../packages/agent/dist/http/pages.js";

const PLACES = ["eu-west", "us-east", "ap-south", "sa-east"];
const ROLES = ["web", "web", "web", "worker", "worker", "cache", "db"];

/** @param {{ members: number, failed: readonly number[] }} options `failed` has the indexes of the failed members */
export async function startSimulatedAgent({ members, failed }) {
  const started = Date.now() - 86_400_000;
  const pool = Array.from({ length: members }, (_, i) => memberOf(i, members, started));
  for (const i of failed) fail(pool[i]);
  const pages = new Pages("dashboard.html");
  const server = createServer(async (request, response) => {
    const path = (request.url ?? "/").split("?")[0];
    if (path === "/v1/events") {
      response.writeHead(200, { "content-type": "text/event-stream" }).write(":\n\n");
      for (const i of failed) response.write(eventText(`f-${i}`, pool[i]));
      return;
    }
    const asked = pool.find(({ name }) => path === `/v1/members/${name}`);
    const answer = asked ? explanationOf(asked, pool[0].name) : answers[path ?? ""]?.();
    if (answer !== undefined)
      response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(answer));
    else if (!(await pages.answer(request, response))) response.writeHead(404).end("{}");
  });
  /** @type {Readonly<Record<string, () => unknown>>} */
  const answers = {
    "/v1/members": () => ({ members: pool }),
    "/v1/self": () => pool[0],
    "/v1/coordinates": () => ({ coordinates: pool.map((member, i) => coordinateOf(member, i)) }),
    "/v1/activity": () => ({
      atMs: performance.now(),
      latenessMs: 0,
      reasons: [],
      connections: { open: 0, lost: 0, sentBytes: 0, receivedBytes: 0, queuedBytes: 0 },
      features: {},
    }),
    "/v1/survey": () => {
      const outcome = { latenessMs: 0, warnings: [], omitted: 0 };
      return { findings: pool.slice(1).map(({ name }) => ({ member: name, ageMs: 0, outcome })) };
    },
    "/v1/stats/history": () => ({
      samples: Array.from({ length: 91 }, (_, i) => statsAt(2 * (Math.floor(Date.now() / 2000) - 90 + i))),
    }),
    ...dataOf(pool),
  };
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  return {
    url: `http://127.0.0.1:${address.port}/`,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** The event of a member's failure. @param {string} id @param {any} member */
function eventText(id, member) {
  return `id: ${id}\nevent: member-failed\ndata: ${JSON.stringify({ time: member.since, member })}\n\n`;
}

/** @param {number} i @param {number} count @param {number} started */
function memberOf(i, count, started) {
  const role = ROLES[i % ROLES.length];
  const zone = PLACES[Math.floor((i / count) * PLACES.length * 1.3) % PLACES.length];
  return {
    name: `${role}-${String(i + 1).padStart(String(count).length, "0")}`,
    address: `10.${(i >> 16) & 255}.${(i >> 8) & 255}.${i & 255}`,
    port: 7946,
    tags: { role, zone },
    status: "alive",
    state: "alive",
    since: new Date(started + 1000 * i).toISOString(),
    incarnation: 1,
    capabilities: "scaqkh",
  };
}

/** @param {any} member */
function fail(member) {
  member.status = "failed";
  member.state = "dead";
  member.cause = "connection refused";
  member.since = new Date().toISOString();
}

/** What an agent observes when the process of a member is killed. @param {any} member @param {string} self */
function explanationOf(member, self) {
  if (member.status === "alive") return { member, summary: "alive; no recent observations", evidence: [] };
  const observers = "worker-061, cache-139";
  const at = (/** @type {number} */ ms) => new Date(Date.parse(member.since) + ms).toISOString();
  return {
    member,
    summary: `connection refused (observed by ${observers}) and no answer to a ping; dead (incarnation 1)`,
    evidence: [
      { type: "refused", time: at(-268), text: `its host refused connections from ${observers}` },
      { type: "suspected", time: at(-268), text: "worker-061 suspects it; 250 ms to refute" },
      { type: "ping-sent", time: at(-266), text: "we pinged it (#4711)" },
      { type: "confirmed", time: at(-263), text: "cache-139 suspects it too (1 of 3); 245 ms left to refute" },
      { type: "dead", time: at(0), text: `${self} declared it dead, 268 ms after the first suspicion` },
    ],
  };
}

/** Zones are some tens of milliseconds apart. @param {any} member @param {number} i */
function coordinateOf({ name, tags }, i) {
  const zone = PLACES.findIndex((place) => tags.zone.startsWith(place));
  const noise = (/** @type {number} */ d) => 0.004 * Math.sin(i * (d + 1.7) * 12.9898) ** 3;
  const vec = [0.03 * Math.cos(zone * 1.7), 0.045 * Math.sin(zone * 2.3), 0, 0, 0, 0, 0, 0].map((x, d) => x + noise(d));
  return { member: name, vec, rttMs: 1000 * Math.hypot(...vec) };
}

/** The answers about replicated data and roll-outs. @param {readonly any[]} pool */
function dataOf(pool) {
  const time = new Date(Date.now() - 420_000).toISOString();
  const loads = pool.slice(0, 2000).map(({ name }, i) => ({ member: name, key: "load", value: ((i * 37) % 97) / 100 }));
  const canaries = Math.max(3, Math.round(pool.length / 10));
  const failed = pool.filter(({ status }) => status === "failed");
  const first = [
    { name: pool[2].name, state: "unhealthy", text: "2.4.0: curl: (22) The requested URL returned error: 503" },
    ...failed.map(({ name }) => ({ name, state: "failed", text: "does not answer" })),
  ];
  const rollout = {
    name: "shop",
    version: "2.4.0",
    from: "2.3.1",
    phase: "running",
    time,
    stages: [0.01, 0.1, 1],
    stage: 2,
    healthy: 0.99,
    forMs: 600_000,
    atLeast: 1,
    findings: { count: first.length, first },
    members: { healthy: canaries - first.length, unhealthy: 1, pending: 0, failed: failed.length },
    versions: [
      { version: "2.3.1", members: pool.length - canaries, healthy: pool.length - canaries },
      { version: "2.4.0", members: canaries, healthy: canaries - 1 },
    ],
  };
  const reading = { mean: 0.48125, min: 0, max: 0.96, count: pool.length, age: 12_000 };
  const file = { name: "shop", version: "2.4.0", size: 48_300_000, publishedAt: time, publisher: pool[0].name };
  return {
    "/v1/state": () => ({ entries: loads }),
    "/v1/shared": () => ({
      entries: [
        { key: "feature/new-search", value: { enabled: true, share: 0.25 }, writer: pool[1].name, time },
        { key: "limits/requests-per-second", value: 500, writer: pool[0].name, time },
      ],
    }),
    "/v1/counters": () => ({ counters: [{ name: "requests", value: "18204417", own: "75851" }] }),
    "/v1/aggregates": () => ({ aggregates: [{ name: "load", value: 0, reading }] }),
    "/v1/channels": () => ({
      channels: [{ name: "orders", scope: "zone", listeners: 2, published: 310, delivered: 9120 }],
    }),
    "/v1/devices": () => ({ gateways: 0, devices: 0, away: 0, rollouts: [] }),
    "/v1/rollouts": () => ({ rollouts: failed.length === 0 ? [] : [rollout] }),
    "/v1/keys": () => ({ keys: [] }),
    "/v1/files": () => ({ files: [{ ...file, state: "complete", bytes: file.size }] }),
  };
}

/** @param {number} seconds since 1970 */
function statsAt(seconds) {
  const total = (/** @type {number} */ rate) => Math.round(rate * seconds + 2 * rate * Math.sin(seconds / 7 + rate));
  return {
    time: new Date(1000 * seconds).toISOString(),
    healthScore: 0,
    queues: { member: Math.round(6 + 5 * Math.sin(seconds / 5)), intent: 0, event: 0, query: 0 },
    packets: { sent: total(14), received: total(15) },
    bytes: { sent: total(4100), received: total(4600) },
    connectionBytes: { sent: 0, received: 0 },
    streamBytes: { sent: 0, received: 0 },
    probes: { limitsMs: [0.5, 1, 2.5, 5, 10], counts: [0, total(4), total(5), total(0.3), 0, 0] },
  };
}
