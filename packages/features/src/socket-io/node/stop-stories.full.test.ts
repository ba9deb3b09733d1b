/** Seeded stories: servers with recovery stop shortly after each other, while all servers emit and one server may stall. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { isFullTier } from "../../../../../tests/tiers.ts";
import { SILENCE_MS } from "./peers.ts";
import { type Client, range, startCluster } from "./testing/cluster.ts";

const seeds = range(Number(process.env.SEEDS ?? (isFullTier ? 200 : 12)));
/** Times in a story, all multiples of the step: ms. */
const STEP_MS = 25;
const EMIT_MS = 200;
const FIRST_STOP_MS = 300;
const END_MS = 6000;

function draw(rng: Rng) {
  const oneOf = <T>(...values: T[]) => values[rng.below(values.length)] as T;
  return {
    stops: oneOf(1, 2, 2, 3),
    // One staying server never stalls, so the sessions always have an heir.
    staying: oneOf(2, 3),
    routing: oneOf(undefined, "rooms" as const),
    // The time that `run` leaves under PM2's default, and under Docker's.
    timeoutMs: oneOf(1160, 9000),
    gapMs: STEP_MS * rng.below(24),
    stallMs: oneOf(0, 150, 400, 1300, 2500),
    stallAt: FIRST_STOP_MS + STEP_MS * (rng.below(12) - 4),
    // Four sessions of this size need two batches.
    dataBytes: oneOf(0, 0, 0, 150_000),
  };
}

/** The first servers stop, and the last server stalls. */
async function play(seed: number) {
  const rng = new Rng(seed);
  const story = draw(rng);
  const size = story.stops + story.staying;
  const cluster = await startCluster({ size, seed, routing: story.routing, server: { connectionStateRecovery: {} } });
  const { pool, servers, connections } = cluster;
  const clients: Client[] = [];
  for (const i of range(4 * size)) clients.push(await cluster.client(i % size, ["all"]));
  for (const { socket } of clients) socket.data = { text: "x".repeat(story.dataBytes) };
  const ids = clients.map(({ id }) => id);
  const sent = servers.map(() => 0);
  const retries = new Map<Client, number>();
  const stopAt = (i: number) => (i < story.stops ? FIRST_STOP_MS + i * story.gapMs : END_MS);

  async function leave(i: number) {
    await pool.nodes[i]!.leave({ timeoutMs: story.timeoutMs });
    for (const connection of connections[i]!) connection.close();
  }

  for (let now = 0; now < END_MS; now += STEP_MS) {
    if (now === story.stallAt && story.stallMs > 0) pool.pause(size - 1, story.stallMs);
    for (const i of range(story.stops)) if (now === stopAt(i)) void leave(i);
    const isStalled = now >= story.stallAt && now <= story.stallAt + story.stallMs;
    const running = range(isStalled ? size - 1 : size).filter((i) => now < stopAt(i));
    for (const i of running) if (now % EMIT_MS === i * STEP_MS) servers[i]!.to("all").emit("said", [i, sent[i]!++]);
    // One client changes its server just before the first stop.
    if (now === FIRST_STOP_MS - 2 * STEP_MS) {
      clients[0]!.close();
      retries.set(clients[0]!, now);
    }
    for (const client of clients.filter(({ isOpen }) => !isOpen)) {
      // Socket.IO's client reconnects after 0.5 to 1.5 s.
      if (!retries.has(client)) retries.set(client, now + 500 + rng.below(1000));
      if (now < retries.get(client)!) continue;
      retries.delete(client);
      client.begin(running[rng.below(running.length)]!);
    }
    await pool.advance(STEP_MS);
  }
  await pool.advance("5s");
  const kept = clients.filter(({ id, isConnected }, i) => isConnected && id === ids[i]);
  return { story, sent, kept, lost: clients.length - kept.length };
}

test.each(seeds)("sessions survive, with each event once and in order: seed %i", async (seed) => {
  const { story, sent, kept, lost } = await play(seed);
  const label = JSON.stringify(story);
  for (const { heard } of kept) {
    const numbersOf = (server: number) => (heard as number[][]).filter(([from]) => from === server).map(([, n]) => n);
    expect(range(sent.length).map(numbersOf), label).toEqual(sent.map(range));
  }
  // The search for a session skips a silent server, and that server may have become the heir.
  if (story.stallMs < SILENCE_MS) expect(lost, label).toBe(0);
  else expect(kept.length, label).toBeGreaterThanOrEqual(4 * story.staying);
});
