// @ts-check
/**
 * A library node that takes commands on its standard input, and prints a line for each event.
 *
 *   node reporting-member.mjs CHECKOUT OPTIONS_AS_JSON
 */
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const [checkout = "", options = "{}"] = process.argv.slice(2);
/** @type {typeof import("hearsay")} */
const { createNode } = await import(pathToFileURL(join(checkout, "dist/index.js")).href);
const node = await createNode(JSON.parse(options));
for (const type of /** @type {const} */ (["member-update", "member-leave", "member-failed"]))
  node.on(type, ({ name }) => console.log(type, name));
node.on("user-event", ({ name }) => console.log("user-event", name));
node.on("query", (query) => void query.respond("").catch(() => {}));

/** @type {Record<string, () => unknown>} */
const commands = {
  tag: () => node.setTags({ role: "web" }),
  event: () => node.userEvent("deploy"),
  leave: () => node.leave(),
  async query() {
    for await (const { from } of node.query("load", undefined, { timeout: 30_000 })) console.log("answer", from);
  },
  report() {
    for (const { code } of node.health().reasons) console.log("reason", code);
    for (const [reason, count] of Object.entries(node.stats().drops)) if (count) console.log("drop", reason);
    console.log("alive", node.alive().length);
  },
};
createInterface(process.stdin).on("line", (line) => commands[line]?.());
await node.ready();
console.log("ready");
