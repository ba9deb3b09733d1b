// @ts-check
/**
 * The CPU time that two survivors spend when a third process leaves or crashes. All three subscribe to all channels, and the third has
 * published one message in each. Needs `npm run build`.
 *
 *   node bench/quiet-channels.mjs [--channels 10000] [--seconds 100]
 *
 * The time includes all other work of the node in these seconds. The row "nothing" shows that part. "handover" is a leave of the
 * only subscriber, so that a survivor takes all messages. The four pools run side by side.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const { values } = parseArgs({
  options: {
    channels: { type: "string", default: "10000" },
    seconds: { type: "string", default: "100" },
    name: { type: "string" },
    seed: { type: "string" },
  },
});

/** @param {string} name */
async function serve(name) {
  const { createNode } = await import("hearsay");
  process.on("disconnect", () => process.exit());
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds: values.seed ? [values.seed] : [] });
  const channels = Array.from({ length: Number(values.channels) }, (_, i) => node.channel(`doc/${i}`));
  process.on("message", async (command) => {
    for (let i = 0; i < channels.length; i += 100) {
      const some = channels.slice(i, i + 100);
      if (command === "subscribe") await Promise.all(some.map((channel) => channel.subscribe().ready));
      if (command === "publish") await Promise.all(some.map((channel) => channel.publish(1)));
    }
    if (command === "leave") await node.leave();
    const { user, system } = process.cpuUsage();
    process.send?.((user + system) / 1000);
  });
  process.send?.(node.port);
}

/** Resolves to the child's CPU time after the command: ms. @param {import("node:child_process").ChildProcess} child @param {string} command */
async function call(child, command) {
  child.send(command);
  return Number((await once(child, "message"))[0]);
}

/** The CPU time of the busier survivor: ms. @param {string} event */
async function measure(event) {
  const children = [];
  let seed = "";
  for (const name of ["a", "b", "writer"]) {
    const child = fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), `--name=${name}`, `--seed=${seed}`]);
    children.push(child.on("exit", (code) => code && process.exit(1)));
    const [port] = await once(child, "message");
    seed ||= `127.0.0.1:${port}`;
  }
  await sleep(2000);
  const writer = /** @type {import("node:child_process").ChildProcess} */ (children.pop());
  for (const child of event === "handover" ? [writer] : [...children, writer]) await call(child, "subscribe");
  await sleep(2000);
  await call(writer, "publish");
  await sleep(15_000);
  const before = await Promise.all(children.map((child) => call(child, "measure")));
  if (event === "leave" || event === "handover") await call(writer, "leave");
  if (event === "crash") writer.kill("SIGKILL");
  await sleep(1000 * Number(values.seconds));
  const after = await Promise.all(children.map((child) => call(child, "measure")));
  for (const child of [...children, writer]) child.kill("SIGKILL");
  return Math.round(Math.max(...after.map((ms, i) => ms - (before[i] ?? 0))));
}

if (values.name) await serve(values.name);
else {
  console.log(`| Event, with ${values.channels} quiet channels | CPU time of a survivor in ${values.seconds} s, ms |`);
  console.log("| --- | --- |");
  const events = ["nothing", "leave", "crash", "handover"];
  const times = await Promise.all(events.map(measure));
  for (const [i, event] of events.entries()) console.log(`| ${event} | ${times[i]} |`);
}
