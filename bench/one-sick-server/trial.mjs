// @ts-check
/**
 * The program of one trial: starts a site for each backend, takes the sites through one fault under traffic, and prints their
 * histories as JSON. It runs in the hub of the network, and its argument is a `Plan` as JSON.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "./client.mjs";
import { failures, faults } from "./faults.mjs";
import { lostEvents } from "./figures.mjs";
import { HOSTS, Site } from "./site.mjs";
import { anyOf, Users } from "./users.mjs";

/**
 * @typedef {object} Plan
 * @property {import("./site.mjs").Host} hub
 * @property {import("./site.mjs").Host[]} hosts `HOSTS` for each backend.
 * @property {string[]} backends The URLs of their modules.
 * @property {keyof typeof faults} fault
 * @property {number} perSecond HTTP requests a second.
 * @property {number} warmUpMs The time of traffic before the fault.
 * @property {number} seconds The shortest time of traffic from the fault on.
 * @property {number} graceMs The time after the traffic in which late events and entries still count.
 */

/** The number of active logins, and also of idle ones. Only an idle login shows a lost entry, because no request loads it again. */
const LOGINS = 1000;
const CLIENTS = 30;
/** The clients that lose their connections in turns, and the time between two such losses. */
const MOBILE_CLIENTS = 20;
const OUTAGE_EVERY_MS = 250;
/** The shortest time of traffic after the sick server's return. */
const MARGIN_MS = 2000;
const LIMIT_MS = 240_000;

/** @type {Plan} */
const plan = JSON.parse(String(process.argv[2]));
const tokens = (/** @type {string} */ kind) => Array.from({ length: LOGINS }, (_, i) => `${kind}-${i}`);
const [active, idle] = [tokens("active"), tokens("idle")];

/** Starts the servers, fills the cache, and connects the clients. The server that has last run the job will be the sick one.
 *  @param {Site} site */
async function prepare(site) {
  await site.start();
  const { call } = anyOf(site.servers);
  for (let missing = [...idle, ...active]; missing.length > 0; missing = await call("uncached", [...idle, ...active]))
    await call("load", missing);
  for (const before = site.runs.length; site.runs.length === before; ) await sleep(20);
  const sick = anyOf(site.servers.filter(({ host }) => host.address === site.runs.at(-1)?.server));
  const healthy = site.servers.filter((server) => server !== sick);
  /** @type {string[]} */
  const sickKeys = await sick.call("owned", [...idle, ...active]);
  const clients = Array.from({ length: CLIENTS }, () => new Client(healthy));
  // The sick server's own client is not counted. It makes the other servers send their events there.
  for (const client of [...clients, new Client([sick])]) while (!client.isListening) await sleep(20);
  return { site, sick, healthy, sickKeys, clients, users: new Users(site, active) };
}

/** @param {Awaited<ReturnType<typeof prepare>>} stage */
async function runFault(stage) {
  const { site, sick, healthy, clients, users } = stage;
  const stop = new AbortController();
  const traffic = users.run(plan.perSecond, stop.signal);
  let turn = 0;
  const outages = setInterval(() => clients[turn++ % MOBILE_CLIENTS]?.interrupt(), OUTAGE_EVERY_MS);
  await sleep(plan.warmUpMs);
  site.servers = [...healthy];
  await users.untilAnswered();

  const faultAt = Date.now();
  await site.admit(await faults[plan.fault].run(site, sick));
  const backAt = Date.now();
  await sleep(Math.max(MARGIN_MS, faultAt + 1000 * plan.seconds - backAt));
  const endAt = Date.now();
  clearInterval(outages);
  stop.abort();
  await traffic;
  return { ...stage, times: { faultAt, backAt, endAt } };
}

/** @param {Awaited<ReturnType<typeof runFault>>} stage
 *  @returns {Promise<import("./figures.mjs").History>} */
async function collect({ site, healthy, sickKeys, clients, users, times }) {
  await users.retryLogouts();
  let lostKeys = idle;
  const history = () => ({
    ...times,
    healthy: healthy.map(({ host }) => host.address),
    sickKeys,
    idleKeys: idle,
    lostKeys,
    requests: users.requests,
    queries: site.queries,
    runs: site.runs,
    sessions: clients.flatMap(({ sessions }) => sessions),
    outages: clients.flatMap(({ outages }) => outages),
  });
  const mayBeLost = (/** @type {string} */ key) => failures.includes(plan.fault) && sickKeys.includes(key);
  const isComplete = () =>
    lostKeys.every(mayBeLost) && clients.every(({ isListening }) => isListening) && lostEvents(history()) === 0;
  const end = Date.now() + plan.graceMs;
  do {
    // A read also misses if its owner is slow, so an entry is lost only if no read finds it.
    for (const { call } of healthy) lostKeys = await call("uncached", lostKeys);
    await sleep(200);
  } while (!isComplete() && Date.now() < end);
  return history();
}

setTimeout(() => {
  throw new Error(`the trial "${plan.fault}" has not ended within ${LIMIT_MS} ms`);
}, LIMIT_MS);
const sites = plan.backends.map((backend, i) => new Site(backend, plan.hub, plan.hosts.slice(i * HOSTS)));
// The sites take each step together, so that the start or the last checks of one do not delay the requests of another.
const prepared = await Promise.all(sites.map(prepare));
const ended = await Promise.all(prepared.map(runFault));
const report = JSON.stringify(await Promise.all(ended.map(collect)));
await Promise.all(sites.map((site) => site.close()));
process.stdout.write(report, () => process.exit());
