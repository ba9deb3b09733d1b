/**
 * Encodes messages exactly as memberlist does: type byte, then a map with its keys in byte order, and text and bytes in the old
 * raw form. Nothing is allocated or checked: the caller provides the space that the `…Bound` function returns.
 */

import type {
  Ack,
  Alive,
  Dead,
  IndirectPing,
  PacketMessage,
  Ping,
  PingSource,
  PushPullNode,
  Suspect,
} from "@hearsay/core";
import { type ByteWriter, put, putBlob, putBlobHead, putBytes, putText, putUint } from "../msgpack/byte-writer.ts";
import { Constant, key, keyBytes } from "../msgpack/constant.ts";

/** Upper bound for the space that `writeMessage` needs, including overwritten bytes after the message. */
export function messageBound(message: PacketMessage): number {
  switch (message.type) {
    case 0:
      return 100 + blobBound(message.sourceAddr) + 3 * (message.node.length + message.sourceNode.length);
    case 1:
      return (
        132 +
        blobBound(message.target) +
        blobBound(message.sourceAddr) +
        3 * (message.node.length + message.sourceNode.length)
      );
    case 2:
      return 36 + blobBound(message.payload);
    case 3:
    case 5:
      return 80 + 3 * (message.node.length + message.from.length);
    case 4:
      return 84 + blobBound(message.addr) + blobBound(message.meta) + blobBound(message.vsn) + 3 * message.node.length;
    case 8:
      return 1 + message.payload.length;
    case 11:
      return 20;
  }
}

/** Writes one packet message, type byte first. Returns the offset after it. */
export function writeMessage(message: PacketMessage, writer: ByteWriter, offset: number): number {
  switch (message.type) {
    case 0:
      return writePing(message, writer, offset);
    case 1:
      return writeIndirectPing(message, writer, offset);
    case 2:
      return writeAck(message, writer, offset);
    case 3:
    case 5:
      return writeSuspectOrDead(message, writer, offset);
    case 4:
      return writeAlive(message, writer, offset);
    case 8:
      writer.bytes[offset] = 8;
      return putBytes(message.payload, writer.bytes, offset + 1);
    case 11:
      return putUint(message.seqNo, writer.bytes, put(nackHead, writer, offset));
  }
}

function writePing(message: Ping, writer: ByteWriter, offset: number): number {
  let at = put(pingHead, writer, offset);
  writer.bytes[offset + 1] = 0x82 + sourceFields(message);
  at = putText(message.node, writer, at);
  at = putUint(message.seqNo, writer.bytes, put(keySeqNo, writer, at));
  return putSource(message, writer, at);
}

function writeIndirectPing(message: IndirectPing, writer: ByteWriter, offset: number): number {
  let at = put(indirectPingHead, writer, offset);
  writer.bytes[offset + 1] = 0x85 + sourceFields(message);
  writer.bytes[at++] = message.nack ? 0xc3 : 0xc2;
  at = putText(message.node, writer, put(keyNode, writer, at));
  at = putUint(message.port, writer.bytes, put(keyPort, writer, at));
  at = putUint(message.seqNo, writer.bytes, put(keySeqNo, writer, at));
  at = putSource(message, writer, at);
  return putBlob(message.target, writer, put(keyTarget, writer, at));
}

function writeAck(message: Ack, writer: ByteWriter, offset: number): number {
  const at = putBlob(message.payload, writer, put(ackHead, writer, offset));
  return putUint(message.seqNo, writer.bytes, put(keySeqNo, writer, at));
}

function writeSuspectOrDead(message: Suspect | Dead, writer: ByteWriter, offset: number): number {
  let at = put(suspectOrDeadHead, writer, offset);
  writer.bytes[offset] = message.type;
  at = putText(message.from, writer, at);
  at = putUint(message.incarnation, writer.bytes, put(keyIncarnation, writer, at));
  at = putText(message.node, writer, put(keyNode, writer, at));
  if (message.type === 3 || message.processId === undefined) return at;
  writer.bytes[offset + 1] = 0x84; // A map of four fields.
  return putUint(message.processId >>> 0, writer.bytes, put(keyPid, writer, at));
}

function writeAlive(message: Alive, writer: ByteWriter, offset: number): number {
  let at = putBlob(message.addr, writer, put(aliveHead, writer, offset));
  at = putUint(message.incarnation, writer.bytes, put(keyIncarnation, writer, at));
  at = putBlob(message.meta, writer, put(keyMeta, writer, at));
  at = putText(message.node, writer, put(keyNode, writer, at));
  at = putUint(message.port, writer.bytes, put(keyPort, writer, at));
  return putBlob(message.vsn, writer, put(keyVsn, writer, at));
}

