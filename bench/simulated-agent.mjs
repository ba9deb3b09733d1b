// @ts-check
/**
 * An HTTP server that looks to the dashboard like the agent of a large pool: it has the pages and the routes that they read.
 * Members fail and return at a steady rate.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { Pages } from "../packages/agent/dist/http/pages.js";

const PLACES = ["eu-west", "us-east", "ap-south", "sa-east"];
const ROLES = ["web", "web", "web", "worker", "worker", "cache", "db"];

/**
 * @param {{ members: number, zones?: number, changesPerSecond?: number, failed?: readonly number[], port?: number }} options
 *   `zones`: number of zones; `failed`: numbers of members that have failed already
 */
export async function startSimulatedAgent({ members, zones = 4, changesPerSecond = 0, failed = [], port = 0 }) {
  const started = Date.now() - 86_400_000;
  const pool = Array.from({ length: members }, (_, i) => memberOf(i, members, zones, started));
  for (const i of failed) fail(pool[i], true);
  const pages = new Pages("dashboard.html");
  /** @type {Set<import("node:http").ServerResponse>} */
  const streams = new Set();
  const begun = Date.now();
  const server = createServer(async (request, response) => {
    const path = (request.url ?? "/").split("?")[0];
    if (path === "/v1/events") {
      response.writeHead(200, { "content-type": "text/event-stream" }).write(":\n\n");
      for (const i of failed) response.write(eventText(`f-${i}`, pool[i]));
      streams.add(response);
      response.on("close", () => streams.delete(response));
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
    "/v1/health": () => ({ live: true, ready: true, reasons: [] }),
    "/v1/state": () => ({ entries: [] }),
    "/v1/stats": () => statsAt((Date.now() - begun) / 1000),
  };
  let next = 1;
  // Small steps: the changes are spread over the second, as in a real pool.
  const timer = setInterval(() => {
    const due = Math.floor(((Date.now() - begun) / 1000) * changesPerSecond);
    let text = "";
    for (; next <= due; next++) {
      const member = pool[(next * 7919) % members];
      fail(member, member.status === "alive");
      text += eventText(`x-${next}`, member);
    }
    if (text !== "") for (const stream of streams) stream.write(text);
  }, 10);
  server.listen(port, "127.0.0.1");
  await once(server, "listening");
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  return {
    url: `http://127.0.0.1:${address.port}/`,
    close() {
      clearInterval(timer);
      server.close();
      server.closeAllConnections();
    },
  };
}

/** The event of the latest change of a member. @param {string} id @param {any} member */
function eventText(id, member) {
  const type = member.status === "alive" ? "member-join" : "member-failed";
  return `id: ${id}\nevent: ${type}\ndata: ${JSON.stringify({ time: member.since, member })}\n\n`;
}

/** @param {number} i @param {number} count @param {number} zones @param {number} started */
function memberOf(i, count, zones, started) {
  const role = ROLES[i % ROLES.length];
  const number = Math.floor((i / count) * zones * 1.3) % zones;
  const zone =
    PLACES[number % PLACES.length] + (number < PLACES.length ? "" : `-${Math.floor(number / PLACES.length) + 1}`);
  return {
    name: `${role}-${String(i + 1).padStart(String(count).length, "0")}`,
    address: `10.${(i >> 16) & 255}.${(i >> 8) & 255}.${i & 255}`,
    port: 7946,
    tags: { role, zone },
    status: "alive",
    state: "alive",
    since: new Date(started + 1000 * i).toISOString(),
    incarnation: 1,
    capabilities: "scadwqkh",
  };
}

/** @param {any} member @param {boolean} isFailed */
function fail(member, isFailed) {
  member.status = isFailed ? "failed" : "alive";
  member.state = isFailed ? "dead" : "alive";
  member.cause = isFailed ? "connection refused" : undefined;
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
      { type: "refused", time: at(-268), text: `its host refused the connections of ${observers}` },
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

/** @param {number} seconds */
function statsAt(seconds) {
  const total = (/** @type {number} */ rate) => Math.round(rate * seconds + (rate / 2) * Math.sin(seconds / 7));
  return {
    healthScore: 0,
    queues: { member: Math.round(6 + 5 * Math.sin(seconds / 5)), intent: 0, event: 0, query: 0 },
    packets: { sent: total(14), received: total(15) },
    bytes: { sent: total(4100), received: total(4600) },
    probes: { limitsMs: [0.5, 1, 2.5, 5, 10], counts: [0, total(0.4), total(0.5), total(0.1), 0, 0] },
  };
}
