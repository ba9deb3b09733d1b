/**
 * Signed key requests: in the mode `enforce`, a node changes or lists its encryption keys only for a living member that has signed the
 * request. Members that cannot sign are the exception, so any holder of the encryption key can send a request in their name.
 */
import type { MemberView } from "@hearsay/core";
import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import { decodeTags, type KeyGuard, type KeyVerdict } from "@hearsay/serf";
import { encodeUtf8 } from "@hearsay/wire";
import type { SignedClaims } from "./signed-claims.ts";

/** Distinguishes these signatures from the signatures of other statements. */
const prefix = encodeUtf8("key request");

export class SignedKeyRequests implements KeyGuard {
  readonly #claims: SignedClaims;
  readonly #isEnforced: boolean;

  constructor(claims: SignedClaims) {
    this.#claims = claims;
    this.#isEnforced = claims.settings.mode === "enforce";
  }

  sign(request: Uint8Array): Uint8Array {
    return this.#claims.signStatement(Uint8Array.of(...prefix, ...request));
  }

  judge(sender: string, request: Uint8Array, signature: Uint8Array | undefined): KeyVerdict {
    if (!this.#isEnforced) return "unchecked";
    // In the mode `enforce`, a living member with a key has proven its address and tags.
    const member = this.#claims.living(sender);
    if (member === undefined) return "refused";
    if (this.isExempt(member)) return member;
    const isSigned = signature && this.#claims.hasSigned(sender, Uint8Array.of(...prefix, ...request), signature);
    return isSigned ? member : "refused";
  }

  /** Whether requests in this member's name need no signature, although the mode is `enforce`. */
  isExempt({ name, meta }: MemberView): boolean {
    return this.#isEnforced && (this.#claims.trust.isUnsigned(name) || capabilitiesOf(decodeTags(meta)) === "");
  }
}
