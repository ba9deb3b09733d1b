/** The public types of `hearsay/rate-limit`. */

/** Options of `expressStore`, `fastifyStore` and `nestStorage`. */
export interface RateLimitOptions {
  /** Selects the members that count, among those with a store. Default: all of them. */
  readonly tags?: Readonly<Record<string, string>>;
  /** Names a limiter in the pool. Default: its window and its limit, and then its order among this server's limiters that are equal in both. */
  readonly prefix?: string;
  /** Time after which a hit is counted locally if its owner has not answered: ms. Default 250. Higher values count more exactly, at the cost of longer waits. */
  readonly timeoutMs?: number;
}

/** The hits of a key in its current window, and the end of that window. */
export interface ExpressCount {
  /** Hits in the current window. */
  totalHits: number;
  /** End of the window. */
  resetTime: Date;
}

/** A `Store` of express-rate-limit. */
export interface ExpressStore {
  /** The prefix of this store's keys. */
  prefix: string;
  init(options: { readonly windowMs: number; readonly limit?: unknown; readonly max?: unknown }): void;
  get(key: string): Promise<ExpressCount | undefined>;
  increment(key: string): Promise<ExpressCount>;
  decrement(key: string): Promise<void>;
  resetKey(key: string): Promise<void>;
}

/** A method of a store of @fastify/rate-limit. */
export type FastifyCall = (
  key: string,
  callback: (error: Error | null, result: { current: number; ttl: number }) => void,
  timeWindow: number,
  max: number,
) => void;

/** A store of @fastify/rate-limit. */
export interface FastifyStore extends Record<"incr" | "read" | "decr", FastifyCall> {
  child(routeOptions: object): FastifyStore;
}

/** The state of a key for @nestjs/throttler. Times are in seconds. */
export interface NestRecord {
  /** Hits in the current window. */
  totalHits: number;
  /** Time until the window ends. */
  timeToExpire: number;
  /** Whether the key is blocked. */
  isBlocked: boolean;
  /** Time until the block ends. */
  timeToBlockExpire: number;
}

/** A `ThrottlerStorage` of @nestjs/throttler. */
export interface NestStorage {
  increment(
    key: string,
    ttl: number,
    limit?: number,
    blockDuration?: number,
    throttlerName?: string,
  ): Promise<NestRecord>;
}
