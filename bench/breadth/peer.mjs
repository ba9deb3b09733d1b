// @ts-check
/** The other side of the measured calls. It plays one role, and sends the address at which it listens to its parent. */
import { listening } from "../compare.mjs";
import { Crowd } from "../crowd/crowd.mjs";
import { entryOf, startNode } from "./processes.mjs";

/** @typedef {{ role: keyof typeof roles, checkout: string, size?: number }} Settings */

/** @type {Settings} */
const { role, checkout, size = 0 } = JSON.parse(process.argv[2] ?? "");

const roles = {
  /** Played members with the capabilities of a default node. */
  async crowd() {
    const sample = await startNode(checkout, {});
    const crowd = new Crowd(sample.local().reservedTags.hs);
    await sample.close();
    await crowd.open(size);
    return crowd.seed;
  },

  /** A member that answers requests and queries, reads a channel, holds the cache, and shares a rate limit. */
  async member() {
    /** @type {typeof import("hearsay/cache")} */
    const { createCache } = await import(entryOf(checkout, "cache"));
    /** @type {typeof import("hearsay/rate-limit")} */
    const { expressStore } = await import(entryOf(checkout, "rate-limit"));
    const node = await startNode(checkout, { name: "peer" });
    node.handle("echo", (value) => value);
    node.on("query", (query) => void query.respond("ok").catch(() => {}));
    createCache(node, { name: "bench", maxBytes: 64 << 20 });
    expressStore(node).init({ windowMs: 60_000 });
    void (async () => {
      for await (const _ of node.channel("news"));
    })();
    return `127.0.0.1:${node.port}`;
  },

  /** The floor of the agent's HTTP API. */
  async http() {
    const { server, port } = await listening();
    server.on("request", (_, response) => response.end(JSON.stringify({ ready: true })));
    return `127.0.0.1:${port}`;
  },
};

process.on("disconnect", () => process.exit());
process.send?.(await roles[role]());
