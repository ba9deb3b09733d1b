// @ts-check
/**
 * Counts the library's function calls for one paced publish, in the publisher and in one subscriber, by V8's precise coverage. Unlike a
 * time, the count hardly depends on the machine. Ends with 1 above the limit. Needs `npm run build`.
 *
 *   node bench/publish-calls.mjs [--functions]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Session } from "node:inspector/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const MESSAGES = 400;
const GAP_MS = 5;
const MAX_CALLS = 1000;

const { values } = parseArgs({ options: { functions: { type: "boolean" }, seed: { type: "string" } } });
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true });

/** The calls for each message since the last count, by the function's name. They include the node's periodic work. */
async function takeCalls() {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  /** @type {Record<string, number>} */
  const calls = Object.create(null);
  for (const { functions } of result.filter(({ url }) => url.includes("/dist/")))
    for (const { functionName, ranges } of functions)
      calls[functionName] = (calls[functionName] ?? 0) + (ranges[0]?.count ?? 0) / MESSAGES;
  return calls;
}

const { createNode } = await import("hearsay");
const seeds = values.seed ? [values.seed] : [];
const node = await createNode({ name: values.seed ? "subscriber" : "publisher", bind: "127.0.0.1:0", seeds });
const channel = node.channel("bench");

if (values.seed) {
  process.on("disconnect", () => process.exit());
  process.on("message", async () => process.send?.(await takeCalls()));
  const messages = channel.subscribe();
  await messages.ready;
  process.send?.("ready");
  for await (const _ of messages);
} else {
  const child = fork(fileURLToPath(import.meta.url), ["--seed", `127.0.0.1:${node.port}`]);
  child.on("exit", () => process.exit(1));
  await once(child, "message");
  const round = async () => {
    for (let i = 0; i < MESSAGES; i++) {
      await channel.publish({ room: "r", text: "x".repeat(80) });
      await sleep(GAP_MS);
    }
    child.send("count");
    /** @type {Record<string, number>} */
    const subscriber = (await once(child, "message"))[0];
    return { publisher: await takeCalls(), subscriber };
  };
  // The first round includes the start.
  await round();
  let total = 0;
  for (const [side, calls] of Object.entries(await round())) {
    const sum = Math.round(Object.values(calls).reduce((a, b) => a + b));
    total += sum;
    console.log(`${side}: ${sum} calls`);
    if (!values.functions) continue;
    for (const [name, count] of Object.entries(calls).sort((a, b) => b[1] - a[1]))
      if (count >= 0.5) console.log(`  ${count.toFixed(1)} ${name || "(anonymous)"}`);
  }
  console.log(`together: ${total} calls for one publish; the limit is ${MAX_CALLS}`);
  process.exit(total <= MAX_CALLS ? 0 : 1);
}
