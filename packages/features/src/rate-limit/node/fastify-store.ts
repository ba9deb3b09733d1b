/** The store for @fastify/rate-limit 8 to 11. */

import type { NodeWithRings } from "../../ring/node/ring-api.ts";
import { Limiter, numberOf } from "./limiter.ts";
import type { FastifyCall, FastifyStore, RateLimitOptions } from "./rate-limit-api.ts";

/** The settings of @fastify/rate-limit that concern a store. A function computes its setting for each request. */
interface Settings {
  readonly continueExceeding?: boolean;
  readonly exponentialBackoff?: boolean;
  readonly timeWindow?: unknown;
  readonly max?: unknown;
  readonly ban?: unknown;
  readonly groupId?: unknown;
  /** Empty for a limiter of `app.rateLimit()` or `app.createRateLimit()`. */
  readonly routeInfo?: { readonly method?: unknown; readonly url?: string; readonly constraints?: object };
}

/** For each name, the variants that one registration of the plugin has under it, in their order. */
type Variants = Map<string, string[]>;

const numberText = (value: unknown) => (typeof value === "number" && value >= 0 ? `${value}` : "");
const penaltyOf = (settings: Settings) => (settings.continueExceeding ? 1 : settings.exponentialBackoff ? 2 : 0);

function addVariant(all: Variants, name: string, variant: string): string[] {
  if (!all.get(name)?.push(variant)) all.set(name, [variant]);
  return all.get(name)!;
}

/** The part of the keys that is particular to a limiter. It is read for each hit, because a later route may have the same path. */
function namerOf(settings: Settings, all: Variants, limiter: Limiter): () => string {
  const { timeWindow, max, ban, groupId = "", routeInfo } = settings;
  const window = typeof timeWindow === "number" ? `${timeWindow}` : "";
  if (!routeInfo) {
    const name = limiter.newName(window, max);
    return () => name;
  }
  if (routeInfo.url === undefined) {
    const name = `${window}#${numberText(max)},${numberText(ban)},${penaltyOf(settings)},${groupId}`;
    const numbered = `${name},${addVariant(all, name, "").length}`;
    return () => numbered;
  }
  const route = `${window}${routeInfo.method ?? ""}/${routeInfo.url}`;
  const constraints = Object.entries(routeInfo.constraints ?? {}).map(([name, value]) => `#${name}=${value}`);
  const constrained = route + constraints.sort().join("");
  const variants = addVariant(all, route, constrained);
  return () => limiter.withLimit(variants.length > 1 ? constrained : route, max);
}

/**
 * The window and the limit of a call. After the callback, version 8 passes `max`, version 9 `max` and `ban`, and later versions
 * `timeWindow` and `max`. Only the later versions allow a function as `timeWindow`.
 */
function limitsOf({ timeWindow, max }: Settings, first: number, second = -1): [windowMs: number, max: number] {
  if (typeof timeWindow !== "number") return [first, second];
  return [timeWindow, first !== timeWindow || second < 0 || first === max ? first : second];
}

/**
 * The option `store` of @fastify/rate-limit. A route or limiter with settings of its own has its own counts.
 * @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED
 * @example
 * await fastify.register(fastifyRateLimit, { timeWindow: 60_000, max: 100, store: fastifyStore(node) });
 */
export function fastifyStore(node: NodeWithRings, options?: RateLimitOptions): new (settings: object) => FastifyStore {
  const limiter = new Limiter(node, options);
  return class Store implements FastifyStore {
    readonly incr: FastifyCall;
    readonly read: FastifyCall;
    readonly decr: FastifyCall;
    readonly #variants: Variants;

    constructor(settings: Settings, variants: Variants = new Map()) {
      const name = namerOf(settings, variants, limiter);
      const callOf =
        (amount: number, penalty: 0 | 1 | 2 = 0): FastifyCall =>
        (key, callback, first, second) => {
          const [windowMs, max] = limitsOf(settings, first, second);
          const limit = penalty ? numberOf("max", max) : 0;
          void limiter
            .count([`${limiter.prefix} ${name()} ${key}`, numberOf("timeWindow", windowMs), amount, limit, penalty])
            .then(([current, ttl]) => callback(null, { current, ttl: current > 0 ? ttl : 0 }));
        };
      this.incr = callOf(1, penaltyOf(settings));
      this.read = callOf(0);
      this.decr = callOf(-1);
      this.#variants = variants;
    }

    child(settings: object): FastifyStore {
      return new Store(settings, this.#variants);
    }
  };
}
