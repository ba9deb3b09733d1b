/**
 * Representation of packets in transit. Both fidelities run the same protocol code and give the same history:
 *
 * - `bytes`: the real codec encodes every packet with all its framing, as for a socket.
 * - `objects`: messages are passed by reference and count with their encoded size. A few times faster, for large pools.
 */
import type { Codec, Endpoint, Machine, Transmit } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { ObjectCodec, ObjectPacket, standIn } from "./object-codec.ts";

export type FidelityName = "bytes" | "objects";

/** A packet in transit: a copy of its bytes, or its messages. */
export type Packet = Uint8Array | ObjectPacket;

export interface Fidelity {
  /** One codec for all machines of a world: it keeps no state of any machine. */
  readonly codec: Codec;
  /** Takes the packet that `pollTransmit` has just written; `out` may be reused afterwards. */
  take(out: Transmit): Packet;
  /** Hands a packet to a machine, as its socket would. */
  deliver(machine: Machine<unknown>, from: Endpoint, packet: Packet, now: number): void;
}

/** Largest packet that a machine may build: bytes. Buffers for the largest UDP datagram would only cost memory. */
const maxPacketBytes = 9000;

/** Compression is off in both fidelities: the savings depend on the contents, and a simulated byte costs nothing. */
function plainCodec() {
  return createCodec({ compression: false, maxPacketBytes });
}

export function fidelity(name: FidelityName): Fidelity {
  return name === "bytes" ? new BytesFidelity() : new ObjectsFidelity();
}

class BytesFidelity implements Fidelity {
  readonly codec = plainCodec();
  /** Packets share blocks of memory, because allocating one costs much more than copying a packet. */
  #block = new ArrayBuffer(0);
  #used = 0;

  take({ buffer, length }: Transmit): Packet {
    if (this.#used + length > this.#block.byteLength)
      [this.#block, this.#used] = [new ArrayBuffer(Math.max(length, maxPacketBytes)), 0];
    const packet = new Uint8Array(this.#block, this.#used, length);
    this.#used += length;
    for (let i = 0; i < length; i++) packet[i] = buffer[i]!;
    return packet;
  }

  deliver(machine: Machine<unknown>, from: Endpoint, packet: Packet, now: number): void {
    if (packet instanceof Uint8Array) machine.handlePacket(from, packet, now);
  }
}

class ObjectsFidelity implements Fidelity {
  readonly codec = new ObjectCodec(plainCodec());

  take(): Packet {
    return this.codec.takeSealed();
  }

  deliver(machine: Machine<unknown>, from: Endpoint, packet: Packet, now: number): void {
    if (!(packet instanceof ObjectPacket)) return;
    this.codec.incoming = packet;
    machine.handlePacket(from, standIn, now);
  }
}
