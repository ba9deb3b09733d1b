// @ts-check
/**
 * Forwards the packets and streams of one member, and changes a byte in each long stream that the member sends: memory or a network
 * device that damages data.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";

/** Position of the changed byte in a stream: within the chunk of a file, and after all shorter messages. */
const damagedByte = 100_000;

/**
 * @param {{ host: string, from: number, to: number }} link `from`: the port that other members use; `to`: the member's port
 */
export async function openFaultyLink({ host, from, to }) {
  let damaged = 0;
  /** @type {Set<import("node:net").Socket>} */
  const open = new Set();
  const server = createServer({ allowHalfOpen: true }, (client) => {
    const member = connect({ host, port: to, allowHalfOpen: true });
    for (const socket of [client, member]) {
      open.add(socket);
      socket.on("error", () => socket.destroy()).on("close", () => open.delete(socket));
    }
    client.pipe(member);
    let bytes = 0;
    member.on("data", (/** @type {Buffer} */ part) => {
      const at = damagedByte - bytes;
      bytes += part.length;
      if (at >= 0 && at < part.length) {
        part[at] ^= 1;
        damaged++;
      }
      client.write(part);
    });
    member.on("end", () => client.end());
  });
  server.listen(from, host);
  await once(server, "listening");
  const packets = createSocket("udp4");
  packets.on("message", (packet) => packets.send(packet, to, host));
  packets.bind(from, host);
  await once(packets, "listening");
  return {
    get damaged() {
      return damaged;
    },
    close() {
      packets.close();
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}
