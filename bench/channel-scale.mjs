// @ts-check
/**
 * Channels at scale, among five processes that all subscribe and publish. Exits with 1 if a message is missed. Needs `npm run build`.
 *
 *   node bench/channel-scale.mjs [--messages 1000000] [--channels 1]
 *
 * The messages are spread over the channels, and are published in bursts of 20,000. With several channels, each has one subscriber.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const { values } = parseArgs({
  options: {
    messages: { type: "string", default: "1000000" },
    channels: { type: "string", default: "1" },
    index: { type: "string" },
    seed: { type: "string" },
  },
});
const members = 5;
const [each, channels] = [Number(values.messages) / members, Number(values.channels)];

if (values.index) {
  const { createNode } = await import("hearsay");
  const index = Number(values.index);
  process.on("disconnect", () => process.exit());
  const step = (/** @type {object} */ report) => process.send?.(report) && once(process, "message");
  const node = await createNode({
    name: `m${index}`,
    bind: "127.0.0.1:0",
    keys: [Buffer.alloc(32, 1)],
    seeds: values.seed ? [values.seed] : [],
  });
  await step({ port: node.port });
  const own = channels === 1 ? [0] : Array.from({ length: channels / members }, (_, i) => i * members + index);
  const subscriptions = own.map((i) => node.channel(`room/${i}`).subscribe());
  await Promise.all(subscriptions.map(({ ready }) => ready));
  await step({});
  const seen = { count: 0, missed: 0 };
  const reading = subscriptions.map(async (subscription) => {
    for (let left = (each * members) / channels; left > 0; seen.count++) {
      const { missed } = (await subscription.next()).value;
      seen.missed += missed;
      left -= 1 + missed;
    }
  });
  const payload = new Uint8Array(100);
  for (let sent = 0; sent < each; sent += 20_000) {
    const publish = (/** @type {unknown} */ _, /** @type {number} */ i) =>
      node.channel(`room/${(index * each + sent + i) % channels}`).publish(payload);
    await Promise.all(Array.from({ length: Math.min(20_000, each - sent) }, publish));
  }
  await Promise.all(reading);
  const { user, system } = process.cpuUsage();
  await step({
    ...seen,
    residentMB: Math.round(process.memoryUsage.rss() / 1e6),
    cpuMs: Math.round((user + system) / 1000),
  });
} else {
  /** @type {import("node:child_process").ChildProcess[]} */
  const children = [];
  let seed = "";
  for (let i = 0; i < members; i++) {
    const child = fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), `--index=${i}`, `--seed=${seed}`]);
    children.push(child.on("exit", () => process.exit(1)));
    const [{ port }] = await once(child, "message");
    seed ||= `127.0.0.1:${port}`;
  }
  const phase = async (/** @type {string} */ title) => {
    const began = performance.now();
    for (const child of children) child.send("go");
    const reports = await Promise.all(children.map(async (child) => (await once(child, "message"))[0]));
    console.log(`${title}: ${((performance.now() - began) / 1000).toFixed(1)} s`);
    return reports;
  };
  await phase(`subscriptions to ${channels} channels`);
  const reports = await phase(`${values.messages} messages`);
  for (const report of reports) console.log(JSON.stringify(report));
  process.exit(Number(reports.some(({ missed }) => missed > 0)));
}
