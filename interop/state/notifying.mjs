// @ts-check
/**
 * A member of `order.test.ts`: ISOLATE [SEED]. The first member is a worker, and prints its port. The second one writes and notifies it
 * a hundred times, and prints how often each read was right.
 */
import { createNode } from "hearsay";

const [isolate, seed] = process.argv.slice(2);
const name = seed ? "dispatcher" : "worker";
const node = await createNode({ name, bind: "127.0.0.1:0", seeds: seed ? [seed] : [], isolate: isolate === "true" });

/** @param {number} round */
function hasWritesOf(round) {
  return (
    node.shared.get(`task/${round}`) === "queued" &&
    node.state.of("dispatcher").get("round") === round &&
    node.counter("tasks").value() === BigInt(round)
  );
}

async function work() {
  node.handle("run", async (/** @type {number} */ round) => {
    const wasFresh = hasWritesOf(round);
    await node.shared.set(`task/${round}`, "done");
    return wasFresh;
  });
  const announcements = node.channel("tasks").subscribe();
  await announcements.ready;
  console.log(node.port);
  for await (const { value } of announcements) await node.request("dispatcher", "read", hasWritesOf(Number(value)));
}

async function dispatch() {
  const right = { requests: 0, replies: 0, messages: 0, reactions: 0 };
  /** @type {(wasFresh: unknown) => void} */
  let onRead = () => {};
  node.handle("read", (wasFresh) => onRead(wasFresh));
  /** @param {number} round */
  const write = (round) =>
    Promise.all([
      node.shared.set(`task/${round}`, "queued"),
      node.state.set("round", round),
      node.counter("tasks").add(),
    ]);
  for (let round = 1; round <= 100; round++) {
    await write(round);
    right.requests += Number(await node.request("worker", "run", round));
    right.replies += Number(node.shared.get(`task/${round}`) === "done");
  }
  for (let round = 101; round <= 200; round++) {
    const read = new Promise((resolve) => {
      onRead = resolve;
    });
    await write(round);
    await node.channel("tasks").publish(round);
    right.messages += Number(await read);
  }
  right.reactions = node.shared.entries("task/").filter(({ value }) => value === "done").length;
  console.log(JSON.stringify(right));
}

await (seed ? dispatch() : work());
