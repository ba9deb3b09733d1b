/** Only a later intent about an unknown member is news. A copy that counted as news would be gossiped without end. */
import { expect, test } from "vitest";
import { RecentIntents } from "./recent-intents.ts";

test.each(["join", "leave"] as const)("a %s intent replaces only an intent with an earlier Lamport time", (kind) => {
  const intents = new RecentIntents(8);
  expect(intents.note("web", "leave", 5, 0)).toBe(true);
  for (const lTime of [4, 5]) expect(intents.note("web", kind, lTime, 100)).toBe(false);
  expect(intents.get("web")).toEqual({ kind: "leave", lTime: 5, at: 0 });
  expect(intents.note("web", kind, 6, 200)).toBe(true);
  expect(intents.get("web")).toEqual({ kind, lTime: 6, at: 200 });
});
