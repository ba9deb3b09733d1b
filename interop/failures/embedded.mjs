// @ts-check
/**
 * A test program with a node: takes the options of `createNode` as JSON, and prints one JSON line for each event. The command
 * `block MS` on standard input blocks its main thread.
 */
import { createInterface } from "node:readline";
import { createNode } from "hearsay";

const node = await createNode(JSON.parse(process.argv[2] ?? "{}"));
/** @param {object} line */
const print = (line) => console.log(JSON.stringify(line));
const types = /** @type {const} */ ([
  "member-join",
  "member-leave",
  "member-failed",
  "member-update",
  "member-suspect",
  "member-refuted",
]);
for (const type of types) node.on(type, (member) => print({ type, member: member.name }));
for (const type of /** @type {const} */ (["isolated", "reconnected"])) node.on(type, () => print({ type }));
print({ type: "ready" });

for await (const line of createInterface({ input: process.stdin })) {
  const [word, ms] = line.split(" ");
  if (word !== "block") continue;
  print({ type: "blocked" });
  // A busy loop would take a core from the other tests.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
  print({ type: "unblocked" });
}
await node.close();
