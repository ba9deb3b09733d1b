// A sharded cache that keeps its keys through a rolling restart under load: three members in one process, on loopback.
import { createNode } from "hearsay";

function shardedCache(node) {
  const ring = node.ring({ role: "cache" });
  const entries = new Map();
  let previousOwner = (key) => ring.owners(key, 2)[1];
  const read = (member, key) => member && node.request(member.name, "peek", key).catch(() => undefined);
  node.handle("put", ([key, entry]) => void (entries.get(key)?.at > entry.at || entries.set(key, entry)));
  node.handle("peek", (key) => entries.get(key));
  node.handle("get", async (key) => entries.get(key) ?? (await read(previousOwner(key), key)) ?? entries.get(key));
  async function handOver() {
    for (const [key, entry] of entries) {
      if ((ring.owner(key) ?? node).name === node.name) continue;
      await ring.request(key, "put", [key, entry]);
      if (ring.owner(key)?.name !== node.name && entries.get(key) === entry) entries.delete(key);
    }
  }
  ring.on("change", (change) => {
    previousOwner = change.previousOwner;
    handOver().catch(() => {}); // the next change, or `stop`, tries again
  });
  return {
    get: async (key) => (await ring.request(key, "get", key))?.value,
    set: (key, value) => ring.request(key, "put", [key, { value, at: Date.now() }]),
    stop: () => ring.drain().then(handOver), // before node.leave()
  };
}

const client = await createNode({ name: "client", bind: "127.0.0.1:0" });
const cache = shardedCache(client);

async function start(name) {
  const seeds = [`127.0.0.1:${client.port}`];
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds, tags: { role: "cache" } });
  return { node, cache: shardedCache(node) };
}

const members = [await start("cache-1"), await start("cache-2"), await start("cache-3")];
let keys = 0;
let isRestarting = true;
for (; keys < 500; keys++) await cache.set(`key-${keys}`, keys);
const writing = (async () => {
  for (; isRestarting; keys++) {
    await cache.set(`key-${keys}`, keys);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
})();

for (const [i, { node, cache }] of members.entries()) {
  await cache.stop();
  await node.leave();
  members[i] = await start(node.name);
  console.log(`${node.name} has restarted`);
}
isRestarting = false;
await writing;

let lost = 0;
for (let i = 0; i < keys; i++) if ((await cache.get(`key-${i}`)) !== i) lost++;
console.log(`${lost} of ${keys} keys are lost`);
await Promise.all([client, ...members.map(({ node }) => node)].map((node) => node.close()));
