/** The documented bytes of all messages between Hearsay members: members of different versions have to understand each other. */

import { encodeTreeParts, idOf } from "@hearsay/features/broadcast-tree/protocol/messages";
import { encodeReports } from "@hearsay/features/detectors/protocol/crash/messages";
import { encodeEcho, encodeRecords } from "@hearsay/features/detectors/protocol/cut/messages";
import { encodeClaimMessage } from "@hearsay/features/identity/protocol/messages";
import { clockQuestion, encodeClockNotice } from "@hearsay/features/state/protocol/model/clock-notice";
import { encodeNotice, encodeSummary } from "@hearsay/fleet/levels/protocol/messages";
import { encodeRemoteQuery, encodeRemoteResponse } from "@hearsay/fleet/levels/protocol/query-messages";
import { expect, test } from "vitest";
import { Sealer } from "./model/envelope.ts";

const endpoint = { address: "10.0.0.1", port: 7946 };
const signature = new Uint8Array(64).fill(0xaa);
const aggregate = { name: "l", count: 1, mean: 2, variance: 0, min: 2, max: 2 };
const failure = { zone: "u", name: "a", incarnation: 3, wallMs: 4, hasReturned: false };
const notice = {
  zones: 2,
  members: 5,
  contacts: [{ address: "a", port: 9 }],
  lost: ["x"],
  failures: [failure],
  aggregates: [],
  sizes: [{ zone: "e", members: 5, region: undefined }],
  eventTime: 7,
  region: undefined,
  regions: [],
  regional: [],
};
const west = {
  ...notice,
  contacts: [],
  lost: [],
  failures: [{ ...failure, hasReturned: true }],
  aggregates: [aggregate],
  sizes: [{ zone: "e", members: 5, region: "w" }],
  region: "w",
  regions: [{ region: "w", zones: 1, members: 5 }],
};

test.each<[string, Uint8Array, string]>([
  ["an envelope", new Sealer("ab").seal(Uint8Array.of(7)), "e1 02 6162 07"],
  [
    "an envelope of the last message on a stream",
    new Sealer("a").seal(Uint8Array.of(0xe2, ...Uint8Array.of(7))),
    "e1 01 61 e2 07",
  ],
  ["a question for the clock", clockQuestion, "ea 000000000000000000"],
  ["a clock notice", encodeClockNotice(1000), "ea 408f400000000000"],
  ["a stop report", encodeReports([{ kind: "stop", name: "a", incarnation: 3 }]), "eb 0007 01 0161 00000003"],
  [
    "a signed stop report",
    encodeReports([{ kind: "stop", name: "a", incarnation: 3, signature }]),
    `eb 0047 01 0161 00000003 ${"aa".repeat(64)}`,
  ],
  [
    "a refusal report",
    encodeReports([{ kind: "refusal", name: "a", incarnation: 3, ageMs: 258.4, endpoint, observers: ["b"] }]),
    "eb 0017 02 0161 00000003 0102 1f0a 08 31302e302e302e31 01 0162",
  ],
  [
    "a refusal report that is older than it can say",
    encodeReports([{ kind: "refusal", name: "a", incarnation: 3, ageMs: 70_000, endpoint, observers: ["b"] }]),
    "eb 0017 02 0161 00000003 ffff 1f0a 08 31302e302e302e31 01 0162",
  ],
  ["a ping of an observer", encodeEcho(1, 7), "ee 01 00000007"],
  [
    "a record of the cut detector",
    encodeRecords(4, [{ subject: "a", incarnation: 3, observers: ["b"] }]),
    "ee 04 0009 00000003 0161 01 0162",
  ],
  [
    "all parts of the broadcast tree",
    encodeTreeParts(
      {
        broadcasts: [Uint8Array.of(9, 9)],
        have: [2],
        ask: [3],
        graft: [2 ** 40, 1],
        prune: true,
      },
      99,
    )[0]!,
    "ef 05 01 0002 0909 04 0002 010000000000 000000000001 02 0001 000000000002 03 0001 000000000003",
  ],
  [
    "a challenge",
    encodeClaimMessage({ type: "challenge", nonce: new Uint8Array(16).fill(1), name: "a" }),
    `ed 02 ${"01".repeat(16)} 61`,
  ],
  ["revocations", encodeClaimMessage({ type: "revocations", revocations: [signature] }), `ed 04 ${"aa".repeat(64)}`],
  ["old revocations", encodeClaimMessage({ type: "old-revocations", revocations: [] }), "ed 06"],
  [
    "a request for revocations",
    encodeClaimMessage({ type: "revocation-request", from: 1, until: 2, known: [3] }),
    "ed 05 00000001 00000002 00000003",
  ],
  [
    "the summary of a zone",
    encodeSummary({ members: 5, failures: [], aggregates: [], regional: [] }),
    "94 05 90 90 90",
  ],
  [
    "a notice",
    encodeNotice(notice, 999),
    "f0 00 98 02 05 91 92 a161 09 91 a178 91 94 a175 a161 03 04 90 91 92 a165 05 07",
  ],
  [
    "a notice of a region",
    encodeNotice(west, 999),
    "f0 00 9b 02 05 90 90 91 95 a175 a161 03 04 c3 91 96 a16c cb3ff0000000000000 cb4000000000000000 cb0000000000000000 cb4000000000000000 cb4000000000000000 91 93 a165 05 a177 07 a177 91 93 a177 01 05 90",
  ],
  [
    "a query",
    encodeRemoteQuery({ id: 5, name: "q", payload: null, filterTags: { r: "w" }, timeoutMs: 8.5 }),
    "f0 01 95 05 a171 c0 81 a172 a177 09",
  ],
  [
    "a query for a region",
    encodeRemoteQuery({ id: 5, name: "q", payload: null, filterTags: {}, timeoutMs: 1e9 }, true),
    "f0 04 95 05 a171 c0 80 ce0036ee80",
  ],
  ["a response", encodeRemoteResponse({ id: 5, from: "a", payload: Uint8Array.of(7) }), "f0 02 93 05 a161 a107"],
])("%s", (_, bytes, expected) => {
  expect(Buffer.from(bytes).toString("hex")).toBe(expected.replaceAll(" ", ""));
});

test("the id of a broadcast", () => {
  expect([idOf(Uint8Array.of()), idOf(Uint8Array.of(3, 1, 2)), idOf(new Uint8Array(99).fill(200))]).toEqual([
    109180234866684, 225570367163301, 205291010621177,
  ]);
});
