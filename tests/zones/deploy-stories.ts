/** Channels of all zones while bridges start and restart. The tests of this version and of mixed pools run these stories. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished } from "vitest";

const all = { scope: "all" } as const;
const rooms = ["room/0", "room/1", "room/2", "room/3", "room/4"];

/** A name begins with its zone. The first member of each zone is its only bridge. */
export async function federationOf(...names: string[]): Promise<TestPool> {
  const nodes = names.map((name) => ({ name, tags: { zone: name.slice(0, 2) }, levels: { bridges: 0 } }));
  const pool = await createTestPool({ nodes });
  onTestFinished(() => pool.close());
  await pool.advance("15s");
  return pool;
}

function subscribe(pool: TestPool, index: number, room: string) {
  const messages = pool.nodes[index]!.channel(room, all).subscribe();
  const inbox = { room, values: [] as unknown[], missed: 0, isReady: false };
  void (async () => {
    await messages.ready;
    inbox.isReady = true;
    for await (const { value, missed } of messages) {
      inbox.values.push(value);
      inbox.missed += missed;
    }
  })().catch(() => {});
  return inbox;
}

/** A bridge and an ordinary member publish to channels without a subscriber, with one in their zone, and with one in the other zone. */
export async function expectPromptFirstMessages(): Promise<void> {
  const pool = await federationOf("eu-bridge", "eu-writer", "eu-reader", "us-bridge", "us-reader");
  pool.setLink(3, { delayMs: 40 });
  for (const writer of [0, 1])
    for (const readers of [[], [2], [4]]) {
      const room = `from ${writer} to [${readers}]`;
      const inboxes = readers.map((reader) => subscribe(pool, reader, room));
      await pool.until(() => inboxes.every(({ isReady }) => isReady));
      const since = pool.now();
      await pool.until(pool.nodes[writer]!.channel(room, all).publish("hello"));
      expect(pool.now() - since, room).toBeLessThan(1500);
      await pool.until(() => inboxes.every(({ values }) => values.length === 1));
    }
}

/**
 * The subscriber's bridge restarts unnoticed by the failure detectors. The other zone publishes, and loses power when the call resolves.
 * @param quietMs the age of the subscription at the restart
 * @param afterMs time from the restart to the call
 */
export async function expectDeliveryAfterRestart(quietMs: number, afterMs: number): Promise<void> {
  const pool = await federationOf("eu-bridge", "us-bridge", "us-reader");
  pool.setLink(0, { delayMs: 40 });
  subscribe(pool, 0, "other");
  const inbox = subscribe(pool, 2, "room");
  await pool.advance(quietMs);
  pool.crash(1, { powerCut: true });
  await pool.restart(1);
  await pool.advance(afterMs);
  await pool.until(pool.nodes[0]!.channel("room", all).publish("last"));
  pool.crash(0, { powerCut: true });
  await pool.advance("12s");
  expect(inbox.values).toEqual(["last"]);
}

/** A new member publishes, and becomes a bridge some seconds after its start. Meanwhile its neighbour subscribes to one room after another. */
export async function expectDeployWithoutLoss(turnMs: number): Promise<void> {
  const member = (name: string) => ({ name, tags: { zone: name.slice(0, 2) }, levels: {} });
  const pool = await createTestPool({ nodes: [member("eu-bridge"), member("us-bridge")] });
  onTestFinished(() => pool.close());
  for (const room of rooms) subscribe(pool, 0, room);
  await pool.advance("10s");
  const writer = await pool.add(member("us-writer"));
  await pool.advance("2s");
  await pool.until((await pool.add(member("us-reader"))).ready());
  const owed = new Map<ReturnType<typeof subscribe>, number[]>();
  for (let step = 0; step < 30; step++) {
    if (step === 13) pool.setTurn(2, turnMs);
    if (step % 3 === 2 && owed.size < rooms.length) owed.set(subscribe(pool, 3, rooms[owed.size]!), []);
    await pool.advance(100);
    for (const room of rooms) void writer.channel(room, all).publish(step);
    for (const [{ isReady }, values] of owed) if (isReady) values.push(step);
    await pool.advance(100);
  }
  await pool.advance("5s");
  for (const [inbox, values] of owed)
    expect(inbox).toMatchObject({ isReady: true, missed: 0, values: expect.arrayContaining(values) });
}
