/** The storage for @nestjs/throttler 5 and 6. */

import type { NodeWithRings } from "../../ring/node/ring-api.ts";
import { Limiter, numberOf } from "./limiter.ts";
import type { NestStorage, RateLimitOptions } from "./rate-limit-api.ts";
import { BLOCKED } from "./windows.ts";

/**
 * The option `storage` of @nestjs/throttler.
 * @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED
 * @example
 * const throttlerOptions = { throttlers: [{ ttl: 60_000, limit: 100 }], storage: nestStorage(node) };
 */
export function nestStorage(node: NodeWithRings, options?: RateLimitOptions): NestStorage {
  const limiter = new Limiter(node, options);
  return {
    // Version 5 passes only `key` and `ttl`.
    async increment(key, givenTtl, givenLimit = Number.POSITIVE_INFINITY, blockDuration = 0, throttler = "") {
      const ttl = numberOf("ttl", givenTtl);
      const limit = numberOf("limit", givenLimit);
      const blockMs = Number(blockDuration) < 0 ? 0 : numberOf("blockDuration", blockDuration);
      const name = `${limiter.prefix} ${ttl}@${throttler} ${key}`;
      const [hits, remainingMs] = await limiter.count([name, ttl, 1, limit, 0, blockMs]);
      const isBlocked = hits > limit || hits >= BLOCKED;
      // Without a `blockMs`, the key is blocked until the end of its window.
      const seconds = Math.ceil((hits >= BLOCKED ? remainingMs - ttl : remainingMs) / 1000);
      return {
        totalHits: Math.min(hits, limit + 1),
        timeToExpire: seconds,
        isBlocked,
        timeToBlockExpire: isBlocked ? seconds : 0,
      };
    },
  };
}
