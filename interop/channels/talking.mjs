// @ts-check
/**
 * A program that publishes and receives messages of one channel, for `faults.full.heavy.test.ts`. It appends each message that it has
 * received to one file, with the position after it, the number of each message before it calls `publish` to a second one, and after
 * the call has resolved to a third. A new process with the same files continues at the last position. The command `publish` on
 * standard input begins to publish, and `pause` ends that.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { createNode } from "hearsay";

const { options, received, called, published, everyMs } = JSON.parse(process.argv[2] ?? "{}");
const linesOf = (/** @type {string} */ path) => (existsSync(path) ? readFileSync(path, "utf8").split("\n") : []);
const last = linesOf(received).findLast((line) => line.endsWith("}"));
const node = await createNode({ ...options, insecure: true });
const channel = node.channel("talk");
const subscription = channel.subscribe(last === undefined ? {} : { position: JSON.parse(last).position });
await subscription.ready;
process.stdout.write("ready\n");

let number = linesOf(called).length * 1000;
/** @type {NodeJS.Timeout | undefined} */
let timer;
/** Calls of `publish` that have not resolved. On a slow machine their number would grow without end. */
let waiting = 0;
const mostWaiting = 10;
createInterface({ input: process.stdin }).on("line", (line) => {
  clearInterval(timer);
  if (line !== "publish") return;
  timer = setInterval(async () => {
    if (waiting === mostWaiting) return;
    waiting++;
    const mine = ++number;
    appendFileSync(called, `${mine}\n`);
    await channel.publish(mine);
    waiting--;
    appendFileSync(published, `${mine}\n`);
  }, everyMs);
});

for await (const { from, value, missed } of subscription) {
  appendFileSync(received, `${JSON.stringify({ from, value, missed, position: subscription.position })}\n`);
}
