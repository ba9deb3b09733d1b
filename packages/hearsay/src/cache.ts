/** `hearsay/cache`: a distributed LRU cache in the memory of the pool's members. */

export type * from "@hearsay/features/cache/node/cache-api";
export { createCache } from "@hearsay/features/cache/node/create-cache";
export { type KeyvStore, keyvStore } from "@hearsay/features/cache/node/keyv-store";
