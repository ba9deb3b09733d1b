import { expect, it } from "vitest";
import { zoneCounts } from "../testing/listed-members.ts";

const member = (zone?: string, status: "alive" | "failed" = "alive") => ({
  status,
  tags: (zone === undefined ? {} : { zone }) as Record<string, string>,
});

it("counts the living members of each zone", () => {
  const members = [member("a"), member("b"), member("a"), member("a", "failed"), member()];
  expect(zoneCounts(members)).toEqual({ a: 2, b: 1 });
});

it("has one count for all small zones if there are many", () => {
  const members = Array.from({ length: 1000 }, (_, i) => member(i < 500 ? "large" : `small-${i}`));
  const counts = zoneCounts(members);
  expect(Object.keys(counts)).toHaveLength(32);
  expect(counts.large).toBe(500);
  expect(counts.others).toBe(500 - 30);
});
