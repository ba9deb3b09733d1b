// @ts-check
/**
 * The floor of the cost at rest: a bare Node.js process that sends one ping a second, and answers each ping. The packets have the sizes
 * of real ones, and no content. The arguments are the address of this process, and then the addresses of its peers.
 */
import { createSocket } from "node:dgram";

const PORT = 7946;
const [address, ...peers] = process.argv.slice(2);
const ping = Buffer.alloc(70);
const ack = Buffer.alloc(160);

const socket = createSocket({ type: "udp4", lookup: (host, _options, done) => done(null, host, 4) });
socket.on("message", (packet, sender) => {
  if (packet.length === ping.length) socket.send(ack, sender.port, sender.address);
});
socket.bind(PORT, address, () => console.log("ready"));

let probes = 0;
setInterval(() => socket.send(ping, PORT, peers[probes++ % peers.length]), 1000);
