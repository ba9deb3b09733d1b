/**
 * Decodes the body of a packet message into a record. It first tries the form that Go encodes (`MessageCursor`), and decodes
 * any other form with the tolerant `Reader`. Only the types of the fields are checked here; `strictness.ts` checks their
 * values.
 *
 * There is one record per message type, which is reused: records and byte fields are only valid during the call. Names are
 * strings and may be kept. A message with a name that is too long or not UTF-8 is refused, because its record would not hold
 * the exact name.
 */

import type { Ack, Alive, Dead, DropReason, IndirectPing, Nack, Ping, PingSource, Suspect } from "@hearsay/core";
import { encodeUtf8, readUtf8 } from "../bytes/utf8.ts";
import { maxNameBytes } from "../checks/limits.ts";
import { Reader } from "../msgpack/msgpack-reader.ts";
import { MessageCursor, nilBlob } from "./message-cursor.ts";
import { ScratchBuffers } from "./scratch-buffers.ts";

export class MessageDecoder {
  readonly ping: Ping = { type: 0, seqNo: 0, node: "", sourceAddr: null, sourcePort: 0, sourceNode: "" };
  readonly indirectPing: IndirectPing = {
    type: 1,
    seqNo: 0,
    target: null,
    port: 0,
    node: "",
    nack: false,
    sourceAddr: null,
    sourcePort: 0,
    sourceNode: "",
  };
  readonly ack: Ack = { type: 2, seqNo: 0, payload: null };
  readonly nack: Nack = { type: 11, seqNo: 0 };
  readonly suspect: Suspect = { type: 3, incarnation: 0, node: "", from: "" };
  readonly dead: Dead = { type: 5, incarnation: 0, node: "", from: "" };
  readonly alive: Alive = { type: 4, incarnation: 0, node: "", addr: null, port: 0, meta: null, vsn: null };

  private readonly cursor = new MessageCursor();
  private readonly reader = new Reader();
  private refusal: DropReason | undefined;

  private readonly addr = new ScratchBuffers();
  private readonly meta = new ScratchBuffers();
  private readonly vsn = new ScratchBuffers();
  private readonly sourceAddr = new ScratchBuffers();

  /**
   * Decodes `bytes[start..end)` into `ping`. Returns the reason if that fails. The other methods do the same for their records.
   */
  decodePing(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    if (this.quickPing(bytes, start, end)) return undefined;
    const { ping } = this;
    ping.seqNo = 0;
    ping.node = "";
    return this.tolerantPing(ping, pingFields, bytes, start, end);
  }

  decodeIndirectPing(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    if (this.quickIndirectPing(bytes, start, end)) return undefined;
    const { indirectPing } = this;
    indirectPing.seqNo = 0;
    indirectPing.target = null;
    indirectPing.port = 0;
    indirectPing.node = "";
    indirectPing.nack = false;
    return this.tolerantPing(indirectPing, indirectPingFields, bytes, start, end);
  }

  decodeAck(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    if (this.quickAck(bytes, start, end)) return undefined;
    const { ack, reader } = this;
    ack.seqNo = 0;
    ack.payload = null;
    this.begin(bytes, start, end).struct(ackFields, (field) => {
      if (field === 0) ack.seqNo = reader.uint(u32);
      else ack.payload = this.readBlob(this.meta);
    });
    return this.outcome();
  }

  decodeNack(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    const { nack, reader } = this;
    nack.seqNo = 0;
    this.begin(bytes, start, end).struct(nackFields, () => {
      nack.seqNo = reader.uint(u32);
    });
    return this.outcome();
  }

  decodeSuspect(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    return this.decodeSuspectOrDead(this.suspect, bytes, start, end);
  }

  decodeDead(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    this.dead.processId = undefined;
    return this.decodeSuspectOrDead(this.dead, bytes, start, end);
  }

  decodeAlive(bytes: Uint8Array, start: number, end: number): DropReason | undefined {
    if (this.quickAlive(bytes, start, end)) return undefined;
    const { alive, reader } = this;
    alive.incarnation = 0;
    alive.node = "";
    alive.addr = null;
    alive.port = 0;
    alive.meta = null;
    alive.vsn = null;
    this.begin(bytes, start, end).struct(aliveFields, (field) => {
      if (field === 0) alive.incarnation = reader.uint(u32);
      else if (field === 1) alive.node = this.readName();
      else if (field === 2) alive.addr = this.readBlob(this.addr);
      else if (field === 3) alive.port = reader.uint(u16);
      else if (field === 4) alive.meta = this.readBlob(this.meta);
      else alive.vsn = this.readBlob(this.vsn);
    });
    return this.outcome();
  }

