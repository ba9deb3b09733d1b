// @ts-check
/**
 * A member that writes shared keys and counts until its input ends. Arguments: a built checkout, a prefix for its keys, and options as JSON.
 * It prints a line for each confirmed write, and answers each line of input with its data.
 */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const [checkout, prefix, options = "{}"] = process.argv.slice(2);
/** @type {typeof import("hearsay")} */
const { createNode } = await import(pathToFileURL(`${checkout}/dist/index.js`).href);
/** @type {typeof import("hearsay/app")} */
const { optionsFromEnv } = await import(pathToFileURL(`${checkout}/dist/app.js`).href);

const node = await createNode({ ...optionsFromEnv(), ...JSON.parse(options) });
node.on("member-failed", ({ name }) => console.log(`failed ${name}`));
await node.ready();

const counter = node.counter("writes");
let isWriting = true;
const writer = (async () => {
  for (let i = 0; isWriting; i++) {
    await Promise.all([node.shared.set(`${prefix}-${i}`, i), counter.add()]);
    console.log(`wrote ${prefix}-${i}`);
    await sleep(200);
  }
})();

for await (const command of createInterface({ input: process.stdin })) {
  if (command === "rest") isWriting = false;
  const keys = node.shared
    .entries()
    .map(({ key }) => key)
    .sort();
  const data = { peers: node.alive().length, encrypted: node.stats().encrypted, count: Number(counter.value()), keys };
  console.log(`data ${JSON.stringify(data)}`);
}
isWriting = false;
await writer;
await node.leave();
