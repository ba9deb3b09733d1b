/** Identities for simulated nodes: real Ed25519 keys, which depend on the name alone, so that runs can be repeated. */
import { createHash, createPrivateKey } from "node:crypto";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { createSigner, type KeyPair } from "../packages/features/src/identity/node/ed25519.ts";

const sha256 = (text: string) => createHash("sha256").update(text).digest();
/** Start of a private key in PKCS #8 (RFC 8410); the 32 bytes of the key follow. */
const pkcs8 = Buffer.from("302e020100300506032b657004220420", "hex");

export function keyPairOf(seed: string): KeyPair {
  const key = createPrivateKey({ key: Buffer.concat([pkcs8, sha256(seed)]), format: "der", type: "pkcs8" });
  const { x, d } = key.export({ format: "jwk" });
  return { publicKey: x!, privateKey: d! };
}

export function signerOf(seed: string, start: number): Signer {
  let count = 0;
  const randomBytes = (length: number) => sha256(`${seed} ${start} ${++count}`).subarray(0, length);
  return { ...createSigner(keyPairOf(seed), start), randomBytes };
}

/** Settings of nodes that sign their claims. Each call is a further start of the node. */
export function identities(
  settings: Partial<IdentitySettings> | ((name: string) => Partial<IdentitySettings>) = {},
): (name: string) => Partial<ExtensionSettings> {
  const starts = new Map<string, number>();
  return (name) => {
    const start = (starts.get(name) ?? 0) + 1;
    starts.set(name, start);
    const own = typeof settings === "function" ? settings(name) : settings;
    return { identity: { mode: "enforce", label: "test", signer: signerOf(name, start), ...own } };
  };
}
