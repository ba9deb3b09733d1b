// Passes `undefined` for each optional property that the declarations name. The results must equal those without any option.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createMemberlist, createNode } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";

const declarations = ["index", "testing", "rate-limit"].map((name) =>
  readFileSync(`node_modules/hearsay/dist/${name}.d.cts`, "utf8"),
);
// The groups of settings are `Partial` types, so required properties count too.
const names = declarations.join("").match(/\w+(?=\??: )/g);
assert.ok(names.includes("probeIntervalMs"));

async function results(none) {
  const groups = { config: none, state: none, channels: none, files: none, flapDamping: none, levels: none };
  const options = { ...none, ...groups, devices: true, tags: { zone: "a" } };
  const nodes = [options, { ...options, detector: "phi", phi: none }];
  const pool = await createTestPool({ ...none, disk: "memory", nodes });
  const [a, b] = pool.nodes;
  b.handle("echo", (value) => value);
  const messages = b.channel("news", none).subscribe(none);
  await pool.until(messages.ready);
  const aggregate = a.aggregate("load", () => 1, none);
  const store = expressStore(a, none);
  store.init({ windowMs: 60_000 });
  pool.disk(0).write("/file", "content");
  await pool.addDevice(none);
  const calls = [
    () => a.request(b.name, "echo", 1, none),
    () => a.channel("news", none).publish(1, none),
    () => a.state.set("key", 1, none),
    () => a.shared.set("key", 1, none),
    () => a.counter("count", none).add(1, none),
    () => a.userEvent("event", "", none),
    () => a.publishFile("/file", none).then(({ name }) => name),
    () => b.fetchFile("file", none).then(({ name }) => name),
    () => a.removeFile("file", none),
    () => store.increment("key"),
  ];
  const found = [];
  for (const call of calls) found.push(await pool.until(call()));
  a.query("query", "", none);
  await pool.advance("15s");
  found.push(aggregate.read(), a.alive({}, none).length, pool.now());
  await pool.close();
  for (const create of [createNode, createMemberlist]) await (await create({ ...none, bind: "127.0.0.1:0" })).close();
  return found;
}

assert.deepEqual(await results(Object.fromEntries(names.map((name) => [name, undefined]))), await results({}));
