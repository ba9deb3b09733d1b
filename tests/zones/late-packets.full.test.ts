/** A channel of all zones whose packets are late, as among processes that lack CPU time. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test("a delay of one second at most triples the packets within the zones, and loses no message", async () => {
  await using pool = await createTestPool({ nodes: [..."aaabbbccc"].map((zone) => ({ tags: { zone }, levels: {} })) });
  await pool.advance("12s");
  const channels = pool.nodes.map((node) => node.channel("news", { scope: "all" }));
  let [published, received] = [0, 0];
  for (const channel of channels) {
    const messages = channel.subscribe();
    await pool.until(messages.ready);
    void (async () => {
      for await (const _ of messages) received++;
    })().catch(() => {});
  }
  const sent = () => pool.nodes.reduce((sum, node) => sum + node.stats().packetsSent, 0);
  /** Publishes four messages a second for ten seconds, and counts the packets of the second half. */
  async function steadyPackets(): Promise<number> {
    let before = 0;
    for (let i = 0; i < 40; i++) {
      if (i === 20) before = sent();
      void channels[published++ % channels.length]!.publish(i);
      await pool.advance(250);
    }
    return sent() - before;
  }
  const calm = await steadyPackets();
  for (const i of pool.nodes.keys()) pool.setLink(i, { delayMs: 500 });
  expect(await steadyPackets()).toBeLessThan(3 * calm);
  await pool.advance("5s");
  expect(received).toBe(published * channels.length);
});
