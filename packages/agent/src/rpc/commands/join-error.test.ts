import { type JoinFailureCode, publicJoinResult } from "@hearsay/node/engine/join-failure";
import { expect, test } from "vitest";
import { joinErrorText, joinFailureText, oneLine, withoutKey } from "./join-error.ts";

test("in Serf's form, and on one line", () => {
  const one = [{ address: "a:1", error: "no answer" }];
  expect(joinErrorText(one)).toBe("1 error occurred:\n\t* Failed to join a:1: no answer\n\n");
  const text = joinErrorText([...one, { address: "b:1", error: "refused" }]);
  expect(text).toBe("2 errors occurred:\n\t* Failed to join a:1: no answer\n\t* Failed to join b:1: refused\n\n");
  expect(oneLine(text)).toBe("Failed to join a:1: no answer; Failed to join b:1: refused");
  expect(oneLine("first \n  second\n")).toBe("first second");
});

test.each([
  ["a:1 is unknown", "a:1: is unknown"],
  ["a:1: is unknown", "a:1: is unknown"],
  ['"a:1": is unknown', "a:1: is unknown"],
  ["a:10 is unknown", "a:1: a:10 is unknown"],
])("%s", (error, text) => {
  expect(joinFailureText({ address: "a:1", error })).toBe(text);
});

test("an answer that cannot be decrypted", () => {
  const of = (code: JoinFailureCode, error: string) =>
    withoutKey(publicJoinResult({ contacted: 0, failures: [{ address: "a:1", error, code }] }).failures[0]!).error;
  expect(of("decrypt-failed", "a message was dropped")).toBe(
    "that pool is encrypted and this agent has no key (HEARSAY_ENCRYPT_KEY)",
  );
  expect(of("timeout", "decrypt-failed, then no answer")).toBe("decrypt-failed, then no answer");
});
