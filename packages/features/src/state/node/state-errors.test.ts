import { expect, test } from "vitest";
import { StateError, type StateErrorCode } from "../protocol/config/errors.ts";
import { withStateErrors } from "./state-errors.ts";

test.each<[Error & { code: string }, string]>([
  ...(
    [
      ["key-invalid", "BAD_KEY_NAME"],
      ["value-too-long", "VALUE_TOO_LARGE"],
      ["too-many-keys", "TOO_MANY_KEYS"],
      ["ttl-invalid", "BAD_OPTION"],
      ["snapshot-invalid", "STATE_FILE"],
    ] as [StateErrorCode, string][]
  ).map(([code, wanted]): [StateError, string] => [new StateError(code, "why"), wanted]),
])("a program gets the code of %s", (cause, code) => {
  const fail = () => {
    throw cause;
  };
  expect(() => withStateErrors(fail)).toThrow(
    expect.objectContaining({ name: "NodeError", code, message: "why", cause }),
  );
});

test("other errors and results are passed on", () => {
  const error = new RangeError("other");
  const fail = () => {
    throw error;
  };
  expect(() => withStateErrors(fail)).toThrow(error);
  expect(withStateErrors(() => 5)).toBe(5);
});
