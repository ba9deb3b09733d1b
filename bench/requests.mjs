// @ts-check
/**
 * Requests between two processes beside `node:http` with keep-alive. Both echo a JSON object of about 100 bytes. The runs of the two
 * alternate. Needs `npm run build`.
 *
 *   node bench/requests.mjs [--runs 5] [--ms 700] [--isolate] [--insecure]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, createServer, request } from "node:http";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { load, medianRun } from "./compare.mjs";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "5" },
    ms: { type: "string", default: "700" },
    isolate: { type: "boolean", default: false },
    insecure: { type: "boolean", default: false },
    seed: { type: "string" },
  },
});
const { createNode } = await import("hearsay");
const { isolate, insecure, seed } = values;
const options = { bind: "127.0.0.1:0", isolate, keys: insecure ? [] : [Buffer.alloc(32, 1)], insecure };
const value = { user: 4711, action: "read", tags: ["a", "b"], text: "x".repeat(40) };

/** @param {import("node:http").IncomingMessage} message
 *  @param {(value: unknown) => void} then */
function readJson(message, then) {
  let text = "";
  message.setEncoding("utf8");
  message.on("data", (chunk) => (text += chunk)).on("end", () => then(JSON.parse(text)));
}

if (seed) {
  const server = createServer((message, response) => readJson(message, (body) => response.end(JSON.stringify(body))));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const node = await createNode({ ...options, name: "callee", seeds: [seed] });
  node.handle("echo", (body) => body);
  process.send?.(server.address());
  process.on("disconnect", () => process.exit());
} else {
  const node = await createNode({ ...options, name: "caller" });
  const callee = fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), "--seed", `127.0.0.1:${node.port}`]);
  const [{ port }] = await once(callee, "message");
  const agent = new Agent({ keepAlive: true });
  const target = { host: "127.0.0.1", port, method: "POST", agent };
  const http = () =>
    new Promise((resolve, reject) => {
      request(target, (response) => readJson(response, resolve))
        .on("error", reject)
        .end(JSON.stringify(value));
    });
  const hearsay = () => node.request("callee", "echo", value);
  const ms = Number(values.ms);
  const measure = async (/** @type {() => Promise<unknown>} */ call) => ({
    us: (await load(call, 1, ms)).us,
    rate: (await load(call, 64, ms)).rate,
  });
  const runs = [];
  // The first run warms up.
  for (let i = 0; i <= Number(values.runs); i++)
    runs.push({ http: await measure(http), hearsay: await measure(hearsay) });
  runs.shift();
  console.log("| | `node:http` | requests | ratio |\n| --- | ---: | ---: | ---: |");
  for (const [field, title] of /** @type {const} */ ([
    ["us", "median latency, µs"],
    ["rate", "calls a second, 64 callers"],
  ])) {
    const { own, other, ratio } = medianRun(runs.map((run) => [run.hearsay[field], run.http[field]]));
    console.log(`| ${title} | ${other} | ${own} | ${ratio} |`);
  }
  agent.destroy();
  callee.disconnect();
  await node.close();
}
