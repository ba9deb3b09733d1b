/**
 * Messages of the commands `identity-show`, `identity-revoke` and `identity-forget`, which Serf does not have. The requests are
 * empty, `{ Revocation }` and `{ Name }`. Only the first command has an answer:
 *
 *     { Name, PublicKey, Start, SignedClaims, TicketUntil, AuthorityKey, RevokedKeys, Members: [ { Name, PublicKey, Source,
 *       TicketUntil }, … ] }
 *
 * `TicketUntil` is in ms since 1970; 0 without a ticket. `AuthorityKey` is empty without an authority.
 */

import { decodeStruct, readTexts } from "@hearsay/agent/rpc/messages";
import type { IdentityInfo, KnownMemberKey } from "@hearsay/node";
import type { MsgpackInput, Reader } from "@hearsay/wire";

export function identityBody(info: IdentityInfo): MsgpackInput {
  return {
    Name: info.name,
    PublicKey: info.publicKey,
    Start: info.start,
    SignedClaims: info.signedClaims,
    TicketUntil: info.ticketUntil?.getTime() ?? 0,
    AuthorityKey: info.authorityKey ?? "",
    RevokedKeys: info.revokedKeys,
    Members: info.members.map(({ name, publicKey, source, ticketUntil }) => ({
      Name: name,
      PublicKey: publicKey,
      Source: source,
      TicketUntil: ticketUntil?.getTime() ?? 0,
    })),
  };
}

const MEMBER_FIELDS = ["Name", "PublicKey", "Source", "TicketUntil"] as const;
const FIELDS = [...MEMBER_FIELDS, "Start", "SignedClaims", "AuthorityKey", "RevokedKeys", "Members"] as const;

/** Throws RefusedRequest for an invalid body. */
export function decodeIdentity(bytes: Uint8Array): IdentityInfo {
  const texts = ["", "", "", "", "", "", ""];
  let ticketUntil = 0;
  let start = 0;
  let revokedKeys: readonly string[] = [];
  const members: KnownMemberKey[] = [];
  decodeStruct(bytes, FIELDS, (field, reader) => {
    if (field === 3) ticketUntil = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 4) start = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 7) revokedKeys = readTexts(reader);
    else if (field === 8) {
      const count = reader.array();
      for (let i = 0; i < count && reader.ok; i++) members.push(readMemberKey(reader));
    } else texts[field] = reader.textLossy();
  });
  const [name = "", publicKey = "", , , , mode, authorityKey] = texts;
  return {
    name,
    publicKey,
    start,
    signedClaims: mode === "enforce" ? "enforce" : "observe",
    ...validity(ticketUntil),
    ...(authorityKey ? { authorityKey } : {}),
    revokedKeys,
    members,
  };
}

function readMemberKey(reader: Reader): KnownMemberKey {
  const texts = ["", "", ""];
  let ticketUntil = 0;
  reader.struct(MEMBER_FIELDS, (field) => {
    if (field === 3) ticketUntil = reader.uint(Number.MAX_SAFE_INTEGER);
    else texts[field] = reader.textLossy();
  });
  const [name = "", publicKey = "", source] = texts;
  const isKnown = source === "listed" || source === "ticket";
  return { name, publicKey, source: isKnown ? source : "first-use", ...validity(ticketUntil) };
}

const validity = (ms: number) => (ms > 0 ? { ticketUntil: new Date(ms) } : {});
