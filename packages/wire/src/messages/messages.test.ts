import type { PacketMessage, PushPullNode, StreamMessage } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { openAll, readAll } from "../../testing/collector.ts";
import { bytesOf, type Fields, fromFields, hex, toFields, unhex, vectors } from "../../testing/vectors.ts";
import { Compressor } from "../compression/compressor.ts";
import { StreamDecoder } from "../framing/stream-decoder.ts";
import { createCodec } from "../memberlist-codec.ts";
import { ByteWriter } from "../msgpack/byte-writer.ts";
import { MessageDecoder } from "./message-decoder.ts";
import { writeCompressHeader, writeNode, writePushPullHeader, writeUserHeader } from "./message-writer.ts";
import { NodeDecoder } from "./node-decoder.ts";

const codec = createCodec({ compression: false });
const decoder = new MessageDecoder();
const nodes = new NodeDecoder();
const streams = new StreamDecoder({
  decoder,
  compressor: new Compressor(),
  maxInflatedBytes: 1 << 20,
  maxNodes: 1 << 20,
});

/** Decodes one body without the strictness on top; the record, or the reason. */
function decodeBody(type: string, body: Uint8Array): object | string {
  const on = (failure: string | undefined, record: object) => failure ?? record;
  switch (type) {
    case "ping":
      return on(decoder.decodePing(body, 0, body.length), decoder.ping);
    case "indirectPing":
      return on(decoder.decodeIndirectPing(body, 0, body.length), decoder.indirectPing);
    case "ack":
      return on(decoder.decodeAck(body, 0, body.length), decoder.ack);
    case "nack":
      return on(decoder.decodeNack(body, 0, body.length), decoder.nack);
    case "suspect":
      return on(decoder.decodeSuspect(body, 0, body.length), decoder.suspect);
    case "dead":
      return on(decoder.decodeDead(body, 0, body.length), decoder.dead);
    case "alive":
      return on(decoder.decodeAlive(body, 0, body.length), decoder.alive);
    case "pushPullHeader": {
      const header = streams.decodeHeader(6, body, 0, body.length);
      if ("error" in header) return header.error;
      return { join: header.join, nodes: header.nodes, userStateLen: header.rawBytes };
    }
    default:
      throw new Error(type);
  }
}

const node: PushPullNode = { name: "", addr: null, port: 0, meta: null, incarnation: 0, state: 0, vsn: null };
const records: Record<string, PacketMessage> = {
  ping: { ...decoder.ping },
  indirectPing: { ...decoder.indirectPing },
  ack: { ...decoder.ack },
  nack: { ...decoder.nack },
  suspect: { ...decoder.suspect },
  dead: { ...decoder.dead },
  alive: { ...decoder.alive },
};

/** The bytes we write for a vector's inputs. */
function encodeVector(inputs: Record<string, unknown>): Uint8Array {
  const fields = inputs.fields as Fields;
  const target = new Uint8Array(1024);
  const writer = new ByteWriter(target);
  const type = inputs.type as string;
  const known = records[type];
  if (known !== undefined) return codec.encode(fromFields(fields, known));
  switch (type) {
    case "pushNodeState":
      return target.slice(0, writeNode(fromFields(fields, node), writer, 0));
    case "pushPull":
      return target.slice(
        0,
        writePushPullHeader(fields.Join as boolean, fields.Nodes as number, fields.UserStateLen as number, writer, 0),
      );
    case "err":
      return codec.encodeStream({ type: 13, error: fields.Error as string }, true);
    case "compress": {
      const buf = bytesOf(fields.Buf)!;
      const at = writeCompressHeader(buf.length, target, 0);
      target.set(buf, at);
      return target.slice(0, at + buf.length);
    }
    case "user":
      if (inputs.raw !== undefined) return codec.encode({ type: 8, payload: bytesOf(inputs.raw)! });
      return target.slice(0, writeUserHeader(fields.UserMsgLen as number, writer, 0));
    default:
      throw new Error(type);
  }
}

describe("vectors: messages", () => {
  test.each(vectors("memberlist/messages").map((v) => [v.name, v] as const))("%s", (_name, vector) => {
    const inputs = vector.inputs!;
    const type = inputs.type as string;
    // Where versions of memberlist differ, the codec writes the form of 0.2.2.
    expect(hex(encodeVector(inputs))).toBe(vector.hex);

    for (const image of [vector.hex, vector.hexNewest]) {
      if (image === undefined) continue;
      const bytes = unhex(image);
      if (records[type] !== undefined) {
        expect(toFields(decodeBody(type, bytes.subarray(1)) as object)).toEqual(inputs.fields);
      } else if (type === "pushNodeState") {
        const [entry] = nodes.decode(bytes, 0, bytes.length, 1) as PushPullNode[];
        expect(toFields(entry!)).toEqual(inputs.fields);
      } else if (type === "pushPull") {
        expect(toFields(decodeBody("pushPullHeader", bytes.subarray(1)) as object)).toEqual(inputs.fields);
      } else if (type === "err") {
        expect(toFields(readAll(codec, bytes))).toEqual(inputs.fields);
      } else if (type === "user" && inputs.raw !== undefined) {
        expect(openAll(codec, bytes).messages).toEqual([{ type: 8, payload: bytesOf(inputs.raw) }]);
      } else if (type === "user") {
        const header = streams.decodeHeader(8, bytes, 1, bytes.length);
        expect(header).toMatchObject({ rawBytes: (inputs.fields as Fields).UserMsgLen });
      }
    }
  });
});

