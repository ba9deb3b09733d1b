/** Tests how methods read their options argument. */

import { expect, test } from "vitest";
import { resultText } from "../testing/plain-text.ts";
import { callOptions } from "./call-options.ts";

test("an argument that is no object is refused", () => {
  expect(callOptions("ready", undefined)).toEqual({});
  for (const wrong of [5, null] as never[]) {
    expect(resultText(() => callOptions("ready", wrong))).toBe(
      `BAD_OPTION options | options must be an object, received ${wrong}; the last argument of ready() is { signal }`,
    );
  }
  expect(resultText(() => callOptions("ready", { signal: "x" }))).toBe(
    'BAD_OPTION signal | signal must be an AbortSignal, received "x"',
  );
});

test("a signal may be of another realm, but must be whole", () => {
  const other = { aborted: false, addEventListener() {} };
  expect(callOptions("join", { signal: other } as never)).toEqual({ signal: other });
  for (const signal of [{ aborted: false }, { addEventListener() {} }, { aborted: 0, addEventListener() {} }]) {
    expect(() => callOptions("join", { signal } as never)).toThrow("must be an AbortSignal");
  }
  expect(callOptions("join", { signal: null } as never)).toEqual({ signal: null });
});

test("an unknown option is refused with the intended one, unless it is undefined", () => {
  const known = ["prune", "signal"];
  expect(resultText(() => callOptions("forceLeave", { prun: true }, known))).toBe(
    "BAD_OPTION prun | unknown option prun of forceLeave(); did you mean prune?",
  );
  expect(() => callOptions("forceLeave", { ["x".repeat(1e6)]: true }, known)).toThrow(/^.{1,200}$/);
  expect(callOptions("forceLeave", { other: undefined }, known)).toEqual({});
});
