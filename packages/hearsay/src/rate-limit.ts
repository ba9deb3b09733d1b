/** `hearsay/rate-limit`: stores for rate limiters that count in the pool. */

export { expressStore } from "@hearsay/features/rate-limit/node/express-store";
export { fastifyStore } from "@hearsay/features/rate-limit/node/fastify-store";
export { nestStorage } from "@hearsay/features/rate-limit/node/nest-storage";
export type * from "@hearsay/features/rate-limit/node/rate-limit-api";
export type { NodeWithRings, PlainRing } from "@hearsay/features/ring/node/ring-api";
