// @ts-check
/**
 * A node that runs the calls on its standard input, for `kills.full.heavy.test.ts`. Prints one JSON line when each call has resolved.
 * The arguments are the node's options, and the state of libuv's thread pool: "idle" or "full".
 */
import { createInterface } from "node:readline";
import { createNode } from "hearsay";
import { fillPool } from "./full-pool.mjs";

const node = await createNode(JSON.parse(process.argv[2] ?? "{}"));
if (process.argv[3] === "full") fillPool(30);

/** @param {import("./killed-pool.ts").Call} call */
function run({ action, name, scope, value }) {
  const counter = node.counter(name, { scope });
  if (action === "set") return node.shared.set(name, value ?? "", { scope });
  if (action === "delete") return node.shared.delete(name, { scope });
  if (action === "get") return node.shared.get(name, { scope });
  if (action === "add") return counter.add();
  if (action === "reset") return counter.delete();
  return Number(counter.value());
}

createInterface({ input: process.stdin }).on("line", async (line) => {
  const { id, ...call } = JSON.parse(line);
  console.log(JSON.stringify({ id, result: await run(call) }));
});
