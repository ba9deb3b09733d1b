// One worker. All workers on all hosts run this file with the same HEARSAY_SEEDS and HEARSAY_ENCRYPT_KEY. One laptop needs neither.
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

const node = await createNode(optionsFromEnv());

for (const event of ["member-join", "member-leave", "member-failed", "member-restart"])
  node.on(event, ({ name }) => console.log(`${node.name}: ${event} ${name}; ${node.alive().length} others`));

process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
await run(node);
console.log(`${node.name}: ready; ${node.alive().length} others`);
// A member that reuses the name of one that has left can count as leaving for a moment. No event reports that.
setInterval(() => console.log(`${node.name}: running; ${node.alive().length} others`), 3000).unref();