describe("vectors: decode, everything that any version of memberlist accepts", () => {
  test.each(vectors("memberlist/decode").map((v) => [v.name, v] as const))("%s", (_name, vector) => {
    const type = vector.inputs!.type as string;
    const both = vector.expect as Record<"old" | "newest", { fields?: Fields; error?: boolean }>;
    const expected = both.newest.fields ?? both.old.fields;
    const bytes = unhex(vector.hex);

    if (type === "pushNodeState") {
      // The name is missing, which the codec does not let through; the entry itself must decode.
      expect(nodes.decode(bytes, 0, bytes.length, 1)).toEqual([]);
      expect(nodes.refusals).toEqual(["name-invalid"]);
      return;
    }
    const decoded = decodeBody(type, bytes);
    if (expected === undefined) {
      expect(decoded).toMatch(/^(msgpack-invalid|msgpack-truncated|field-range)$/);
      return;
    }
    expect(typeof decoded).toBe("object");
    const zero = type === "pushPullHeader" ? { Join: false, Nodes: 0, UserStateLen: 0 } : toFields(records[type]!);
    expect(toFields(decoded as object)).toEqual({ ...zero, ...expected });
  });
});

test("a field that a message lacks is zero, whatever the message before had", () => {
  const blob = new Uint8Array([1, 2, 3, 4]);
  const full: Record<string, PacketMessage> = {
    ping: { type: 0, seqNo: 1, node: "a", sourceAddr: blob, sourcePort: 2, sourceNode: "b" },
    indirectPing: {
      type: 1,
      seqNo: 1,
      node: "a",
      sourceAddr: blob,
      sourcePort: 2,
      sourceNode: "b",
      target: blob,
      port: 3,
      nack: true,
    },
    ack: { type: 2, seqNo: 1, payload: blob },
    nack: { type: 11, seqNo: 1 },
    suspect: { type: 3, incarnation: 1, node: "a", from: "b" },
    dead: { type: 5, incarnation: 1, node: "a", from: "b" },
    alive: { type: 4, incarnation: 1, node: "a", addr: blob, port: 1, meta: blob, vsn: blob },
  };
  const emptyMap = new Uint8Array([0x80]);
  for (const [type, message] of Object.entries(full)) {
    expect(decodeBody(type, codec.encode(message).subarray(1))).toEqual(message);
    expect(decodeBody(type, emptyMap)).toEqual(records[type]);
  }
});

describe("encode", () => {
  const ping: PacketMessage = { ...records.ping!, type: 0 } as PacketMessage;

  test("encodeInto writes at the offset and returns the end", () => {
    const target = new Uint8Array(100).fill(0xee);
    const end = codec.encodeInto(ping, target, 7);
    expect(hex(target.subarray(7, end))).toBe(hex(codec.encode(ping)));
    expect(target[6]).toBe(0xee);
    expect(target[end]).toBe(0xee);
  });

  test("encodeInto refuses a target that is too small, for every message", () => {
    const long = "n".repeat(60);
    const blob = new Uint8Array(60);
    const messages: PacketMessage[] = [
      { type: 0, seqNo: 2 ** 31, node: long, sourceAddr: blob, sourcePort: 65535, sourceNode: "é".repeat(30) },
      {
        type: 1,
        seqNo: 2 ** 31,
        node: long,
        sourceAddr: blob,
        sourcePort: 65535,
        sourceNode: long,
        target: blob,
        port: 65535,
        nack: true,
      },
      { type: 2, seqNo: 1, payload: blob },
      { type: 3, incarnation: 1, node: long, from: long },
      { type: 4, incarnation: 1, node: long, addr: blob, port: 1, meta: blob, vsn: blob },
      { type: 5, incarnation: 1, node: long, from: long },
      { type: 8, payload: blob },
      { type: 11, seqNo: 70000 },
    ];
    for (const message of messages) {
      const { length } = codec.encode(message);
      expect(codec.encodeInto(message, new Uint8Array(length), 0)).toBe(length);
      for (let remainingBytes = 0; remainingBytes < length; remainingBytes++)
        expect(() => codec.encodeInto(message, new Uint8Array(remainingBytes), 0)).toThrow(RangeError);
    }
  });

  test("an encoded message shares no bytes with later ones", () => {
    const first = codec.encode(ping);
    const image = hex(first);
    codec.encode({ type: 8, payload: new Uint8Array(16).fill(7) });
    expect(hex(first)).toBe(image);
    first.fill(0xee);
    expect(hex(codec.encode(ping))).toBe(image);
    // It does not keep a much larger buffer in memory.
    expect(first.buffer.byteLength).toBeLessThanOrEqual(4096);
    const big = codec.encode({ type: 8, payload: new Uint8Array(3000) });
    expect(big.buffer.byteLength).toBe(big.length);
  });
});

describe("ownership of decoded bytes", () => {
  test("stream messages do not share memory with scratch", () => {
    const ack: StreamMessage = { type: 2, seqNo: 1, payload: new Uint8Array([1, 2, 3]) };
    const first = readAll(codec, codec.encodeStream(ack, true));
    readAll(codec, codec.encodeStream({ ...ack, payload: new Uint8Array([9, 9, 9]) }, true));
    expect(first).toEqual(ack);
  });
});
