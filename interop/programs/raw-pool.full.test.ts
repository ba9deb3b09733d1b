/** The class of examples/raw-pool.mjs, with the built package, through restarts in a busy pool. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { mayEnd, Pool } from "../harness.ts";

const example = readFileSync(new URL("../../examples/raw-pool.mjs", import.meta.url), "utf8");
const built = JSON.stringify(new URL("../../dist/index.js", import.meta.url));
const definitions = example.replace('"hearsay"', built).replace(/^const \[a, b, c\].*(?=^async function until)/ms, "");

/** The function `seeds` holds each start open until gossip has reached the restarted member. */
const restarts = `
const [address] = process.argv.slice(1);
const config = { probeIntervalMs: 60_000, probeTimeoutMs: 30_000, streamTimeoutMs: 60_000, pushPullIntervalMs: 1000 };
const writer = new Silences();
const first = await writer.start({ name: "writer", bind: address + ":7946", config });
let version = 0;
const traffic = setInterval(() => writer.add({ id: "silence-" + (++version % 20), version }), 10);
for (let start = 0; start < 10; start++) {
  const member = new Silences();
  const seeds = async () => {
    await until(() => start === 0 || member.list().length > 0);
    return [address + ":7946"];
  };
  const node = await member.start({ name: "member", bind: address + ":7947", config, seeds });
  member.add({ id: "start-" + start, version: 1 });
  await until(() => [writer, member].every((one) => one.list().length === 21 + start));
  await node.close();
}
clearInterval(traffic);
await first.close();
console.log(writer.list().length);
`;

test("a member restarts ten times under traffic, and agrees with the pool each time", async () => {
  await using pool = new Pool("raw");
  const { address } = pool.place("host");
  const child = mayEnd(pool.run([process.execPath, "--input-type=module", "-e", definitions + restarts, address]));
  let [out, err] = ["", ""];
  child.stdout!.on("data", (text) => (out += text));
  child.stderr!.on("data", (text) => (err += text));
  const [code] = await once(child, "close");
  expect({ code, out }, err).toEqual({ code: 0, out: "30\n" });
});
