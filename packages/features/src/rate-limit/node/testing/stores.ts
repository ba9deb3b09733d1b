/** Helpers for the tests of rate limits in the test pool. */
import type { HearsayNode } from "hearsay";
import { expressStore, type RateLimitOptions } from "hearsay/rate-limit";

export const keys = Array.from({ length: 30 }, (_, i) => `client-${i}`);

export const metric = (node: HearsayNode, name: string): number =>
  node.metrics().find((one) => one.name === `hearsay_${name}`)!.samples[0]!.value;

export function storeOf(node: HearsayNode, windowMs = 60_000, options?: RateLimitOptions) {
  const store = expressStore(node, options);
  store.init({ windowMs });
  return store;
}
