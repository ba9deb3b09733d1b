/** Pools in memory and virtual time, for the tests of programs that use this package. */
export type { TestDisk, TestLink, TestNodeOptions, TestPool, TestPoolOptions } from "./test-pool/api.ts";
export { createTestPool } from "./test-pool/test-pool.ts";
