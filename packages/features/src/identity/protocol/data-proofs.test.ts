/** Which data of other members are believed. */
import { Capability } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import { describe, expect, it } from "vitest";
import { DataProofs } from "./data-proofs.ts";
import { KnownKeys } from "./known-keys.ts";
import type { Signer } from "./signer.ts";

/** Its signatures are sums, which honest test members do not forge. */
function signerOf(name: string, start: number): Signer {
  const sumOf = (key: string, bytes: Uint8Array) =>
    new Uint8Array(64).fill(bytes.reduce((sum, byte) => (sum * 31 + byte) % 251, key.charCodeAt(0)));
  return {
    publicKey: name,
    start,
    sign: (bytes) => sumOf(name, bytes),
    verify: (bytes, signature, key) => String(signature) === String(sumOf(key, bytes)),
    hash: (bytes) => bytes,
    randomBytes: (length) => new Uint8Array(length),
  };
}

const statement = Uint8Array.of(1, 2, 3);
let source: string | undefined;
function proofsOf(name: string, start: number, mode: "observe" | "enforce" = "enforce", latestStart = 7): DataProofs {
  class Keys extends KnownKeys {
    override get source() {
      return source;
    }

    override startOf() {
      return latestStart;
    }
  }
  const peers = { find: (member: string) => ({ can: member === "plain" ? "" : Capability.proofs }) };
  const trust = { unsigned: ["serf"], keys: { a: "a", b: "b", plain: "plain" } };
  const scope = { name, peers, wallAt: () => 0 } as unknown as ZoneScope;
  return new DataProofs(new Keys({ signer: signerOf(name, start), mode, label: "", trust }, scope));
}
const proof = proofsOf("a", 7).prove(statement);
const earlier = proofsOf("a", 6).prove(statement);
const foreign = proofsOf("b", 7).prove(statement);

describe("data of a member", () => {
  it.each([
    { of: "a", what: "signed by it", given: proof, enforce: "proven", observe: "proven" },
    { of: "a", what: "without a signature", given: undefined, enforce: "refused", observe: "accepted" },
    { of: "a", what: "signed by another one", given: foreign, enforce: "refused", observe: "accepted" },
    { of: "a", what: "signed before its last restart", given: earlier, enforce: "refused", observe: "accepted" },
    { of: "a", what: "with half a signature", given: proof.subarray(0, 30), enforce: "refused", observe: "accepted" },
    { of: "revoked", what: "whose key is not valid", given: proof, enforce: "refused", observe: "accepted" },
    { of: "plain", what: "that signs nothing", given: undefined, enforce: "accepted", observe: "accepted" },
    { of: "serf", what: "that needs no key", given: undefined, enforce: "accepted", observe: "accepted" },
  ] as const)("$what: $enforce", ({ of, given, enforce, observe }) => {
    expect(proofsOf("c", 1).judge(of, given, () => statement)).toBe(enforce);
    expect(proofsOf("c", 1, "observe").judge(of, given, () => statement)).toBe(observe);
  });

  it("is proven by an earlier process of the member, if it outlasts that", () => {
    expect(proofsOf("c", 1).judge("a", earlier, () => statement, true)).toBe("proven");
  });

  it("is not checked without limit, and refusals are counted", () => {
    const proofs = proofsOf("c", 1);
    for (let i = 0; i < 4005; i++) proofs.judge("a", foreign, () => statement);
    proofs.judge("a", undefined, () => statement);
    expect(proofs.dropped).toEqual({ "data-invalid": 4000, "data-surplus": 5, "data-unsigned": 1 });
  });

  it("is still checked for other members while one sends more than its share", () => {
    const proofs = proofsOf("c", 1);
    source = "10.0.0.1:7946";
    for (let i = 0; i < 5000; i++) proofs.judge("a", foreign, () => statement);
    source = "10.0.0.2:7946";
    expect(proofs.judge("a", proof, () => statement)).toBe("proven");
    source = undefined;
  });
});

it("data without a signature are not sent to be believed: members of the mode enforce have to prove theirs", () => {
  const mustProve = (mode: "observe" | "enforce") =>
    ["a", "plain", "serf"].map((name) => proofsOf("c", 1, mode).mustProve(name));
  expect([mustProve("enforce"), mustProve("observe")]).toEqual([
    [true, false, false],
    [false, false, false],
  ]);
  expect([proofsOf("c", 1).signerOf("a"), proofsOf("c", 1).signerOf("revoked"), proofsOf("c", 1).wallNow()]).toEqual([
    "a",
    undefined,
    0,
  ]);
  expect([...proofsOf("a", 0x0102_0304_0506).prove(statement).subarray(0, 6)]).toEqual([1, 2, 3, 4, 5, 6]);
});

it("starts are compared as a whole: they are times in ms", () => {
  const latest = 1_790_000_000_000;
  const judged = [latest - 1, latest, latest + 2 ** 33].map((start) =>
    proofsOf("c", 1, "enforce", latest).judge("a", proofsOf("a", start).prove(statement), () => statement),
  );
  expect(judged).toEqual(["refused", "proven", "proven"]);
});
