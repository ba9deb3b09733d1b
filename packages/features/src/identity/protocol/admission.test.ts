/** Tickets and revocations of the authority as bytes, and the keys that names belong to. */

import { publicKeyIn, publicKeyOf } from "@hearsay/mesh/model/key-tag";
import { expect, test } from "vitest";
import { isRevocation, issueRevocation, revocationId, revokedKey } from "./revocation.ts";
import { isAdmitted, issueTicket, ticketBytes, validUntil } from "./ticket.ts";
import { Trust } from "./trust.ts";

const key = "k".repeat(43);
const signed: string[] = [];
/** Its signatures are the sum of all bytes, which is enough to see that each of them is signed. */
const signatureOf = (bytes: Uint8Array) =>
  new Uint8Array(64).fill(bytes.reduce((sum, byte) => (sum * 31 + byte) % 251, 0));
const authority = {
  sign(bytes: Uint8Array) {
    signed.push(Buffer.from(bytes).toString("latin1"));
    return signatureOf(bytes);
  },
  verify: (bytes: Uint8Array, signature: Uint8Array, by: string) =>
    by === "authority" && String(signature) === String(signatureOf(bytes)),
};

test("a ticket admits one name with one key until its end", () => {
  const until = 0x0102_0304_0506;
  const ticket = issueTicket(authority, "web-1", key, until);
  expect(signed.splice(0)).toEqual([`hearsay ticket 1\x01\x02\x03\x04\x05\x06\x05web-1${key}`]);
  expect([ticket.length, [...ticket.subarray(0, 6)], validUntil(ticket)]).toEqual([
    ticketBytes,
    [1, 2, 3, 4, 5, 6],
    until,
  ]);
  const admits = (name = "web-1", of = key, wallMs = until, by = "authority", bytes = ticket) =>
    isAdmitted(authority, bytes, by, name, of, wallMs);
  expect([admits(), admits("web-2"), admits("web-1", "other"), admits("web-1", key, until + 1)]).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect([admits("web-1", key, until, "other"), admits("web-1", key, 0, "authority", ticket.subarray(1))]).toEqual([
    false,
    false,
  ]);
  expect(admits("web-1", key, 0, "authority", ticket.with(5, 7))).toBe(false);
  // As a part of a larger message.
  expect(validUntil(Uint8Array.of(9, ...ticket).subarray(1))).toBe(until);
});

test("a revocation withdraws one key, and is known by a part of its signature", () => {
  const revocation = issueRevocation(authority, key);
  expect(signed.splice(0)).toEqual([`hearsay revocation 1${key}`]);
  expect([revokedKey(revocation), revokedKey(revocation.subarray(1))]).toEqual([key, undefined]);
  for (const bytes of [revocation, Uint8Array.of(9, ...revocation).subarray(1)])
    expect(revocationId(bytes.with(43, 7))).toBe(0x0700_0000 + revocation[44]! * 0x01_0101);
  expect(isRevocation(authority, revocation, "authority")).toBe(true);
  expect(isRevocation(authority, revocation, "other")).toBe(false);
  for (const wrong of [revocation.with(0, 1), revocation.with(60, 0), Uint8Array.of(...revocation, 0)])
    expect(isRevocation(authority, wrong, "authority")).toBe(false);
});

test("a public key is a tag of 43 characters", () => {
  expect([publicKeyOf({ hk: key }), publicKeyOf({}), publicKeyOf(Object.create({ hk: key }))]).toEqual([
    key,
    undefined,
    undefined,
  ]);
  for (const wrong of [`${key}k`, key.slice(1), `+${key.slice(1)}`, `${key}\n`])
    expect(publicKeyOf({ hk: wrong })).toBeUndefined();
  expect([publicKeyIn(null), publicKeyIn(new Uint8Array(0))]).toEqual([undefined, undefined]);
});

test("names are released, unless their key is listed", () => {
  const trust = new Trust({ keys: { listed: "a" }, unsigned: ["serf"] });
  expect([trust.admit("learned", "b", 0), trust.admit("learned", "c", 0), trust.admit("learned", "b", 5)]).toEqual([
    true,
    false,
    true,
  ]);
  expect([trust.admit("listed", "a", 0), trust.admit("listed", "b", 9)]).toEqual([true, false]);
  trust.bind("listed", "other");
  trust.bind("bound", "b");
  expect(trust.known()).toEqual([
    { name: "listed", key: "a", until: 0, isListed: true },
    { name: "learned", key: "b", until: 5, isListed: false },
    { name: "bound", key: "b", until: 0, isListed: false },
  ]);
  expect([trust.namesOf("b"), trust.isUnsigned("serf"), trust.isUnsigned("listed")]).toEqual([
    ["learned", "bound"],
    true,
    false,
  ]);
  for (const name of ["listed", "bound"]) trust.release(name);
  expect([trust.keyOf("listed"), trust.keyOf("bound")]).toEqual(["a", undefined]);
  for (const revoked of ["a", "b"]) trust.revoke(revoked);
  expect([trust.known(), trust.revoked(), trust.keyOf("listed"), trust.isRevoked("b")]).toEqual([
    [],
    ["a", "b"],
    undefined,
    true,
  ]);
  expect([trust.admit("learned", "b", 0), trust.admit("learned", "c", 0)]).toEqual([false, true]);
});

test("a name is withdrawn when its key is replaced or revoked, or when it newly needs one", () => {
  const lists = { keys: {}, authority: "authority", firstUse: true, revoked: [], unsigned: ["agent"] };
  const trust = new Trust(lists);
  for (const name of ["kept", "replaced", "revoked"]) trust.admit(name, name, 1);
  trust.admit("kept", "kept", 2);
  trust.admit("kept", "with an older ticket", 1);
  trust.setLists(lists, () => true);
  expect([...trust.withdrawn]).toEqual([]);
  trust.admit("replaced", "new", 2);
  trust.revoke("revoked");
  trust.setLists({ ...lists, unsigned: [] }, () => true);
  expect([...trust.withdrawn]).toEqual(["replaced", "revoked", "agent"]);
});
