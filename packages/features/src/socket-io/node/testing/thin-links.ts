/** Three servers on half-used links of 1 MB/s, with steady joins, go through pauses of 3 s and messages of 2 MB. */
import { Rng } from "@hearsay/core";
import { expect } from "vitest";
import { type Client, range, startCluster } from "./cluster.ts";

const BYTES_PER_MS = 1000;
/** With more loss, TCP cannot fill such a link at a round trip of 150 ms (Mathis, Semke, Mahdavi, Ott 1997, equation 3). */
const LOSS = 0.0001;
/** A lost segment lowers the rate of TCP for a long time, so a lossy run has only this bound against a stall. */
const STALL_MS = 120_000;
const STEP_MS = 100;
const PAUSE_MS = 3000;
const LARGE_BYTES = 2_000_000;
/** Delivery has caught up when no message is older than this: a round trip, and a retransmission by TCP. */
const CURRENT_MS = 500;

type Message = readonly [from: number, number: number];

/**
 * Checks that each message arrives once and in order. Without packet loss, delivery must also catch up within a time limit. Returns the
 * largest used share of that limit.
 */
export async function runThinLinks(seed: number, episodes: number, isLossy: boolean): Promise<number> {
  const rng = new Rng(seed);
  const cluster = await startCluster({ seed, routing: "rooms" });
  const { pool, servers } = cluster;
  const clients: Client[] = [];
  // Each server has rooms that the next one joins later, so a sender with stale routes skips their calls.
  for (const i of range(3))
    clients.push(await cluster.client(i, [`own${i}`, ...range(200 * episodes).map((n) => `${(i + 1) % 3}:${n}`)]));
  cluster.slowDown(1000 * BYTES_PER_MS, isLossy ? LOSS : 0);
  await pool.advance("1s");

  /** By client: the times of the messages that it must still get, by their number. */
  const owed = clients.map(() => new Map<number, number>());
  const latest = clients.map(() => [0, 0, 0]);
  const rooms = range(3).map((i) => `own${i}`);
  const joins = [0, 0, 0];
  let sent = 0;
  const otherThan = (i: number) => (i + 1 + rng.below(2)) % 3;

  function emit(from: number, to: number, bytes: number, room = `own${to}`) {
    servers[from]!.to(room).emit("said", [from, ++sent], "x".repeat(bytes));
    owed[to]!.set(sent, pool.now());
  }

  function join(i: number) {
    const room = `${i}:${joins[i]!++}`;
    if (rng.below(4) > 0) return void Promise.resolve(clients[i]!.socket.join(room)).then(() => (rooms[i] = room));
    const from = otherThan(i);
    servers[from]!.in(`own${i}`).socketsJoin(room);
    emit(from, i, 0, room);
  }

  function read() {
    for (const [i, { heard }] of clients.entries()) {
      for (const [from, number] of heard.splice(0) as Message[]) {
        if (number <= latest[i]![from]!) throw new Error(`s${i} gets ${number} after ${latest[i]![from]}`);
        latest[i]![from] = number;
        owed[i]!.delete(number);
      }
    }
  }

  async function run(ms: number) {
    for (const _ of range(ms / STEP_MS)) {
      for (const i of range(3)) {
        for (const from of [(i + 1) % 3, (i + 2) % 3]) emit(from, i, (BYTES_PER_MS * STEP_MS) / 4);
        emit(otherThan(i), i, 0, rooms[i]);
        if (rng.below(2) === 0) join(i);
      }
      await pool.advance(STEP_MS);
      read();
    }
  }

  const isCurrent = () => owed.every((times) => [...times.values()].every((at) => at >= pool.now() - CURRENT_MS));
  let worst = 0;
  for (const episode of range(episodes)) {
    await run(1000);
    const kind = (["large", "pause", "both"] as const)[(seed + episode) % 3];
    let backlogBytes = 0;
    if (kind !== "pause") {
      const from = rng.below(3);
      emit(from, otherThan(from), LARGE_BYTES);
      backlogBytes += LARGE_BYTES;
    }
    if (kind !== "large") {
      await run(STEP_MS * rng.below(10));
      pool.pause(rng.below(3), PAUSE_MS);
      await run(PAUSE_MS);
      backlogBytes += (PAUSE_MS * BYTES_PER_MS) / 2;
    }
    const [began, limitMs] = [pool.now(), (3 * backlogBytes) / BYTES_PER_MS + 3000];
    const allowedMs = isLossy ? STALL_MS : limitMs;
    await run(2 * CURRENT_MS);
    while (!isCurrent() && pool.now() - began <= allowedMs) await run(STEP_MS);
    expect(pool.now() - began, `episode ${episode}: ${kind}`).toBeLessThanOrEqual(allowedMs);
    worst = Math.max(worst, (pool.now() - began) / limitMs);
  }
  await pool.advance("3s");
  read();
  expect([owed.map(({ size }) => size), cluster.errors]).toEqual([[0, 0, 0], []]);
  return worst;
}
