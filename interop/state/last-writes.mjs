// @ts-check
/** A script that writes and ends without a leave, for `last-writes.full.alone.test.ts`. The arguments are its options, its writes and its end. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readSync, rmSync, writeSync } from "node:fs";
import { createNode } from "hearsay";

const [json = "{}", story = "", end = ""] = process.argv.slice(2);
const options = JSON.parse(json);
const node = await createNode(options);
await node.ready();

/** Lets the test act while this thread reads no packet. */
function blockForTest() {
  writeSync(1, "blocked\n");
  readSync(0, Buffer.alloc(1));
}

/** @param {number} count @param {number} bytes */
async function setMany(count, bytes) {
  for (let i = 0; i < count; i++) await node.shared.set(`secret/${i}`, randomBytes(bytes));
}

/** @type {Record<string, () => Promise<unknown>>} */
const stories = {
  async "each kind"() {
    blockForTest();
    await node.shared.delete("unseen");
    await node.shared.delete("old");
    await node.shared.set("new", 1);
    await node.shared.set("large", "x".repeat(65_500));
    await node.state.set("role", "script");
    await node.state.set("large", "y".repeat(5000));
    await node.counter("old").delete();
    await node.counter("new").add(2);
  },
  async "wide scopes"() {
    while (node.shared.get("greeting", { scope: "all" }) === undefined) await new Promise((go) => setTimeout(go, 20));
    for (const scope of /** @type {const} */ (["region", "all"])) {
      await node.shared.set("large", "x".repeat(5000), { scope });
      await node.counter("new", { scope }).add(2);
    }
  },
  async burst() {
    await setMany(500, 10);
    for (let i = 0; i < 300; i++) await node.counter(`counter/${i}`).add();
  },
  async "too much"() {
    await setMany(1000, 1000);
  },
  async "two nodes"() {
    const second = await createNode({ ...options, name: "second" });
    await second.ready();
    await setMany(1000, 1000);
    await Promise.all(Array.from({ length: 10 }, (_, i) => second.shared.set(`second/${i}`, randomBytes(1000))));
  },
  async "long ago"() {
    await setMany(1000, 1000);
    await once(node, "user-event");
  },
  async unawaited() {
    void node.shared.set("new", 1);
    void node.counter("new").add(2);
  },
  async "broken log"() {
    rmSync(`${options.stateFile}.log`, { force: true });
    mkdirSync(`${options.stateFile}.log`);
    await stories.unawaited?.();
  },
};

if (end === "listener") {
  node.on("user-event", () => {
    void stories[story]?.();
    process.exit(0);
  });
  writeSync(1, "listening\n");
} else {
  await stories[story]?.();
  if (end === "throw") throw new Error("planned");
  process.exit(0);
}
