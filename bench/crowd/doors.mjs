// @ts-check
/** A door is a UDP and a TCP socket at one loopback address. Several played members share it. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createCodec } from "../../packages/wire/dist/index.js";

/** @import { Socket } from "node:net" */
/** @import { Endpoint, PacketMessage, PacketSink, StreamMessage } from "@hearsay/core" */
/** The reply on a stream. "hold" keeps the stream open, and undefined closes it.
 *  @typedef {StreamMessage | "hold" | undefined} Reply */

const codec = createCodec();
const buffer = new Uint8Array(65_536);
const ignore = () => {};
/** @type {PacketSink} */
const ignoring = {
  onPing: ignore,
  onIndirectPing: ignore,
  onAck: ignore,
  onNack: ignore,
  onSuspect: ignore,
  onDead: ignore,
  onAlive: ignore,
  onUser: ignore,
  onDrop: ignore,
};

export class Door {
  /** The living members behind this door. The first one speaks for the door.
   *  @type {string[]} */
  names = [];
  #udp = createSocket("udp4");
  #tcp = createServer({ allowHalfOpen: true });

  /** @param {number} index */
  constructor(index) {
    this.addr = Uint8Array.of(127, 22, 1 + (index >> 7), 100 + (index & 127));
    this.endpoint = { address: this.addr.join("."), port: 0 };
  }

  /** @param {Partial<PacketSink>} onPacket
   *  @param {(message: StreamMessage) => Promise<Reply>} onStream */
  async open(onPacket, onStream) {
    await this.#bind();
    const sink = { ...ignoring, ...onPacket };
    this.#udp.on("message", (bytes) => codec.openPacket(bytes, sink));
    this.#tcp.on("connection", async (socket) => {
      const request = await read(socket, true);
      const reply = request && (await onStream(request));
      if (reply === "hold") socket.on("end", () => socket.end());
      else socket.end(reply ? codec.encodeStream(reply, false) : "");
    });
  }

  /** A free TCP port may be taken for UDP. */
  async #bind() {
    for (;;) {
      await once(this.#tcp.listen(0, this.endpoint.address), "listening");
      this.endpoint.port = /** @type {Endpoint} */ (this.#tcp.address()).port;
      try {
        return await once(this.#udp.bind(this.endpoint), "listening");
      } catch (error) {
        this.#tcp.close();
        if (Object(error).code !== "EADDRINUSE") throw error;
      }
    }
  }

  /** Sends one packet.
   *  @param {Endpoint} to
   *  @param {PacketMessage[]} messages */
  send(to, messages) {
    const out = { buffer, length: 0, to };
    const parts = messages.map((message) => codec.encode(message));
    codec.sealPacket(out, codec.scratch, 0, parts, parts.length, false);
    this.#udp.send(buffer.slice(0, out.length), to.port, to.address);
  }

  close() {
    this.#udp.close();
    this.#tcp.close();
  }
}

/** Sends a message on a new stream. Resolves to the reply, if there is one.
 *  @param {Endpoint} to
 *  @param {StreamMessage} message */
export function exchange(to, message) {
  const bytes = codec.encodeStream(message, true);
  const socket = connect(to.port, to.address);
  socket.write(bytes);
  return read(socket, false).finally(() => socket.end());
}

/** @param {Socket} socket
 *  @param {boolean} isAcceptor
 *  @returns {Promise<StreamMessage | undefined>} */
function read(socket, isAcceptor) {
  const reader = codec.streamReader(isAcceptor);
  return new Promise((resolve) => {
    for (const event of ["end", "error"]) socket.on(event, () => resolve(undefined));
    socket.on("data", (/** @type {Buffer} */ chunk) => {
      const result = reader.push(chunk);
      if (result) resolve("type" in result ? result : undefined);
    });
  });
}
