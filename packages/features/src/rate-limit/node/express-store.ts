/** The store for express-rate-limit 6 to 8. */

import type { NodeWithRings } from "../../ring/node/ring-api.ts";
import { Limiter, numberOf } from "./limiter.ts";
import type { ExpressStore, RateLimitOptions } from "./rate-limit-api.ts";
import { RESET } from "./windows.ts";

/**
 * The option `store` of express-rate-limit. Each limit needs a store of its own.
 * @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED
 * @example
 * app.use(rateLimit({ windowMs: 60_000, limit: 100, store: expressStore(node) }));
 */
export function expressStore(node: NodeWithRings, options?: RateLimitOptions): ExpressStore {
  const limiter = new Limiter(node, options);
  let windowMs = 60_000;
  const count = async (key: string, amount: number) => {
    // Version 8 only logs an error of `init`, so each call checks the window again.
    const [totalHits, ms] = await limiter.count([store.prefix + key, numberOf("windowMs", windowMs), amount]);
    return { totalHits, resetTime: new Date(limiter.host.node.date().getTime() + ms) };
  };
  const store: ExpressStore = {
    prefix: limiter.prefix,
    init(settings) {
      windowMs = settings.windowMs;
      const name = limiter.newName(`${numberOf("windowMs", windowMs)}`, settings.limit ?? settings.max);
      store.prefix = `${limiter.prefix} ${name} `;
    },
    get: (key) => count(key, 0).then((result) => (result.totalHits > 0 ? result : undefined)),
    increment: (key) => count(key, 1),
    decrement: async (key) => void (await count(key, -1)),
    resetKey: async (key) => void (await count(key, RESET)),
  };
  return store;
}
