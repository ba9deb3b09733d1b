/**
 * Messages with signed claims, between members with the capability `signatures`:
 *
 *     0xed   1   claim   claim …                    claims for all members, passed on by gossip
 *     0xed   2   nonce, 16 bytes   name, UTF-8      challenge: is this member alive, and what does it claim now?
 *     0xed   3   nonce, 16 bytes   claim   ticket   the member's answer, signed together with the nonce
 *     0xed   4   revocation   revocation …          keys that the authority has withdrawn (`revocation.ts`)
 *     0xed   5   from, u32   until, u32   id, u32 … asks for the revocations with ids from … until, except these
 *     0xed   6   revocation   revocation …          as 4, for a member that lacks many: it does not pass them on
 *     0xed   7   reason, u8   key, space, name      the sender refuses the process with this key (or none) and name, in UTF-8
 *
 * The ticket (`ticket.ts`) may be missing. Types 4 to 6 go only to members with the capability `revocations`. Type 7 goes only to
 * processes with the tag `hs`, also to those that do not sign.
 *
 * The claims prove themselves, so their senders need not be members yet.
 */
import { claimMessageType } from "@hearsay/core";
import type { RefusalReason } from "@hearsay/mesh/model/types";
import { encodeUtf8, FixedReader, FixedWriter, readUtf8 } from "@hearsay/wire";
import { revocationBytes } from "./revocation.ts";
import { decodeSignedClaim, nonceBytes, type SignedClaim, signedLength } from "./signed-claim.ts";

/**
 * Why a process is refused, in the order of the numbers on the wire. It has no key (`no-key`), not the one that its name belongs to
 * (`other-key`) or a revoked one (`revoked`). Its name is not in the list of keys (`not-listed`). It has no ticket (`no-ticket`), an
 * expired one (`ticket-expired`), or one for another name, key or authority (`ticket-invalid`).
 */
const refusalReasons = [
  "no-key",
  "other-key",
  "revoked",
  "not-listed",
  "no-ticket",
  "ticket-expired",
  "ticket-invalid",
] as const satisfies readonly RefusalReason[];

interface Refusal {
  readonly type: "refusal";
  readonly reason: RefusalReason;
  /** Empty for a process without a key. */
  readonly key: string;
  readonly name: string;
}

export type ClaimMessage =
  | Refusal
  | { readonly type: "claims"; readonly claims: readonly SignedClaim[] }
  | { readonly type: "challenge"; readonly nonce: Uint8Array; readonly name: string }
  | {
      readonly type: "answer";
      readonly nonce: Uint8Array;
      readonly claim: SignedClaim;
      /** Empty if the member has none. */
      readonly ticket: Uint8Array;
    }
  | {
      readonly type: "revocations" | "old-revocations";
      readonly revocations: readonly Uint8Array[];
    }
  | RevocationRequest;

/** Asks for the revocations whose ids (`revocationId`) are in a range. */
export interface RevocationRequest {
  readonly type: "revocation-request";
  readonly from: number;
  readonly until: number;
  /** Ids of the revocations in the range that the sender knows. */
  readonly known: readonly number[];
}

const types = {
  claims: 1,
  challenge: 2,
  answer: 3,
  revocations: 4,
  "revocation-request": 5,
  "old-revocations": 6,
  refusal: 7,
} as const;
const headBytes = 2;

export function encodeClaimMessage(message: ClaimMessage): Uint8Array {
  const writer = new FixedWriter().u8(claimMessageType).u8(types[message.type]);
  switch (message.type) {
    case "claims":
      for (const { body, signature } of message.claims) writer.bytes(body).bytes(signature);
      break;
    case "refusal":
      writer.u8(refusalReasons.indexOf(message.reason)).bytes(encodeUtf8(`${message.key} ${message.name}`));
      break;
    case "challenge":
      writer.bytes(message.nonce).bytes(encodeUtf8(message.name));
      break;
    case "answer":
      writer.bytes(message.nonce).bytes(message.claim.body).bytes(message.claim.signature).bytes(message.ticket);
      break;
    case "revocations":
    case "old-revocations":
      for (const revocation of message.revocations) writer.bytes(revocation);
      break;
    case "revocation-request":
      for (const id of [message.from, message.until, ...message.known]) writer.u32(id);
  }
  return writer.finish();
}

/** Undefined if the message is malformed or of an unknown type. Never throws. */
export function decodeClaimMessage(bytes: Uint8Array): ClaimMessage | undefined {
  if (bytes[1] === types.claims) {
    const claims: SignedClaim[] = [];
    for (let at = headBytes; at < bytes.length; ) {
      const claim = decodeSignedClaim(bytes, at);
      if (claim === undefined) return undefined;
      claims.push(claim);
      at += signedLength(claim);
    }
    return { type: "claims", claims };
  }
  if (bytes[1] === types.revocations) return decodeRevocations("revocations", bytes);
  if (bytes[1] === types["old-revocations"]) return decodeRevocations("old-revocations", bytes);
  if (bytes[1] === types["revocation-request"]) return decodeRequest(bytes);
  if (bytes[1] === types.refusal) return decodeRefusal(bytes);
  const start = headBytes + nonceBytes;
  if (bytes.length <= start) return undefined;
  const nonce = bytes.slice(headBytes, start);
  if (bytes[1] === types.challenge) {
    const name = readUtf8(bytes, start, bytes.length);
    return name === undefined ? undefined : { type: "challenge", nonce, name };
  }
  const claim = bytes[1] === types.answer ? decodeSignedClaim(bytes, start) : undefined;
  return claim && { type: "answer", nonce, claim, ticket: bytes.slice(start + signedLength(claim)) };
}

/** Undefined for other messages, and for malformed ones. */
export function decodeRefusal(bytes: Uint8Array): Refusal | undefined {
  const reason = bytes[1] === types.refusal ? refusalReasons[bytes[headBytes]!] : undefined;
  const text = (reason && readUtf8(bytes, headBytes + 1, bytes.length)) ?? "";
  const space = text.indexOf(" ");
  return reason && space >= 0
    ? { type: "refusal", reason, key: text.slice(0, space), name: text.slice(space + 1) }
    : undefined;
}

function decodeRevocations(type: "revocations" | "old-revocations", bytes: Uint8Array): ClaimMessage | undefined {
  const reader = new FixedReader(bytes, headBytes);
  const revocations: Uint8Array[] = [];
  while (reader.remaining > 0) revocations.push(reader.copy(revocationBytes));
  return reader.ok ? { type, revocations } : undefined;
}

function decodeRequest(bytes: Uint8Array): ClaimMessage | undefined {
  const reader = new FixedReader(bytes, headBytes);
  const from = reader.u32();
  const until = reader.u32();
  const known: number[] = [];
  while (reader.remaining > 0) known.push(reader.u32());
  return reader.ok ? { type: "revocation-request", from, until, known } : undefined;
}
