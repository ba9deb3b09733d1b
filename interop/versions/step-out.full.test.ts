/** An unreachable node among owners of 0.5.0 and 0.6.0. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, onTestFinished, test } from "vitest";
import { fifthRelease, released, sixthRelease } from "../../scripts/released.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { waitFor } from "../harness.ts";

const current = { createNode, createCache };
const ignore = () => {};
const logger = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore };
const keys = Array.from({ length: 30 }, (_, i) => `key-${i}`);
/** A stall of this process voids a survey, so a loaded machine needs several. */
const STEP_MS = 120_000;

async function libraryOf(release: string): Promise<typeof current> {
  const require = createRequire(join(await released(release), "packages/hearsay/package.json"));
  return { ...require("hearsay"), ...require("hearsay/cache") };
}

/** Forwards packets and new connections to a port, while it is open. */
async function sidecarOf(target: number) {
  const sidecar = { port: await freePort(), isOpen: true };
  const tcp = createServer((socket) => {
    if (sidecar.isOpen) pipeline(socket, connect(target, loopback), socket, ignore);
    else socket.resetAndDestroy();
  }).listen(sidecar.port, loopback);
  const udp = createSocket("udp4", (packet) => sidecar.isOpen && udp.send(packet, target, loopback, ignore));
  await Promise.all([once(tcp, "listening"), once(udp.bind(sidecar.port, loopback), "listening")]);
  onTestFinished(() => {
    tcp.close();
    udp.close();
  });
  return sidecar;
}

test("older owners take the keys of a node that steps out, and give them back", { timeout: 3 * STEP_MS }, async () => {
  const nodes: HearsayNode[] = [];
  async function start(library: typeof current, name: string, options: NodeOptions = {}) {
    const seeds = nodes.map(({ port }) => `${loopback}:${port}`);
    const node = await library.createNode({ name, bind: `${loopback}:0`, seeds, logger, ...options });
    onTestFinished(() => node.close());
    nodes.push(node);
    await node.ready();
    return library.createCache(node, { name: "test", maxBytes: 1e6 });
  }
  const allCount = (owners: number) => () => nodes.every((node) => node.ring().owners("", 9).length === owners);
  const isOut = () => nodes[2]!.health().reasons.some(({ code }) => code === "stepped-out");
  const [fifth, sixth] = [await libraryOf(fifthRelease), await libraryOf(sixthRelease)];
  const caches = [await start(fifth, "a"), await start(sixth, "b")];
  const port = await freePort();
  const sidecar = await sidecarOf(port);
  caches.push(await start(current, "c", { bind: `${loopback}:${port}`, advertise: `${loopback}:${sidecar.port}` }));
  const write = (value: string) =>
    waitFor(async () => {
      const writes = await Promise.allSettled(keys.map((key) => caches[0]!.set(key, value)));
      return writes.every(({ status }) => status === "fulfilled");
    }, STEP_MS);
  await waitFor(allCount(3), STEP_MS);
  await write("old");

  sidecar.isOpen = false;
  await waitFor(isOut, STEP_MS);
  // The older owners declare the node failed from time to time, which also removes it from their rings.
  const isListed = () => nodes.every((node) => node.member("c")?.status === "alive");
  await waitFor(() => isListed() && allCount(2)(), STEP_MS);
  await write("new");

  sidecar.isOpen = true;
  await waitFor(allCount(3), STEP_MS);
  await waitFor(() => !isOut(), STEP_MS);
  for (const cache of caches) expect(await Promise.all(keys.map((key) => cache.get(key)))).not.toContain("old");
  for (const node of nodes) expect(JSON.stringify(node.metrics())).not.toContain("extension-unknown-type");
});
