// A member of a pool that admits only listed public keys. Signatures protect each member's status, tags and own data.
// Events, queries, shared keys and channels are not signed: any holder of the encryption key can send them.
// Guide: docs/production/signed-claims.md
import { readFile } from "node:fs/promises";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

// `npx hearsay identity init identity.json` makes a member's key pair, and prints the public key.
const { IDENTITY_FILE = "identity.json" } = process.env;

// All members have the same list, with the public key for each HEARSAY_NAME: { "web-1": "…", "web-2": "…" }
// The list is read once, so running members refuse a newly listed member until they restart.
// An authority admits new members without a restart: docs/production/signed-claims.md#an-authority
const memberKeys: Record<string, string> = JSON.parse(await readFile("member-keys.json", "utf8"));

const node = await createNode({
  ...optionsFromEnv(),
  signedClaims: "enforce",
  identityFile: IDENTITY_FILE,
  memberKeys,
  listedMembersOnly: true,
});

process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
// A refused node prints the reason and the remedy as a process warning. It keeps trying, so `run` does not resolve.
await run(node);

// The node lists a peer only after that peer has signed a challenge with its listed key.
function report(): void {
  const members = node.members().filter(({ status }) => status === "alive");
  console.log(`members: ${members.map(({ name }) => name).join(", ")}`);
}
report();
node.on("member-join", report);
node.on("member-leave", report);
node.on("member-failed", report);
