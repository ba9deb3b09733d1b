// @ts-check
/** A backend for the application of `bench/one-sick-server.mjs`, with a planted fault for each figure. Its servers share nothing. */
import { setTimeout as sleep } from "node:timers/promises";
import { MemoryStore } from "express-rate-limit";
import { Adapter } from "socket.io-adapter";

/** @type {Map<string, unknown>} */
const entries = new Map();
const numberOf = (/** @type {string} */ token) => Number(token.split("-")[1]);

class RepeatingAdapter extends Adapter {
  /** @override */
  broadcast(/** @type {Parameters<Adapter["broadcast"]>} */ ...call) {
    super.broadcast(...call);
    super.broadcast(...call);
  }
}

/** @type {import("../../bench/one-sick-server/app.mjs").Backend} */
export const backend = {
  store: new MemoryStore(),
  // Events stay on their server, where they arrive twice. No client recovers.
  adapter: RepeatingAdapter,
  logins: {
    // Each request queries the database, and ignores a logout.
    async fetch(token, load) {
      entries.set(token, (await load(token)) ?? { name: "stale" });
      return entries.get(token);
    },
    // An entry survives only one read.
    async get(token) {
      const user = entries.get(token);
      entries.delete(token);
      return user;
    },
    async delete(token) {
      if (numberOf(token) % 3 === 0) return;
      await sleep(1600);
      throw new Error("planted failure");
    },
  },
  // All servers run the even ticks, and none runs the odd ones.
  schedule(everyMs, job) {
    setInterval(() => job(Date.now() - (Date.now() % (2 * everyMs))), everyMs);
  },
  run: async () => {},
  isConnected: () => true,
  owns: (token) => numberOf(token) % 3 === 1,
};
