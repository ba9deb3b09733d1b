import { expect, test } from "vitest";
import { RecentMessages } from "./recent-messages.ts";

const message = (i: number) => Uint8Array.of(3, i & 255, i >> 8);

test("recognises nearly all of the latest thousand messages, and no others", () => {
  const recent = new RecentMessages();
  expect(recent.has(message(0))).toBe(false);
  const numbers = Array.from({ length: 1000 }, (_, i) => i);
  for (const i of numbers) recent.add(message(i));
  expect(recent.has(message(999))).toBe(true);
  // Two messages can share a slot.
  expect(numbers.filter((i) => recent.has(message(i))).length).toBeGreaterThan(700);
  expect(numbers.filter((i) => recent.has(message(i + 1000)))).toEqual([]);
});
