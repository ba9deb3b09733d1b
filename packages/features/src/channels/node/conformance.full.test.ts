/** Channels, over both kinds of node. */

import type { ChannelMessage, ChannelSubscription } from "hearsay";
import { afterEach, describe, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";

/** Reads this number of messages. */
async function read<T>(subscription: ChannelSubscription<T>, count: number): Promise<ChannelMessage<T>[]> {
  const messages: ChannelMessage<T>[] = [];
  while (messages.length < count) {
    const { value, done } = await subscription.next();
    if (done) break;
    messages.push(value);
  }
  return messages;
}

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("messages arrive at every subscription, in order and once", async () => {
    const pool = await nodes.pool(["a", "b", "c"]);
    const [a, b, c] = pool;
    const subscriptions = pool.map((node) => node.channel<number>("x").subscribe());
    const second = b.channel<number>("x").subscribe();
    await Promise.all([...subscriptions, second].map(({ ready }) => ready));
    const numbers = Array.from({ length: 300 }, (_, i) => i);
    await Promise.all([a, c].flatMap((node) => numbers.map((i) => node.channel<number>("x").publish(i))));
    for (const subscription of [...subscriptions, second]) {
      const messages = await read(subscription, 600);
      for (const from of ["a", "c"]) {
        const own = messages.filter((message) => message.from === from);
        expect(own.map(({ value }) => value)).toEqual(numbers);
        expect(own.map(({ seq, missed }) => [seq, missed])).toEqual(numbers.map((i) => [i + 1, 0]));
      }
    }
  });

  here("minReceivers, subscribers() and self: false", async () => {
    const [a, b, c] = await nodes.pool(["a", "b", "c"]);
    const channel = a.channel("x");
    const [own, ofB] = [channel.subscribe({ self: false }), b.channel("x").subscribe()];
    await Promise.all([own.ready, ofB.ready]);
    expect(await c.channel("x").subscribers()).toEqual(["a", "b"]);
    const stop = new AbortController();
    const ends = [2, 3].map((minReceivers) => channel.publish("a", { minReceivers, signal: stop.signal }));
    await channel.publish("a", { minReceivers: 1 });
    expect(await Promise.race([...ends, "waiting"])).toBe("waiting");
    await c.channel("x").subscribe().ready;
    await ends[0];
    stop.abort();
    await expect(ends[1]).rejects.toMatchObject({ code: "ABORTED" });
    await b.channel("x").publish("b");
    expect(await read(own, 1)).toMatchObject([{ from: "b", missed: 0 }]);
    ofB.close();
    await expect.poll(() => channel.subscribers()).toEqual(["a", "c"]);
  });

  here("a subscription continues at a saved position", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const first = b.channel("x").subscribe();
    await first.ready;
    for (const value of ["1", "2", "3"]) await a.channel("x").publish(value);
    await read(first, 2);
    const position = JSON.parse(JSON.stringify(first.position));
    first.close();
    await a.channel("x").publish("4");
    const next = b.channel("x").subscribe({ position });
    expect((await read(next, 2)).map(({ value, missed }) => [value, missed])).toEqual([
      ["3", 0],
      ["4", 0],
    ]);
  });

  here("a saved position also covers senders of which nothing was read, and this node itself", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const first = b.channel("x").subscribe();
    await first.ready;
    const { position } = first;
    first.close();
    await Promise.all([a, b].map((node) => node.channel("x").publish(node.name)));
    const next = b.channel("x").subscribe({ position });
    expect((await read(next, 2)).map(({ value, missed }) => [value, missed]).sort()).toEqual([
      ["a", 0],
      ["b", 0],
    ]);
  });

  here("bytes, large values, and values that JSON cannot hold", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    const subscription = b.channel<Uint8Array>("x").subscribe();
    await subscription.ready;
    const large = new Uint8Array(300_000).map((_, i) => i);
    await a.channel("x").publish(large);
    const [message] = await read(subscription, 1);
    expect(Buffer.compare(message!.value, large)).toBe(0);
    const refused = a.channel("x");
    await expect(refused.publish(new Uint8Array(5_000_000))).rejects.toMatchObject({ code: "VALUE_TOO_LARGE" });
    await expect(refused.publish((() => {}) as never)).rejects.toMatchObject({ code: "BAD_VALUE" });
    expect(() => a.channel("")).toThrow(expect.objectContaining({ code: "BAD_KEY_NAME" }));
    expect(() => a.channel("x").subscribe({ position: "x" as never })).toThrow(/position/);
  });

  here("instances arrive as plain objects, and `using` ends a subscription", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    class Order {
      at = new Date(0);
      cancel = () => {};
    }
    const channel = a.channel<unknown>("x");
    {
      using subscription = b.channel("x").subscribe();
      await subscription.ready;
      await expect(channel.publish([new WeakSet()])).rejects.toMatchObject({ code: "BAD_VALUE" });
      await channel.publish(new Order());
      expect((await read(subscription, 1))[0]!.value).toStrictEqual({ at: new Date(0) });
    }
    await expect.poll(() => channel.subscribers(), { timeout: 10_000 }).toEqual([]);
  });

  here("without subscribers a message is published at once; loops end with the node or a signal", async () => {
    const [a, b] = await nodes.pool(["a", "b"]);
    await a.channel("x").publish("nobody listens");
    const controller = new AbortController();
    const loops = [b.channel("x").subscribe({ signal: controller.signal }), b.channel("x").subscribe()].map(
      async (subscription) => {
        for await (const _ of subscription) throw new Error("no message was published");
        return "ended";
      },
    );
    controller.abort();
    expect(await loops[0]).toBe("ended");
    await b.close();
    expect(await loops[1]).toBe("ended");
    await expect(b.channel("x").publish(1)).rejects.toMatchObject({ code: "CLOSED" });
    await until(() => a.alive().length === 0);
    await a.channel("x").publish("alone");
  });
});
