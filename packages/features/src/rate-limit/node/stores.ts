/** The stores for express-rate-limit and @fastify/rate-limit. */

import type { RingApi } from "../../ring/node/ring-api.ts";
import { Limiter } from "./limiter.ts";
import type { ExpressStore, FastifyCall, FastifyStore, RateLimitOptions } from "./rate-limit-api.ts";

/**
 * The option `store` of express-rate-limit. Each limit needs a store of its own.
 * @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED
 */
export function expressStore(node: RingApi, options?: RateLimitOptions): ExpressStore {
  const limiter = new Limiter(node, options);
  let windowMs = 60_000;
  const count = async (key: string, amount: number) => {
    const [totalHits, ms] = await limiter.count([store.prefix + key, windowMs, amount]);
    return { totalHits, resetTime: new Date(limiter.host.node.date().getTime() + ms) };
  };
  const store: ExpressStore = {
    prefix: limiter.prefix,
    init(settings) {
      windowMs = settings.windowMs;
      store.prefix = `${limiter.prefix} ${windowMs} `;
    },
    get: (key) => count(key, 0).then((result) => (result.totalHits > 0 ? result : undefined)),
    increment: (key) => count(key, 1),
    decrement: async (key) => void (await count(key, -1)),
    resetKey: async (key) => void (await count(key, Number.MIN_SAFE_INTEGER)),
  };
  return store;
}

/** The settings of @fastify/rate-limit that concern a store. */
interface FastifySettings {
  readonly continueExceeding?: boolean;
  readonly exponentialBackoff?: boolean;
  readonly timeWindow?: unknown;
  readonly routeInfo?: { readonly method?: unknown; readonly url?: string };
}

/**
 * The option `store` of @fastify/rate-limit. A route with a limit of its own has its own counts.
 * @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED
 */
export function fastifyStore(node: RingApi, options?: RateLimitOptions): new (settings: object) => FastifyStore {
  const limiter = new Limiter(node, options);
  return class Store implements FastifyStore {
    readonly incr: FastifyCall;
    readonly read: FastifyCall;
    readonly decr: FastifyCall;

    constructor({ continueExceeding, exponentialBackoff, timeWindow, routeInfo }: FastifySettings) {
      const route = routeInfo ? `${routeInfo.method ?? ""}/${routeInfo.url ?? ""}` : "";
      const prefix = `${limiter.prefix} ${typeof timeWindow === "number" ? timeWindow : ""}${route} `;
      const callOf =
        (amount: number, penalty?: 1 | 2): FastifyCall =>
        (key, callback, windowMs, max) =>
          void limiter
            .count(penalty ? [prefix + key, windowMs, amount, max, penalty] : [prefix + key, windowMs, amount])
            .then(([current, ttl]) => callback(null, { current, ttl }));
      this.incr = callOf(1, continueExceeding ? 1 : exponentialBackoff ? 2 : undefined);
      this.read = callOf(0);
      this.decr = callOf(-1);
    }

    child(settings: object): FastifyStore {
      return new Store(settings);
    }
  };
}
