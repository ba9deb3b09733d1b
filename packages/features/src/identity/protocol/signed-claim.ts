/**
 * Signed claim: what a member says about itself, with its signature. It has all fields of an alive message, so that a node can
 * apply it without any other message. Numbers are big-endian.
 *
 *     kind, u8 (1 alive, 2 left)   start, u48   incarnation, u32   port, u16
 *     form of the address, u8 (4 or 16)   address, 16 bytes (IPv4 as ::ffff:a.b.c.d)   versions, 6 bytes
 *     length, u8   name, UTF-8     length, u16   metadata (with the public key)
 *     signature, 64 bytes
 *
 * The signature covers a prefix, the label of the pool, a nonce, and the fields above. The nonce is that of the challenge which
 * the claim answers (`challenges.ts`), or zeros in a claim for all members.
 */
import { mappedBytes } from "@hearsay/core";
import { encodeUtf8, readUtf8 } from "@hearsay/wire";
import { signatureBytes } from "./signer.ts";

export interface Claim {
  readonly kind: "alive" | "left";
  readonly name: string;
  /** See `Signer.start`. */
  readonly start: number;
  readonly incarnation: number;
  /** 4 or 16 bytes: memberlist takes the two forms of an IPv4 address for different ones. */
  readonly addr: Uint8Array;
  readonly port: number;
  /** See `Member.vsn` in `@hearsay/core`. */
  readonly vsn: Uint8Array;
  readonly meta: Uint8Array;
}

/** The fields that order the claims of one member. */
export type ClaimAge = Pick<Claim, "kind" | "start" | "incarnation">;

export interface SignedClaim extends Claim {
  /** The fields as they were received, and as they are signed. */
  readonly body: Uint8Array;
  readonly signature: Uint8Array;
}

export const nonceBytes = 16;
/** The nonce of claims that answer no challenge. */
export const noNonce: Uint8Array = new Uint8Array(nonceBytes);

const kinds = { alive: 1, left: 2 } as const;
const formAt = 13;
const addrAt = formAt + 1;
const vsnAt = addrAt + 16;
const nameAt = vsnAt + 6;
const maxMetaBytes = 512;
/** Says which kind of message is signed, so that no signature of another protocol with the same key is valid here. */
const prefix = encodeUtf8("hearsay claim 1");
const statementPrefix = encodeUtf8("hearsay statement 1");

/** The signed fields of a claim. */
export function encodeClaim(claim: Claim): Uint8Array {
  const name = encodeUtf8(claim.name);
  const bytes = new Uint8Array(nameAt + 1 + name.length + 2 + claim.meta.length);
  const view = new DataView(bytes.buffer);
  bytes[0] = kinds[claim.kind];
  view.setUint16(1, Math.floor(claim.start / 2 ** 32));
  view.setUint32(3, claim.start % 2 ** 32);
  view.setUint32(7, claim.incarnation);
  view.setUint16(11, claim.port);
  bytes[formAt] = claim.addr.length;
  bytes.set(mappedBytes(claim.addr), addrAt);
  bytes.set(claim.vsn, vsnAt);
  bytes[nameAt] = name.length;
  bytes.set(name, nameAt + 1);
  view.setUint16(nameAt + 1 + name.length, claim.meta.length);
  bytes.set(claim.meta, nameAt + 3 + name.length);
  return bytes;
}

/**
 * Reads a signed claim at `start`. The result has copies of the bytes. Undefined if it is malformed; the signature is not
 * checked here. Never throws.
 */
export function decodeSignedClaim(bytes: Uint8Array, start: number): SignedClaim | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  if (start + nameAt >= bytes.length) return undefined;
  const metaLengthAt = start + nameAt + 1 + bytes[start + nameAt]!;
  if (metaLengthAt + 2 > bytes.length) return undefined;
  const metaLength = view.getUint16(metaLengthAt);
  const end = metaLengthAt + 2 + metaLength;
  if (metaLength > maxMetaBytes || end + signatureBytes > bytes.length) return undefined;
  const name = readUtf8(bytes, start + nameAt + 1, metaLengthAt);
  const kind = bytes[start] === kinds.alive ? "alive" : bytes[start] === kinds.left ? "left" : undefined;
  const form = bytes[start + formAt]!;
  if (kind === undefined || name === undefined || name === "" || (form !== 4 && form !== 16)) return undefined;
  const body = bytes.slice(start, end);
  return {
    kind,
    name,
    start: view.getUint16(start + 1) * 2 ** 32 + view.getUint32(start + 3),
    incarnation: view.getUint32(start + 7),
    port: view.getUint16(start + 11),
    addr: body.subarray(vsnAt - form, vsnAt),
    vsn: body.subarray(vsnAt, nameAt),
    meta: body.subarray(body.length - metaLength),
    body,
    signature: bytes.slice(end, end + signatureBytes),
  };
}

/** Length of a signed claim in a message: bytes. */
export function signedLength({ body }: SignedClaim): number {
  return body.length + signatureBytes;
}

/** The bytes under the signature. */
export function signedBytes(label: string, nonce: Uint8Array, body: Uint8Array): Uint8Array {
  const pool = encodeUtf8(label);
  const bytes = new Uint8Array(prefix.length + 1 + pool.length + nonceBytes + body.length);
  bytes.set(prefix);
  bytes[prefix.length] = pool.length;
  bytes.set(pool, prefix.length + 1);
  bytes.set(nonce, prefix.length + 1 + pool.length);
  bytes.set(body, prefix.length + 1 + pool.length + nonceBytes);
  return bytes;
}

/** The bytes under the signature of a statement about another member, such as a report about its process. */
export function statementBytes(label: string, statement: Uint8Array): Uint8Array {
  const pool = encodeUtf8(label);
  return Uint8Array.of(...statementPrefix, pool.length, ...pool, ...statement);
}

/**
 * Compares the age of two claims of one member: below 0 if `a` is older, 0 if they are equally old. A leave ends its start: it
 * is newer than every alive claim of the same start.
 */
export function compareAge(a: ClaimAge, b: ClaimAge): number {
  return a.start - b.start || rank(a) - rank(b) || a.incarnation - b.incarnation;
}

const rank = ({ kind }: ClaimAge): number => kinds[kind];
