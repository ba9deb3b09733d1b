/**
 * Key tag: the public key of a member, in a reserved tag that Serf's agents pass on unchanged. It takes 49 of the 512 bytes
 * of the tags. The signatures do not fit into the tags: each refutation has a new one, and every change of a tag is a
 * `member-update` at Serf's agents.
 */
import { decodeTags, type Tags } from "@hearsay/serf";

/** The reserved tag. */
export const publicKeyTag = "hk";

/** The public key in a member's tags, as base64url. Undefined if there is none, or if it is malformed. */
export function publicKeyOf(tags: Tags): string | undefined {
  const key = Object.hasOwn(tags, publicKeyTag) ? tags[publicKeyTag]! : "";
  return /^[A-Za-z0-9_-]{43}$/.test(key) ? key : undefined;
}

/** As `publicKeyOf`, for the metadata of an alive message. */
export function publicKeyIn(meta: Uint8Array | null): string | undefined {
  return meta === null || meta.length === 0 ? undefined : publicKeyOf(decodeTags(meta));
}
