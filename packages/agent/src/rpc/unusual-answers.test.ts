/** Answers of newer, older and broken agents, as the client reads them. */

import { IDENTITY_OPERATIONS } from "@hearsay/features/identity/operations";
import { FILE_OPERATIONS } from "@hearsay/fleet/files/operations";
import type { MsgpackInput } from "@hearsay/wire";
import { expect, test } from "vitest";
import { memberRecord } from "../../test/members.ts";
import { decodeCoordinate } from "./messages/coordinate-messages.ts";
import { decodeHealth } from "./messages/diagnosis-messages.ts";
import { decodeQueryRecord, decodeStreamRecord } from "./messages/event-messages.ts";
import { decodeMembers, decodeShape, encode, memberBody } from "./messages/messages.ts";
import { answerOf } from "./messages/operation-messages.ts";
import { decodeExplanation } from "./messages/why.ts";

const decodeIdentity = (bytes: Uint8Array) => decodeShape(answerOf(IDENTITY_OPERATIONS.operations.show)!, bytes);
const decodeFiles = (bytes: Uint8Array) => decodeShape(answerOf(FILE_OPERATIONS.operations.list)!, bytes);

test.each<[string, (bytes: Uint8Array) => unknown, MsgpackInput, object]>([
  [
    "a severity that this version does not know is a warning",
    decodeHealth,
    { Live: false, Reasons: [{ Code: "a", Severity: "catastrophe", Message: "b" }, { Severity: "not-live" }], New: 1 },
    {
      live: false,
      ready: true,
      reasons: [
        { code: "a", severity: "warning", message: "b" },
        { code: "", severity: "not-live", message: "" },
      ],
    },
  ],
  [
    "a key from an unknown source is treated as one of the first use",
    decodeIdentity,
    { Name: "a", SignedClaims: "strict", Members: [{ Name: "b", PublicKey: "k", Source: "oracle" }] },
    {
      name: "a",
      publicKey: "",
      start: 0,
      signedClaims: "observe",
      revokedKeys: [],
      members: [{ name: "b", publicKey: "k", source: "first-use" }],
    },
  ],
  [
    "an explanation of a removed member, without evidence",
    decodeExplanation,
    { Name: "b", Summary: "gone", Member: null, Evidence: null },
    { name: "b", summary: "gone", member: undefined, evidence: [] },
  ],
  [
    "a member with an empty address",
    (bytes) => decodeMembers(bytes)[0],
    { Members: [{ Name: "a", Addr: new Uint8Array(0), Suspect: true }] },
    { name: "a", address: "", port: 0, status: "none", isSuspect: true, isDamped: false, isStopping: false },
  ],
])("%s", (_, decode, body, expected) => {
  expect(decode(encode(body))).toMatchObject(expected);
});

test("only Hearsay's agents say that a member is suspected or damped, and name the zone of an event", () => {
  const read = (body: MsgpackInput) => {
    const [member] = decodeMembers(encode({ Members: [body] }));
    return [member!.isSuspect, member!.isDamped];
  };
  expect(read(memberBody(memberRecord("a", { state: "suspect" })))).toEqual([true, false]);
  expect(read(memberBody(memberRecord("a", { damped: true })))).toEqual([false, true]);
  expect(read({ Name: "a" })).toEqual([false, false]);
  const event = { event: "user", lTime: 0, name: "a", payload: new Uint8Array(0), coalesce: false };
  expect(decodeStreamRecord(encode({ Event: "user", Name: "a" }))).toEqual(event);
  expect(decodeStreamRecord(encode({ Event: "user", Name: "a", Zone: "eu" }))).toEqual({ ...event, zone: "eu" });
});

test("records of a query without a sender, or of an unknown type, are skipped", () => {
  for (const Type of ["ack", "echo"]) {
    expect(decodeQueryRecord(encode({ Type, From: Type === "ack" ? "" : "a" }))).toBeUndefined();
  }
});

test.each<[string, (bytes: Uint8Array) => unknown, MsgpackInput, string]>([
  ["a coordinate of 65 dimensions", decodeCoordinate, { Coord: { Vec: Array(65).fill(0.5) } }, "malformed RPC value"],
  ["a file in an unknown state", decodeFiles, { Files: [{ Name: "f", State: "lost" }] }, 'received "lost"'],
  ["an explanation that is a text", decodeExplanation, "because", "malformed member status explanation"],
])("refused: %s", (_, decode, body, message) => {
  expect(() => decode(encode(body))).toThrow(message);
});

test("a coordinate may have 64 dimensions", () => {
  const body = { Coord: { Vec: Array(64).fill(0.5), Height: 1.5 }, Ok: true };
  expect(decodeCoordinate(encode(body))).toMatchObject({ vec: Array(64).fill(0.5), height: 1.5 });
});
