/** Stories of messages between members: user events, queries, requests, channels and Socket.IO. */
import type { HearsayNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import type { TestNodeOptions } from "hearsay/testing";
import { Server } from "socket.io";
import { expect } from "vitest";
import { ignore, inZone, plain, type Story } from "./sweep.ts";

/** Events from and to the new process reach each member once. A query gets the answer of each member that its sender lists. */
const events: Story = {
  nodes: plain(5),
  async begin(stage) {
    const { pool } = stage;
    const received: string[] = [];
    const listen = (node: HearsayNode) => {
      node.on("user-event", ({ name }) => name !== "before" && received.push(`${name} at ${node.name}`));
      node.on("query", (query) => void query.respond("here").catch(ignore));
    };
    const ask = async (node: HearsayNode) => {
      const silent = new Set(node.alive().map(({ name }) => name));
      for await (const { from } of node.query("who")) silent.delete(from);
      return [...silent];
    };
    pool.nodes.forEach(listen);
    const stop = stage.every(100, () => {
      for (const node of pool.nodes.slice(0, 2)) node.userEvent("before", `${pool.now()}`).catch(ignore);
    });
    return {
      lasts: 1200,
      victim: () => 1,
      onStop: stop,
      onStart: listen,
      async check() {
        const senders = pool.nodes.slice(0, 2);
        const names = pool.nodes.map(({ name }) => name);
        await pool.until(stage.node(1).ready());
        await stage.all(senders.map((node) => node.userEvent(node.name, "")));
        expect(await stage.all(senders.map(ask))).toEqual([[], []]);
        expect(senders.map((node) => node.alive().length)).toEqual([4, 4]);
        expect(received.sort()).toEqual(senders.flatMap((sender) => names.map((name) => `${sender.name} at ${name}`)));
      },
    };
  },
};

/** A handler runs at most once, calls to the old process end soon, and calls to a ready process succeed. */
const requests: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const handled: number[] = [];
    const calls: Promise<void>[] = [];
    const faults: string[] = [];
    let readyAt = Number.POSITIVE_INFINITY;
    const serve = (node: HearsayNode) =>
      node.handle("echo", async (id) => {
        handled.push(id as number);
        await stage.sleep(250);
        return id;
      });
    const call = async (from: number, to: number, id: number) => {
      const calledAt = pool.now();
      try {
        if ((await stage.node(from).request(`node-${to}`, "echo", id)) !== id) faults.push("a wrong reply");
      } catch (error) {
        if (calledAt > readyAt || pool.now() > readyAt + 1500) faults.push(`${pool.now() - readyAt} ms: ${error}`);
      }
    };
    pool.nodes.forEach(serve);
    const stop = stage.every(100, () => {
      calls.push(call(0, 1, calls.length));
      if (pool.now() > readyAt) calls.push(call(1, 0, calls.length));
    });
    await pool.advance(500);
    return {
      lasts: 600,
      victim: () => 1,
      async onStart(node) {
        serve(node);
        await pool.until(node.ready());
        readyAt = pool.now();
      },
      async check() {
        await pool.advance("2s");
        stop();
        await stage.all(calls);
        expect(faults).toEqual([]);
        expect(handled).toEqual([...new Set(handled)]);
      },
    };
  },
};

/** Each running subscription gets each later message whose `publish` has resolved, once. The victim and member 1 publish. */
const channel = (nodes: readonly TestNodeOptions[], victim: number, options?: { scope: "all" }): Story => ({
  nodes,
  async begin(stage) {
    const { pool } = stage;
    const readers = new Map<string, { readonly values: unknown[]; readonly first: number }>();
    const published: number[] = [];
    let next = 0;
    const subscribe = async (node: HearsayNode) => {
      const subscription = node.channel("news", options).subscribe();
      const values: unknown[] = [];
      const read = async () => {
        for await (const { value } of subscription) values.push(value);
      };
      read().catch(ignore);
      await pool.until(subscription.ready);
      readers.set(node.name, { values, first: next });
    };
    const publish = async (node: HearsayNode, value: number) => {
      await node.channel("news", options).publish(value);
      published.push(value);
    };
    if (options) await pool.advance("8s");
    for (const node of pool.nodes) await subscribe(node);
    const stop = stage.every(200, () => {
      for (const sender of stage.isDown ? [1] : [1, victim]) publish(stage.node(sender), next++).catch(ignore);
    });
    await pool.advance(400);
    return {
      lasts: 1200,
      victim: () => victim,
      onStart: subscribe,
      async check() {
        await pool.advance("2s");
        stop();
        await pool.advance("12s");
        expect(published).toEqual(expect.arrayContaining([next - 2, next - 1]));
        for (const [name, { values, first }] of readers) {
          const lacking = published.filter((value) => value >= first && !values.includes(value));
          expect(lacking, name).toEqual([]);
          expect(values, name).toEqual([...new Set(values)]);
        }
      },
    };
  },
});

/** Each process answers a call once, and half a second after the new process is ready, all servers answer. */
const socketIo: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const faults: string[] = [];
    const calls: Promise<void>[] = [];
    let wholeAt = Number.POSITIVE_INFINITY;
    const serve = (node: HearsayNode) => {
      const seen = new Set<number>();
      return new Server({ adapter: createAdapter(node) }).on(
        "ask",
        async (id: number, answer: (id: number) => void) => {
          if (seen.has(id)) faults.push(`${node.name} has got ${id} twice`);
          seen.add(id);
          await stage.sleep(200);
          answer(id);
        },
      );
    };
    const servers = pool.nodes.map(serve);
    const ask = async (from: number, id: number) => {
      const mustBeWhole = pool.now() > wholeAt;
      const answers: unknown[] = await servers[from]!.serverSideEmitWithAck("ask", id).catch(() => []);
      if (answers.some((answer) => answer !== id) || (mustBeWhole && answers.length !== 2))
        faults.push(`call ${id} has the answers [${answers}]`);
    };
    await pool.advance("2s");
    const stop = stage.every(100, () => {
      for (const from of pool.now() > wholeAt ? [0, 1] : [0]) calls.push(ask(from, calls.length));
    });
    await pool.advance(300);
    return {
      lasts: 600,
      victim: () => 1,
      async onStart(node) {
        servers[1] = serve(node);
        await pool.until(node.ready());
        wholeAt = pool.now() + 500;
      },
      async check() {
        await pool.advance("2s");
        stop();
        await stage.all(calls);
        expect(faults).toEqual([]);
      },
    };
  },
};

const twoZones = ["eu", "eu", "eu", "us", "us", "us"].map(inZone);

export const messageStories = {
  "a sender of user events and queries": events,
  "a handler of requests": requests,
  "a sender of a channel": channel(plain(4), 0),
  "a sender of a federated channel": channel(twoZones, 0, { scope: "all" }),
  "a distant sender of a federated channel": channel(twoZones, 5, { scope: "all" }),
  "a server of Socket.IO": socketIo,
};
