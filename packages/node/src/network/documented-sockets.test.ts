/** The driver on sockets that keep only the promises of Node.js's manual. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import { closeRigs, rig } from "../testing/driver-rig.ts";
import { until } from "../testing/fake-machine.ts";
import { ConnectionSockets } from "./connection-sockets.ts";
import { freeBuffer } from "./free-buffer.ts";
import { closeSockets, openSockets } from "./sockets.ts";

afterEach(closeRigs);

/** Without the option `lookup`, a socket reads a packet after `send` has returned. */
async function deferringRig() {
  const sockets = await openSockets("127.0.0.1", 0);
  await once(sockets.udp.close(), "close");
  const udp = createSocket("udp4").bind(0, "127.0.0.1");
  await once(udp, "listening");
  return rig({ sockets: { ...sockets, udp } });
}

test.each(["stays open", "closes at once"])("deferred packets arrive unchanged if the driver %s", async (end) => {
  const [a, b] = [await deferringRig(), await rig()];
  a.driver.run(() => {
    for (const i of [1, 2, 3]) a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(i) });
  });
  if (end === "closes at once") await a.driver.close();
  await until(() => b.machine.packets.length === 3);
  expect(b.machine.packets.map(({ bytes }) => bytes[0])).toEqual([1, 2, 3]);
});

test("a port can be bound again while its driver still closes", async () => {
  const { driver, machine, at } = await rig();
  driver.run(() => machine.toSend.push({ to: at, bytes: Uint8Array.of(1) }));
  void driver.close();
  await expect(openSockets(at.address, at.port).then(closeSockets)).resolves.toBeUndefined();
});

test("freeing a chunk of a connection spares other chunks in the same buffer", () => {
  const sockets = new ConnectionSockets({ bytes: (_, bytes) => freeBuffer(bytes), drain() {}, close() {} });
  const socket = new Socket();
  const slab = Buffer.alloc(100_000);
  sockets.add(1, socket);
  socket.emit("data", slab.subarray(0, 50_000));
  sockets.closeAll();
  expect(slab).toHaveLength(100_000);
});
