// Prints what the previous start has saved, and then saves a key and a file.
import { createNode } from "hearsay";

const node = await createNode({
  name: "a",
  bind: "127.0.0.1:0",
  isolate: process.argv.includes("isolate"),
  stateFile: "state",
  snapshotPath: "snapshot",
  signedClaims: "enforce",
  identityFile: "identity",
  files: { folder: "files" },
});
const starts = node.shared.get("starts") ?? 0;
console.log(`starts: ${starts}, files: ${(await node.files()).length}`);
await node.shared.set("starts", starts + 1);
await node.publishFile("package.json", { name: `file-${starts}` });
await node.close();
