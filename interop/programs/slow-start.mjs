/** A server that blocks for 3 s, a number of event-loop turns after `createCache`. It leaves at the end of its input. */
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNode } from "hearsay";
import { createCache } from "hearsay/cache";

const [seed, turns] = process.argv.slice(2);
const node = await createNode({ name: `new-${turns}`, bind: "127.0.0.1:0", seeds: [seed] });
createCache(node, { name: "test", maxBytes: 1e6 });
for (let turn = 0; turn < Number(turns); turn++) await nextTurn();
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
await node.ready();
console.log("ready");
await once(process.stdin.resume(), "end");
await node.leave({ timeoutMs: 20_000 });
