/** Channels between this version and the releases, and a burst among five processes. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type ChannelMessage, createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { describe, expect, it, onTestFinished } from "vitest";
import { fourthRelease, releasedLibrary, secondRelease, thirdRelease } from "../../scripts/released.mjs";
import { fullOnly, isFullTier } from "../../tests/tiers.ts";

if (isFullTier)
  it("a channel connects this version with 0.2.0 and 0.4.0, beside 0.1.0, which has no channels", async () => {
    const nodes: HearsayNode[] = [];
    const start = async (create: typeof createNode, name: string) => {
      const seeds = nodes.slice(0, 1).map(({ port }) => `127.0.0.1:${port}`);
      return nodes[nodes.push(await create({ name, bind: "127.0.0.1:0", seeds })) - 1]!;
    };
    try {
      const users = [await start(createNode, "a"), await start(createNode, "b")];
      users.push(await start((await releasedLibrary(secondRelease)).createNode, "c"));
      users.push(await start((await releasedLibrary(fourthRelease)).createNode, "d"));
      await start((await releasedLibrary()).createNode, "first");
      for (const node of users) await expect.poll(() => node.members()).toHaveLength(5);
      const subscriptions = users.map((node) => node.channel<string>("x").subscribe());
      await Promise.all(subscriptions.map(({ ready }) => ready));
      expect(await users[0]!.channel("x").subscribers()).toEqual(["a", "b", "c", "d"]);
      const texts = Array.from({ length: 300 }, (_, i) => `${i}`.repeat(i % 50 === 0 ? 3000 : 1));
      await Promise.all(users.flatMap((node) => texts.map((text) => node.channel("x").publish(text))));
      for (const subscription of subscriptions) {
        const got: Record<string, string[]> = { a: [], b: [], c: [], d: [] };
        for (let i = 0; i < users.length * texts.length; i++) {
          const { from, value } = (await subscription.next()).value;
          got[from]!.push(value);
        }
        expect(got).toEqual({ a: texts, b: texts, c: texts, d: texts });
      }
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
    }
  });

describe.each([...fullOnly(["0.2.0", secondRelease], ["0.3.0", thirdRelease]), ["0.4.0", fourthRelease]])(
  "beside members of %s",
  (_, release) => {
    async function start(isOld: boolean, options: NodeOptions): Promise<HearsayNode> {
      const create = isOld ? (await releasedLibrary(release)).createNode : createNode;
      const node = await create({ bind: "127.0.0.1:0", ...options });
      onTestFinished(() => node.close());
      return node;
    }

    async function listen(node: HearsayNode, scope: "zone" | "all") {
      const subscription = node.channel<string>("x", { scope }).subscribe();
      const got: ChannelMessage<string>[] = [];
      void (async () => {
        for await (const message of subscription) got.push(message);
      })();
      await subscription.ready;
      return () => got.map(({ value, missed }) => `${value.trim()}${missed > 0 ? ` -${missed}` : ""}`);
    }

    it.each([false, true])(
      "a sender restarts twice, and a late subscription gets only new messages (old sender: %s)",
      async (isOld) => {
        const keeper = await start(!isOld, { name: "keeper" });
        const seeds = [`127.0.0.1:${keeper.port}`];
        const [kept, late] = [await listen(keeper, "zone"), await start(false, { name: "late", seeds })];
        let sender = await start(isOld, { name: "sender", seeds });
        const publish = async (text: string) => {
          await expect.poll(() => sender.members().filter(({ status }) => status === "alive")).toHaveLength(3);
          await sender.channel("x").publish(text.padEnd(5000));
          await expect.poll(kept).toContain(text);
        };
        const restart = async () => {
          const bind = `127.0.0.1:${sender.port}`;
          await sender.leave();
          sender = await start(isOld, { name: "sender", bind, seeds });
        };
        await publish("old");
        await restart();
        await publish("between");
        const got = await listen(late, "zone");
        await restart();
        await publish("new");
        await expect.poll(got).toEqual(["new"]);
        expect(kept()).toEqual(["old", "between", "new"]);
      },
    );

    it("messages cross zones in both directions", async () => {
      const zoned = (name: string, zone: string, more: NodeOptions = {}, wan: string[] = []): NodeOptions => {
        return { name, tags: { zone }, levels: { bind: "127.0.0.1:0", seeds: wan }, ...more };
      };
      const eu = await start(false, zoned("a", "eu"));
      await expect.poll(async () => (await eu.zones()).bridges).toHaveLength(1);
      const { address, port } = (await eu.zones()).bridges[0]!;
      const us = await start(true, zoned("b", "us", {}, [`${address}:${port}`]));
      const nodes = [eu, us];
      nodes.push(await start(true, zoned("c", "eu", { seeds: [`127.0.0.1:${eu.port}`] })));
      nodes.push(await start(false, zoned("d", "us", { seeds: [`127.0.0.1:${us.port}`] })));
      for (const node of nodes) await expect.poll(async () => (await node.zones()).memberCount).toBe(4);
      const readers = await Promise.all(nodes.map((node) => listen(node, "all")));
      await Promise.all(nodes.map((node) => node.channel("x", { scope: "all" }).publish(node.name.padEnd(5000))));
      for (const got of readers) await expect.poll(() => got().sort()).toEqual(["a", "b", "c", "d"]);
    });
  },
);

it("five processes miss none of 50,000 messages in bursts", async () => {
  const script = fileURLToPath(new URL("../../bench/channel-scale.mjs", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script, "--messages=50000"]);
  expect(stdout.match(/"count":50000,"missed":0/g)).toHaveLength(5);
});
