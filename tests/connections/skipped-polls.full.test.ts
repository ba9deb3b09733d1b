/** Frames skip Serf and the features without frames (`ZoneScope.runFrames`). That must save work, and change nothing else. */

import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { createTestPool } from "hearsay/testing";
import { afterEach, expect, test, vi } from "vitest";

afterEach(() => void vi.restoreAllMocks());

async function talkingPool() {
  const pool = await createTestPool(3);
  for (const node of pool.nodes) {
    node.handle("echo", (value) => value);
    const messages = node.channel("c").subscribe();
    await pool.until(messages.ready);
    void (async () => {
      for await (const _ of messages);
    })();
  }
  const talk = (from: number) => {
    const node = pool.nodes[from]!;
    return [node.channel("c").publish(1), node.request(`node-${(from + 1) % 3}`, "echo", 1, { timeoutMs: 30 })];
  };
  return { pool, talk };
}

test("publishes and requests do not poll the whole machine", async () => {
  const { pool, talk } = await talkingPool();
  await pool.until(Promise.all(talk(0)));
  await pool.advance("20s");
  const drains = vi.spyOn(ExtendedSerf.prototype, "drain");
  // Each round has about ten inputs. The remaining drains are for timers and packets.
  for (let i = 0; i < 300; i++) await pool.until(Promise.all(talk(0)));
  expect(drains.mock.calls.length).toBeLessThan(300);
});

test("a skipped poll would have found no packet, stream or earlier deadline, also under faults", async () => {
  const { takeFrameDeadline, nextDeadline } = ExtendedSerf.prototype;
  const polled = new Map<ExtendedSerf, number>();
  const out = { buffer: new Uint8Array(65_536), length: 0, to: { address: "", port: 0 } };
  let skipped = 0;
  vi.spyOn(ExtendedSerf.prototype, "nextDeadline").mockImplementation(function (this: ExtendedSerf) {
    polled.set(this, nextDeadline.call(this));
    return polled.get(this)!;
  });
  vi.spyOn(ExtendedSerf.prototype, "takeFrameDeadline").mockImplementation(function (this: ExtendedSerf) {
    const deadline = takeFrameDeadline.call(this);
    // A listener may give a command before the driver has read the deadline of the outer call.
    if (deadline === undefined) polled.delete(this);
    else {
      skipped++;
      this.drain();
      const output = this.pollTransmit(out) || this.pollStream() || this.pollStreamClose() || this.pollStreamAnswer();
      expect.soft(output).toBeUndefined();
      expect.soft(nextDeadline.call(this)).toBeGreaterThanOrEqual(Math.min(deadline, polled.get(this) ?? -Infinity));
    }
    return deadline;
  });
  const { pool, talk } = await talkingPool();
  const faults = [
    () => pool.setLink(1, { blocksUdp: true }),
    () => pool.cut(0, 1),
    () => pool.setLink(2, { bytesPerSecond: 5000 }),
    () => pool.pause(1, "8s"),
    () => pool.restart(2),
    () => void pool.nodes[1]!.leave(),
  ];
  for (const fault of faults) {
    await fault();
    for (let i = 0; i < 40; i++) {
      void Promise.allSettled([...talk(i % 3), pool.nodes[i % 3]!.state.set("key", i)]);
      await pool.advance("500ms");
    }
    pool.heal();
  }
  expect(skipped).toBeGreaterThan(1000);
});
