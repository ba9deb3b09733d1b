/** Pools in memory and virtual time, for the tests of programs that use this package. */
export type { TestDisk, TestLink, TestNodeOptions, TestPool, TestPoolOptions, TestStart } from "./api.ts";
export { createTestPool } from "./test-pool.ts";
