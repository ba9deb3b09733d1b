/**
 * The clients of `registry-deploy.full.alone.test.ts`. They call the servers of the latest line of standard input in turn, through the
 * balancer and through the ring. Each wrong answer is printed. At the end of the input, the last line has the number of right answers
 * by route and server, as JSON.
 */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const CLIENTS = 8;
const PAUSE_MS = 10;
const [greeting] = process.argv.slice(2);

/** @type {string[]} */
let urls = [];
/** @type {Record<string, number>} */
const answers = {};
let calls = 0;
let isDone = false;

/** @param {"balancer" | "ring"} route */
async function call(route) {
  const url = `${urls[calls % urls.length]}${route === "ring" ? `/users/${calls}` : "/"}`;
  calls++;
  try {
    const text = await (await fetch(url)).text();
    const [, server] = new RegExp(`^${greeting} from (\\S+)\n$`).exec(text) ?? [];
    if (server) answers[`${route} ${server}`] = (answers[`${route} ${server}`] ?? 0) + 1;
    else console.log(`${url}: ${text.trim()}`);
  } catch (error) {
    console.log(`${url}: ${Object(error).cause ?? error}`);
  }
}

const input = createInterface({ input: process.stdin });
input.on("line", (line) => (urls = line.split(" "))).on("close", () => (isDone = true));
await once(input, "line");
console.log("started");

const clients = Array.from({ length: CLIENTS }, async (_, i) => {
  while (!isDone) {
    await call(i % 2 === 0 ? "balancer" : "ring");
    await sleep(PAUSE_MS);
  }
});
await Promise.all(clients);
console.log(JSON.stringify(answers));