  private decodeSuspectOrDead(
    message: Suspect | Dead,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): DropReason | undefined {
    if (this.quickSuspectOrDead(message, bytes, start, end)) return undefined;
    const { reader } = this;
    message.incarnation = 0;
    message.node = "";
    message.from = "";
    this.begin(bytes, start, end).struct(message.type === 5 ? deadFields : suspectFields, (field) => {
      if (field === 0) message.incarnation = reader.uint(u32);
      else if (field === 1) message.node = this.readName();
      else if (field === 2) message.from = this.readName();
      else this.dead.processId = reader.uint(u32) | 0;
    });
    return this.outcome();
  }

  // Fast decoding. The fields are in byte order of their keys.

  private quickPing(bytes: Uint8Array, start: number, end: number): boolean {
    const { cursor, ping } = this;
    if (start >= end) return false;
    const count = bytes[start]! - 0x82;
    cursor.reset(bytes, start + 1, end);
    let node: string | undefined;
    let seqNo: number;
    if (
      count < 0 ||
      count > 3 ||
      !cursor.constant(keyNode) ||
      (node = this.quickName()) === undefined ||
      !cursor.constant(keySeqNo) ||
      (seqNo = cursor.uint()) < 0
    )
      return false;
    ping.node = node;
    ping.seqNo = seqNo;
    return this.quickSource(ping) === count;
  }

  private quickIndirectPing(bytes: Uint8Array, start: number, end: number): boolean {
    const { cursor, indirectPing } = this;
    if (start >= end) return false;
    const count = bytes[start]! - 0x85;
    cursor.reset(bytes, start + 1, end);
    if (count < 0 || count > 3 || !cursor.constant(keyNack)) return false;
    const nack = cursor.byte(0xc3);
    let node: string | undefined;
    let port: number;
    let seqNo: number;
    let length: number;
    if (
      (!nack && !cursor.byte(0xc2)) ||
      !cursor.constant(keyNode) ||
      (node = this.quickName()) === undefined ||
      !cursor.constant(keyPort) ||
      (port = cursor.uint()) < 0 ||
      port > u16 ||
      !cursor.constant(keySeqNo) ||
      (seqNo = cursor.uint()) < 0 ||
      this.quickSource(indirectPing) !== count ||
      !cursor.constant(keyTarget) ||
      (length = cursor.blob()) < nilBlob
    )
      return false;
    indirectPing.nack = nack;
    indirectPing.node = node;
    indirectPing.port = port;
    indirectPing.seqNo = seqNo;
    indirectPing.target = this.quickBlob(this.addr, length);
    return true;
  }

  /** Reads the source fields that are there. Returns their number; −1 if they do not have Go's form. */
  private quickSource(ping: PingSource): number {
    const { cursor } = this;
    let count = 0;
    ping.sourceAddr = null;
    ping.sourceNode = "";
    ping.sourcePort = 0;
    if (cursor.constant(keySourceAddr)) {
      const length = cursor.blob();
      if (length < nilBlob) return -1;
      ping.sourceAddr = this.quickBlob(this.sourceAddr, length);
      count++;
    }
    if (cursor.constant(keySourceNode)) {
      const name = this.quickName();
      if (name === undefined) return -1;
      ping.sourceNode = name;
      count++;
    }
    if (cursor.constant(keySourcePort)) {
      const port = cursor.uint();
      if (port < 0 || port > u16) return -1;
      ping.sourcePort = port;
      count++;
    }
    return count;
  }

  private quickAck(bytes: Uint8Array, start: number, end: number): boolean {
    const { cursor, ack } = this;
    cursor.reset(bytes, start, end);
    if (!cursor.constant(ackHead)) return false;
    const length = cursor.blob();
    if (length < nilBlob) return false;
    const from = cursor.at;
    if (length > 0) cursor.at += length;
    if (!cursor.constant(keySeqNo)) return false;
    const seqNo = cursor.uint();
    if (seqNo < 0) return false;
    ack.seqNo = seqNo;
    ack.payload = length === nilBlob ? null : this.meta.lend(bytes, from, length);
    return true;
  }

  private quickSuspectOrDead(message: Suspect | Dead, bytes: Uint8Array, start: number, end: number): boolean {
    const { cursor } = this;
    cursor.reset(bytes, start, end);
    let from: string | undefined;
    let incarnation: number;
    let node: string | undefined;
    if (
      !cursor.constant(suspectOrDeadHead) ||
      (from = this.quickName()) === undefined ||
      !cursor.constant(keyIncarnation) ||
      (incarnation = cursor.uint()) < 0 ||
      !cursor.constant(keyNode) ||
      (node = this.quickName()) === undefined
    )
      return false;
    message.from = from;
    message.incarnation = incarnation;
    message.node = node;
    return true;
  }

