// @ts-check
/**
 * A test program with a worker's loop: takes the options of `createNode` as JSON. It prints a line whenever its ownership of keys or the
 * shared key `mark` has changed. The commands `block MS` and `compute MS` on standard input stall its main thread, without and with CPU time.
 */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "hearsay";

const node = await createNode(JSON.parse(process.argv[2] ?? "{}"));
const ring = node.ring();
let printed = "";

function look() {
  const isOwner = ring.owners("key", 2).some(({ name }) => name === node.name);
  const line = isOwner ? `owner with ${node.shared.get("mark")}` : "no owner";
  if (line !== printed) console.log(line);
  printed = line;
}
setInterval(look, 10).unref();

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ms] = line.split(" ");
  if (command === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
  else for (const end = performance.now() + Number(ms); performance.now() < end; );
  look();
  await sleep(100);
  console.log("unblocked");
}
await node.close();
