import { expect, test } from "vitest";
import { checkKeyName, checkWrite } from "./state-checks.ts";

const refused = (code: string, message = "") =>
  expect.objectContaining({ code, message: expect.stringContaining(message) });

test("a key has a longest length, in bytes", () => {
  const longest = `${"é".repeat(127)}x`;
  expect([checkKeyName("x"), checkKeyName(longest)]).toEqual(["x", longest]);
  for (const text of ["1 to 255 bytes long", "(256 bytes)"])
    expect(() => checkKeyName(`${longest}x`)).toThrow(refused("BAD_KEY_NAME", text));
  expect(() => checkKeyName("")).toThrow(refused("BAD_KEY_NAME", "the key"));
});

test("a time to live is a whole number of milliseconds, up to 2^42", () => {
  for (const ttl of [1, 2 ** 42]) {
    expect(checkWrite("state.set", { ttl })).toEqual({ ttl });
    expect(checkWrite("shared.set", { ttlMs: ttl })).toEqual({ ttl });
  }
  for (const ttl of [0, 1.5, 2 ** 42 + 1]) {
    expect(() => checkWrite("state.set", { ttl })).toThrow("milliseconds");
    expect(() => checkWrite("counter.add", { ttl })).toThrow(refused("BAD_OPTION", "ttl"));
    expect(() => checkWrite("counter.add", { ttlMs: ttl })).toThrow(refused("BAD_OPTION", "ttlMs"));
  }
});
