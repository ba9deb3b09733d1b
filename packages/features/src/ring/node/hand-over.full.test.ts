/** Hand-overs in many deploys. */
import { expect, test } from "vitest";
import { deploy } from "./testing/documents.ts";

test.each(Array.from({ length: 50 }, (_, i) => i + 1))("overlapping changes lose no edit: seed %i", async (seed) => {
  expect(await deploy(seed)).toEqual([]);
});
