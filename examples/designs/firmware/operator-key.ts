// Prints the public key with which release.ts signs. Gateways and devices take it in OPERATOR_KEYS.
import { createNode } from "hearsay";

const { OPERATOR_DIR = "operator" } = process.env;

// This node joins no pool. The first run creates the key pair in the folder.
const node = await createNode({
  bind: "127.0.0.1:0",
  keys: [process.env.HEARSAY_ENCRYPT_KEY!], // the pool's key, from: npx hearsay keygen
  files: { folder: OPERATOR_DIR },
});
const { publicKey } = await node.rollouts.key();
await node.close();
console.log(publicKey);
