/** Exact sizes of the messages in a pool, computed by the codec that encodes them. */
import { MemberState, MessageType } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import type { PlanInputs } from "./inputs.ts";
import { payloadsOf } from "./payloads.ts";

/** Bytes of packets with a single message; where stated, of messages alone. */
export interface Sizes {
  readonly ping: number;
  readonly ack: number;
  /** An ack without a payload, as a relay and a stream send it. */
  readonly bareAck: number;
  readonly indirectPing: number;
  readonly nack: number;
  /** Messages as parts of a packet. */
  readonly aliveMessage: number;
  readonly suspectMessage: number;
  readonly deadMessage: number;
  readonly userMessage: number;
  /** One direction of a push/pull on its stream. */
  readonly pushPull: number;
  /** A gossip packet with `messages` messages of `bytes` bytes in total. */
  gossipPacket(messages: number, bytes: number): number;
}

const codec = createCodec({ compression: false });
const address = Uint8Array.of(10, 0, 0, 1);
const port = 7946;
/** Sequence numbers start at random, so nearly all of them take five bytes. */
const seqNo = 0x8000_0000;
const incarnation = 1;

/** Sizes over IPv4, without label, encryption and compression. */
export function sizesOf(inputs: PlanInputs): Sizes {
  const { nodes, nameBytes, broadcastBytes, config } = inputs;
  const name = "n".repeat(nameBytes);
  const { meta, vsn, ack, userState } = payloadsOf(inputs);
  const source = { sourceAddr: address, sourcePort: port, sourceNode: name };
  const packet = (bytes: number) => codec.packetBytes(1, bytes, false);
  const suspicion = { incarnation, node: name, from: name };
  const entry = { name, addr: address, port, meta, incarnation, state: MemberState.alive, vsn };
  const pushPull = codec.streamBytes(
    { type: MessageType.pushPull, join: false, nodes: new Array(nodes).fill(entry), userState },
    true,
  );
  return {
    ping: packet(codec.messageBytes({ type: MessageType.ping, seqNo, node: name, ...source })),
    ack: packet(codec.messageBytes({ type: MessageType.ack, seqNo, payload: ack })),
    bareAck: packet(codec.messageBytes({ type: MessageType.ack, seqNo, payload: null })),
    indirectPing: packet(
      codec.messageBytes({
        type: MessageType.indirectPing,
        seqNo,
        target: address,
        port,
        node: name,
        nack: config.nacks,
        ...source,
      }),
    ),
    nack: packet(codec.messageBytes({ type: MessageType.nack, seqNo })),
    aliveMessage: codec.messageBytes({
      type: MessageType.alive,
      incarnation,
      node: name,
      addr: address,
      port,
      meta,
      vsn,
    }),
    suspectMessage: codec.messageBytes({ type: MessageType.suspect, ...suspicion }),
    deadMessage: codec.messageBytes({ type: MessageType.dead, ...suspicion }),
    userMessage: codec.messageBytes({ type: MessageType.user, payload: new Uint8Array(broadcastBytes) }),
    pushPull,
    gossipPacket: (messages, bytes) => codec.packetBytes(messages, bytes, true),
  };
}
