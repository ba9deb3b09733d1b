import { expect, test } from "vitest";
import { LostMembers } from "./lost-members.ts";

test("replacing many failed members looks at each only a few times", () => {
  const count = 2000;
  let looks = 0;
  const lost = new LostMembers(() => ++looks > 0);
  for (let i = 0; i < count; i++) lost.onGone(`old-${i}`);
  expect(lost.hidden(1)).toBe(count);
  for (let i = 0; i < count; i++) lost.onLiving(`new-${i}`);
  expect(lost.hidden(1)).toBe(0);
  expect(looks).toBeLessThan(5 * count);
});
