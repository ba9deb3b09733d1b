/** The checks at the end of a story: the servers' data against what the callers were told, and the pool's recovery. */
import type { Cloud } from "./cloud.ts";
import type { Meter } from "./rows.ts";
import { TICK_MS } from "./server.ts";
import type { Change, Traffic } from "./traffic.ts";

/** The time in which a channel's message arrives, even if a member that forwards it has died: ms. */
const DELIVERY_MS = 5000;

export async function checkEnd(cloud: Cloud, traffic: Traffic, meter: Meter): Promise<void> {
  checkKeys(cloud, traffic, meter);
  checkTotal(cloud, traffic, meter);
  checkChannel(cloud, traffic, meter);
  checkJob(cloud, meter);
  checkLists(cloud, meter);
  checkRecovery(cloud, meter);
  await checkLimiter(cloud, traffic, meter);
  meter.add("lost hits", "in the last reading of all pages", await traffic.readAllPages());
  meter.add("misses at the end", "pages that were just read", await traffic.readAllPages());
}

const isSafe = ({ server, time }: Change) => time < server.safeUntil;

function checkKeys({ serving }: Cloud, { keys }: Traffic, meter: Meter): void {
  for (const [key, change] of keys) {
    const wrong = serving.find(({ node }) => (node.shared.get(key) !== undefined) !== change.exists);
    if (wrong && isSafe(change))
      meter.add(change.exists ? "lost keys" : "revived keys", `${key} on ${wrong.node.name}`);
  }
}

function checkTotal({ serving }: Cloud, { additions: { made, resolved } }: Traffic, meter: Meter): void {
  const totals = serving.map(({ node }) => Number(node.counter("total").value()));
  const safe = resolved.filter(isSafe).length;
  if (totals.some((total) => total !== totals[0] || total < safe || total > made))
    meter.add("wrong totals", `${totals.join(", ")}, instead of one total from ${safe} to ${made}`);
}

function checkChannel({ servers }: Cloud, { published }: Traffic, meter: Meter): void {
  for (const { node, received, subscribedAt, endedAt } of servers)
    for (const [message, time] of published) {
      const isDue = time > subscribedAt && time + DELIVERY_MS < endedAt;
      if (isDue && !received.has(message)) meter.add("missing messages", `${message} on ${node.name}`);
    }
}

function checkJob({ pool, servers }: Cloud, meter: Meter): void {
  const runs = servers.flatMap(({ ticks }) => ticks);
  const [first, last] = [Math.min(...runs), Math.max(...runs)];
  if (pool.now() - last > 1.5 * TICK_MS) meter.add("stopped job at the end", `${runs.length} runs`);
  for (let tick = first; tick <= last; tick += TICK_MS) {
    const count = runs.filter((time) => time === tick).length;
    meter.add(count === 0 ? "skipped ticks" : "repeated ticks", new Date(tick).toISOString(), Math.abs(count - 1));
  }
}

/** Each list of each server has exactly the other running servers. */
function checkLists({ servers, serving }: Cloud, meter: Meter): void {
  const everyName = [...new Set(servers.map(({ node }) => node.name))];
  for (const { node, ring, watched } of serving) {
    const others = (names: readonly string[]) => names.filter((name) => name !== node.name).sort();
    const expected = others(serving.map((server) => server.node.name)).join();
    const lists = {
      alive: node.alive().map(({ name }) => name),
      watchAlive: watched,
      ring: ring.owners("any key", everyName.length).map(({ name }) => name),
      "own keys": everyName.filter((name) => node.state.of(name).get("role") !== undefined),
    };
    for (const [list, names] of Object.entries(lists))
      if (names && others(names).join() !== expected)
        meter.add("wrong lists at the end", `${list} of ${node.name}: ${names.join(", ")}`);
  }
}

function checkRecovery({ servers }: Cloud, meter: Meter): void {
  for (const { node, openCalls } of servers.filter(({ phase }) => phase !== "ended")) {
    for (const { call } of openCalls) meter.add("open calls at the end", `${call} on ${node.name}`);
    for (const { code, message } of node.health().reasons)
      meter.add(`reason ${code} at the end`, `${node.name}: ${message}`);
  }
}

async function checkLimiter({ pool, serving }: Cloud, { hits }: Traffic, meter: Meter): Promise<void> {
  for (const [client, made] of hits) {
    const counted = (await pool.until(serving[0]!.limiter.get(client)))?.totalHits ?? 0;
    meter.add("miscounted hits", `${counted} of ${made} hits of ${client}`, Math.abs(counted - made));
  }
}
