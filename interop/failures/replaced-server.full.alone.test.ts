/**
 * A deploy of one web server loses no cache entry. Entries move for at most 5 s (docs/guides/cache.md), and beside other tests a
 * starting process can get too little CPU time to answer within that limit.
 * No logout or event is lost either, and no request fails.
 */
import { describe, test } from "vitest";
import { canNetns } from "../harness.ts";
import { expectOnlyItsShare } from "./sick-server.ts";

describe.skipIf(!canNetns)("one server of four", () => {
  test("is replaced without a loss", () => expectOnlyItsShare("replace"));
});