  private quickAlive(bytes: Uint8Array, start: number, end: number): boolean {
    const { cursor, alive } = this;
    cursor.reset(bytes, start, end);
    if (!cursor.constant(aliveHead)) return false;
    let length = cursor.blob();
    if (length < nilBlob) return false;
    alive.addr = this.quickBlob(this.addr, length);
    if (!cursor.constant(keyIncarnation)) return false;
    const incarnation = cursor.uint();
    if (incarnation < 0 || !cursor.constant(keyMeta)) return false;
    length = cursor.blob();
    if (length < nilBlob) return false;
    alive.meta = this.quickBlob(this.meta, length);
    if (!cursor.constant(keyNode)) return false;
    const node = this.quickName();
    if (node === undefined || !cursor.constant(keyPort)) return false;
    const port = cursor.uint();
    if (port < 0 || port > u16 || !cursor.constant(keyVsn)) return false;
    length = cursor.blob();
    if (length < nilBlob) return false;
    alive.vsn = this.quickBlob(this.vsn, length);
    alive.incarnation = incarnation;
    alive.node = node;
    alive.port = port;
    return true;
  }

  /** The name at the cursor; undefined if `Reader` must decode it. */
  private quickName(): string | undefined {
    const { cursor } = this;
    const length = cursor.blob();
    if (length < 0 || length > maxNameBytes) return undefined;
    const start = cursor.at;
    cursor.at = start + length;
    return readUtf8(cursor.bytes, start, start + length);
  }

  private quickBlob(scratch: ScratchBuffers, length: number): Uint8Array | null {
    if (length === nilBlob) return null;
    const { cursor } = this;
    cursor.at += length;
    return scratch.lend(cursor.bytes, cursor.at - length, length);
  }

  // Tolerant decoding.

  private tolerantPing(
    ping: Ping | IndirectPing,
    fields: readonly string[],
    bytes: Uint8Array,
    start: number,
    end: number,
  ): DropReason | undefined {
    const { reader } = this;
    ping.sourceAddr = null;
    ping.sourcePort = 0;
    ping.sourceNode = "";
    this.begin(bytes, start, end).struct(fields, (field) => {
      const name = fields[field]!;
      if (name === "SeqNo") ping.seqNo = reader.uint(u32);
      else if (name === "Node") ping.node = this.readName();
      else if (name === "SourceAddr") ping.sourceAddr = this.readBlob(this.sourceAddr);
      else if (name === "SourcePort") ping.sourcePort = reader.uint(u16);
      else if (name === "SourceNode") ping.sourceNode = this.readName();
      else if (ping.type === 1) {
        if (name === "Target") ping.target = this.readBlob(this.addr);
        else if (name === "Port") ping.port = reader.uint(u16);
        else ping.nack = reader.bool();
      }
    });
    return this.outcome();
  }

  private begin(bytes: Uint8Array, start: number, end: number): Reader {
    this.refusal = undefined;
    return this.reader.reset(bytes, start, end);
  }

  private outcome(): DropReason | undefined {
    return this.reader.failure ?? this.refusal;
  }

  private readName(): string {
    const { reader } = this;
    const length = reader.blobHead();
    if (length <= 0) return "";
    const start = reader.offset;
    reader.offset += length;
    if (length > maxNameBytes) {
      this.refusal ??= "name-too-long";
      return "";
    }
    const name = readUtf8(reader.bytes, start, start + length);
    if (name === undefined) this.refusal ??= "name-invalid";
    return name ?? "";
  }

  private readBlob(scratch: ScratchBuffers): Uint8Array | null {
    const view = this.reader.blobView();
    return view === null ? null : scratch.lend(view, 0, view.length);
  }
}

const u16 = 0xffff;
const u32 = 0xffff_ffff;

// In declaration order (memberlist net.go), which the array form uses.
const pingFields = ["SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode"] as const;
const indirectPingFields = [
  "SeqNo",
  "Target",
  "Port",
  "Node",
  "Nack",
  "SourceAddr",
  "SourcePort",
  "SourceNode",
] as const;
const ackFields = ["SeqNo", "Payload"] as const;
const nackFields = ["SeqNo"] as const;
const suspectFields = ["Incarnation", "Node", "From"] as const;
const deadFields = [...suspectFields, "Pid"] as const;
const aliveFields = ["Incarnation", "Node", "Addr", "Port", "Meta", "Vsn"] as const;

/** A map key in the old raw form, with the bytes `before` in front of it. */
function key(name: string, ...before: number[]): Uint8Array {
  return new Uint8Array([...before, 0xa0 | name.length, ...encodeUtf8(name)]);
}

const keyIncarnation = key("Incarnation");
const keyMeta = key("Meta");
const keyNack = key("Nack");
const keyNode = key("Node");
const keyPort = key("Port");
const keySeqNo = key("SeqNo");
const keySourceAddr = key("SourceAddr");
const keySourceNode = key("SourceNode");
const keySourcePort = key("SourcePort");
const keyTarget = key("Target");
const keyVsn = key("Vsn");
const ackHead = key("Payload", 0x82);
const suspectOrDeadHead = key("From", 0x83);
const aliveHead = key("Addr", 0x86);
