/** `hearsay/rate-limit`: stores for rate limiters that count in the pool. */

export type * from "@hearsay/features/rate-limit/node/rate-limit-api";
export { expressStore, fastifyStore } from "@hearsay/features/rate-limit/node/stores";
