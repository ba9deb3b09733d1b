import { afterEach, expect, test, vi } from "vitest";
import { memberAddress, parseRoute, takeToken } from "./route.ts";

afterEach(() => vi.unstubAllGlobals());

test.each(["web-1", "100%", "db 7/eu#1?", "<b>"])("the address of the member %s leads to its page", (name) => {
  expect(parseRoute(memberAddress(name))).toEqual({ view: "members", name });
});

test("a name that was typed without encoding is taken as it is", () => {
  expect(parseRoute("#members/100%")).toEqual({ view: "members", name: "100%" });
});

test.each([
  ["#token=s%20e", "s e"],
  ["#token=50%off", "50%off"],
  ["#members", undefined],
])("the token of %s is %s, and leaves the address", (hash, token) => {
  const replaceState = vi.fn();
  vi.stubGlobal("location", { hash, pathname: "/", search: "" });
  vi.stubGlobal("history", { replaceState });
  expect(takeToken()).toBe(token);
  expect(replaceState).toHaveBeenCalledTimes(token === undefined ? 0 : 1);
});
