// @ts-check
/** The application's shared parts with Redis and its usual packages, with their defaults. */
import { createAdapter } from "@socket.io/redis-streams-adapter";
import { RedisStore } from "rate-limit-redis";
import { createClient } from "redis";

// The client reconnects by itself, and queues commands meanwhile.
const redis = await createClient({ url: String(process.env.REDIS_URL) })
  .on("error", () => {})
  .connect();
// The adapter does not await the command that saves a session. Its failure would end the process.
process.on("unhandledRejection", (error) => console.error(`unhandled rejection: ${error}`));

/** @type {import("./app.mjs").Backend} */
export const backend = {
  store: new RedisStore({ sendCommand: (...words) => redis.sendCommand(words) }),
  adapter: createAdapter(redis),
  logins: {
    async fetch(token, load, { ttl }) {
      const cached = await redis.get(token);
      if (cached) return JSON.parse(cached);
      const user = await load(token);
      if (user) await redis.set(token, JSON.stringify(user), { expiration: { type: "PX", value: ttl } });
      return user;
    },
    get: (token) => redis.get(token),
    delete: (token) => redis.del(token),
  },
  schedule(everyMs, job) {
    const planAfter = (/** @type {number} */ time) => {
      const tick = time - (time % everyMs) + everyMs;
      setTimeout(async () => {
        planAfter(Math.max(tick, Date.now()));
        const lock = redis.set(`tick:${tick}`, "", { condition: "NX", expiration: { type: "EX", value: 600 } });
        if (await lock.catch(() => null)) await job(tick);
      }, tick - Date.now());
    };
    planAfter(Date.now());
  },
  async run(io) {
    process.once("SIGTERM", async () => {
      await io.close();
      await redis.close();
      process.exit();
    });
  },
  isConnected: () => redis.isReady,
  owns: () => false,
};
