/** The first member in `registry-deploy.full.alone.test.ts`. It writes the pool's shared keys, and leaves at the end of its standard input. */
import { once } from "node:events";

/** @type {typeof import("hearsay")} */
const { createNode } = await import(new URL("../../dist/index.js", import.meta.url).href);

const KEYS = 6000;
const [address, greeting = ""] = process.argv.slice(2);

const node = await createNode({
  name: "writer",
  bind: `${address}:7946`,
  keys: [process.env.HEARSAY_ENCRYPT_KEY ?? ""],
});
for (let i = 0; i < KEYS; i++) await node.shared.set(`setting/${i}`, "x".repeat(100));
await node.shared.set("greeting", greeting);
console.log("written");
await once(process.stdin.resume(), "end");
await node.leave();
