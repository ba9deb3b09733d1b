import { settingsOf } from "@hearsay/node/testing/all-features";
import type { NodeOptions } from "hearsay/api";
import { describe, expect, test } from "vitest";

const key = "A".repeat(43);

test("off by default, and then without settings", () => {
  expect(settingsOf({}).signedClaims).toBeUndefined();
  expect(settingsOf({ signedClaims: "observe" }).signedClaims).toMatchObject({ mode: "observe", file: undefined });
});

describe("refuses", () => {
  test.each<readonly [option: string, options: unknown]>([
    ["signedClaims", { signedClaims: "on" }],
    ["signedClaims", { signedClaims: "enforce", state: false }],
    ["signedClaims", { signedClaims: "enforce", protocol: 2 }],
    ["memberKeys", { memberKeys: [key] }],
    ["memberKeys.a", { memberKeys: { a: "short" } }],
    ["authorityKey", { authorityKey: "short" }],
    ["listedMembersOnly", { authorityKey: key, listedMembersOnly: true }],
    ["admissionTicket", { admissionTicket: "short" }],
    ["revokedKeys", { revokedKeys: key }],
    ["unsignedMembers", { unsignedMembers: "a" }],
    ["unsignedMembers", { unsignedMembers: ["a"], memberKeys: { a: key } }],
    ["identityFile", { signedClaims: "observe", identityFile: "x", stateFile: "x" }],
    ["tags.hk", { signedClaims: "observe", tags: { hk: "x" } }],
  ])("a wrong %s: %j", (option, options) => {
    expect(() => settingsOf(options as NodeOptions)).toThrow(expect.objectContaining({ code: "BAD_OPTION", option }));
  });
});

test("without signed claims, the tag hk is free", () => {
  expect(settingsOf({ tags: { hk: "x" } }).tags).toEqual({ hk: "x" });
});
