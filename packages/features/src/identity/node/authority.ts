/** The files, tickets and revocations of `hearsay identity`. The authority of a pool has the same kind of identity file as a node. */

import { NodeError } from "@hearsay/node/api/errors";
import { issueRevocation, revocationBytes } from "../protocol/revocation.ts";
import { issueTicket } from "../protocol/ticket.ts";
import { createSigner } from "./ed25519.ts";
import { createIdentity, type Identity, readIdentity } from "./identity-file.ts";

/**
 * Creates an identity file, and returns its public key.
 * @throws NodeError IDENTITY_FILE, also if the file exists
 */
export async function initIdentity(path: string): Promise<string> {
  if ((await readIdentity(path)) !== undefined) throw failure(path, "already exists");
  return (await createIdentity(path)).publicKey;
}

/**
 * Issues a ticket: the authority in the file grants the name to the key.
 * @param validUntilMs ms since 1970
 */
export async function issueAdmission(path: string, name: string, key: string, validUntilMs: number): Promise<string> {
  const authority = createSigner(await readExisting(path), 0);
  return Buffer.from(issueTicket(authority, name, key, validUntilMs)).toString("base64url");
}

/** Revokes a key for good: the text that members accept. */
export async function issueRevocationText(path: string, key: string): Promise<string> {
  return revocationText(issueRevocation(createSigner(await readExisting(path), 0), key));
}

export const revocationText = (revocation: Uint8Array): string => Buffer.from(revocation).toString("base64url");

/** Undefined if the text cannot be a revocation. The signature is not checked. */
export function revocationBytesOf(text: unknown): Uint8Array | undefined {
  const bytes = typeof text === "string" ? new Uint8Array(Buffer.from(text.trim(), "base64url")) : undefined;
  return bytes?.length === revocationBytes ? bytes : undefined;
}

/** @throws NodeError IDENTITY_FILE, also if the file does not exist */
export async function readExisting(path: string): Promise<Identity> {
  const identity = await readIdentity(path);
  if (identity === undefined) throw failure(path, "does not exist; create it with hearsay identity init");
  return identity;
}

const failure = (path: string, problem: string) => new NodeError("IDENTITY_FILE", `${path}: ${problem}`);
