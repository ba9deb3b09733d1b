// A web server's list of active servers. Every server has the whole list, so the pool needs no registry.
// Guide: docs/guides/members.md
import { createNode, type Member } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

const node = await createNode({ ...optionsFromEnv(), tags: { role: "web" } });

/** The servers that can take work. Reading the list sends no message, so call this function for each request. */
function activeServers(): Member[] {
  return node.alive({ role: "web" }, { self: true });
}

function report(change: string): void {
  const names = activeServers().map(({ name }) => name);
  console.log(`${change}; active: ${names.join(", ")}`);
}

// Waits until the node has joined. On SIGINT or SIGTERM, the node leaves the pool and the process exits.
await run(node);
report("ready");

node.on("member-join", ({ name }) => report(`${name} has joined`));
node.on("member-leave", ({ name }) => report(`${name} has left`));

// A silent server drops out of the list as a suspect. It then refutes the suspicion, or is declared dead.
node.on("member-suspect", ({ name }) => report(`${name} is suspected`));
node.on("member-refuted", ({ name }) => report(`${name} answers again`));
node.on("member-failed", ({ name }) => report(`${name} has failed`));
