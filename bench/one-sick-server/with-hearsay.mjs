// @ts-check
/** The application's shared parts with Hearsay: the first sample of each guide, and the cache's sample for logins. */
import { createNode } from "hearsay";
import { optionsFromEnv, run, schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";

const node = await createNode(optionsFromEnv());

/** @type {import("./app.mjs").Backend} */
export const backend = {
  store: expressStore(node),
  adapter: createAdapter(node, { routing: "rooms" }),
  logins: createCache(node, { name: "logins", maxBytes: 64 * 1024 * 1024, majority: true }),
  schedule: (everyMs, job) => schedule(node, "clean-up", { everyMs }, ({ time }) => job(time.getTime())),
  run: (io) => run(node, { servers: [io] }),
  isConnected: (servers) =>
    node.health().ready && node.members().filter(({ status }) => status === "alive").length === servers,
  // All members have the cache, so its ring equals the node's.
  owns: (token) => node.owner(token)?.name === node.name,
};
