// @ts-check
/** The devices of `bench/gateway.mjs`. Prints the seconds after which each device had the file, in ascending order. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createDevice } from "hearsay";

/** @type {{ seeds: string[], stalled: number, key: string, folder: string }} */
const { seeds, stalled, key, folder } = JSON.parse(String(process.argv[2]));

/** A relay to the gateway that stops reading in the middle of each chunk. Returns its address. @param {string} gateway */
async function stallingRelay(gateway) {
  const relay = createServer((near) => {
    const far = connect(7946, gateway);
    far.on("data", (data) => (far.bytesRead > 20_000 ? far.pause() : near.write(data)));
    far.on("error", () => near.destroy());
    near.on("error", () => {}).on("close", () => far.destroy());
    near.pipe(far);
  }).listen(0, "127.0.0.1");
  await once(relay, "listening");
  return `127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (relay.address()).port}`;
}

/** @param {import("hearsay").Device} device */
function fetchImage(device) {
  void device.wake();
  return device.fetchFile("image");
}

const devices = [];
for (const [i, gateway] of seeds.entries()) {
  const seed = i < stalled ? await stallingRelay(gateway) : gateway;
  const files = { folder: join(folder, gateway) };
  devices.push(
    await createDevice({ seeds: [seed], keys: [key], power: "battery", periodMs: 0, awakeMs: 3_600_000, files }),
  );
}
for (const device of devices.slice(0, stalled)) void fetchImage(device);
await sleep(1000);
const began = performance.now();
/** @type {number[]} */
const seconds = [];
await Promise.all(
  devices.slice(stalled).map(async (device) => {
    await fetchImage(device);
    seconds.push(Math.round((performance.now() - began) / 100) / 10);
  }),
);
console.log(JSON.stringify(seconds));
process.exit();