/** Writes an entry of a push/pull's node list, which has no type byte. */
export function writeNode(node: PushPullNode, writer: ByteWriter, offset: number): number {
  let at = putBlob(node.addr, writer, put(nodeHead, writer, offset));
  at = putUint(node.incarnation, writer.bytes, put(keyIncarnation, writer, at));
  // A list has hundreds of entries, so frequent neighbours are written as one constant.
  at =
    node.meta === null
      ? put(noMetaName, writer, at)
      : put(keyName, writer, putBlob(node.meta, writer, put(keyMeta, writer, at)));
  at = putText(node.name, writer, at);
  at = putUint(node.port, writer.bytes, put(keyPort, writer, at));
  const { state } = node;
  if (state <= 0x7f) {
    const stateAt = at + keyState.length;
    at = put(stateVsn, writer, at);
    writer.bytes[stateAt] = state;
  } else at = put(keyVsn, writer, putUint(state, writer.bytes, put(keyState, writer, at)));
  return putBlob(node.vsn, writer, at);
}

/** Upper bound for the space that `writeNode` needs. */
export function nodeBound(node: PushPullNode): number {
  return 84 + blobBound(node.addr) + blobBound(node.meta) + blobBound(node.vsn) + 3 * node.name.length;
}

/** Writes the type byte and header of a push/pull. Needs 48 bytes at most. */
export function writePushPullHeader(
  join: boolean,
  nodes: number,
  userStateBytes: number,
  writer: ByteWriter,
  offset: number,
): number {
  let at = put(pushPullHead, writer, offset);
  writer.bytes[at++] = join ? 0xc3 : 0xc2;
  at = putUint(nodes, writer.bytes, put(keyNodes, writer, at));
  return putUint(userStateBytes, writer.bytes, put(keyUserStateLen, writer, at));
}

/** Writes the type byte and header of a user message on a stream. Needs 32 bytes at most. */
export function writeUserHeader(payloadBytes: number, writer: ByteWriter, offset: number): number {
  return putUint(payloadBytes, writer.bytes, put(userHead, writer, offset));
}

/** Writes an err message. */
export function writeErr(error: string, writer: ByteWriter, offset: number): number {
  return putText(error, writer, put(errHead, writer, offset));
}

/** Writes the start of a compress message, up to the LZW bytes: type byte, algorithm, head of `Buf`. */
export function writeCompressHeader(bufBytes: number, target: Uint8Array, offset: number): number {
  return putBlobHead(bufBytes, target, putBytes(compressHead, target, offset));
}

/** Length of what `writeCompressHeader` writes. */
export function compressHeaderBytes(bufBytes: number): number {
  return compressHead.length + (bufBytes <= 31 ? 1 : bufBytes <= 0xffff ? 3 : 5);
}

/** Number of source fields that are present. Empty ones are left out. */
function sourceFields(source: PingSource): number {
  return (
    (source.sourceAddr !== null && source.sourceAddr.length > 0 ? 1 : 0) +
    (source.sourceNode !== "" ? 1 : 0) +
    (source.sourcePort !== 0 ? 1 : 0)
  );
}

function putSource(source: PingSource, writer: ByteWriter, offset: number): number {
  let at = offset;
  if (source.sourceAddr !== null && source.sourceAddr.length > 0)
    at = putBlob(source.sourceAddr, writer, put(keySourceAddr, writer, at));
  if (source.sourceNode !== "") at = putText(source.sourceNode, writer, put(keySourceNode, writer, at));
  if (source.sourcePort !== 0) at = putUint(source.sourcePort, writer.bytes, put(keySourcePort, writer, at));
  return at;
}

function blobBound(blob: Uint8Array | null): number {
  return blob === null ? 1 : blob.length;
}

const keyIncarnation = key("Incarnation");
const keyMeta = key("Meta");
const keyName = key("Name");
const keyNode = key("Node");
const keyNodes = key("Nodes");
const keyPid = key("Pid");
const keyPort = key("Port");
const keySeqNo = key("SeqNo");
const keySourceAddr = key("SourceAddr");
const keySourceNode = key("SourceNode");
const keySourcePort = key("SourcePort");
const keyState = key("State");
const keyTarget = key("Target");
const keyUserStateLen = key("UserStateLen");
const keyVsn = key("Vsn");

// `noMetaName`: a nil meta and the next key. `stateVsn`: a state below 128, to be overwritten, and the next key.
const noMetaName = new Constant([...keyBytes("Meta"), 0xc0, ...keyBytes("Name")]);
const stateVsn = new Constant([...keyBytes("State"), 0, ...keyBytes("Vsn")]);

// Type byte, map head and first key. Variable field numbers and types are overwritten.
const pingHead = key("Node", 0, 0x82);
const indirectPingHead = key("Nack", 1, 0x85);
const ackHead = key("Payload", 2, 0x82);
const suspectOrDeadHead = key("From", 3, 0x83);
const aliveHead = key("Addr", 4, 0x86);
const nodeHead = key("Addr", 0x87);
const pushPullHead = key("Join", 6, 0x83);
const userHead = key("UserMsgLen", 8, 0x81);
// Plain bytes instead of words, because nothing after them may be overwritten: `Algo` is 0, then the key `Buf`.
const compressHead = new Uint8Array([9, 0x82, 0xa4, 0x41, 0x6c, 0x67, 0x6f, 0x00, 0xa3, 0x42, 0x75, 0x66]);
const nackHead = key("SeqNo", 11, 0x81);
const errHead = key("Error", 13, 0x81);
