/** What a codec keeps between messages is bounded, and never changes a result. */
import type { PushPullNode } from "@hearsay/core";
import { expect, test } from "vitest";
import { openAll } from "../testing/collector.ts";
import { ByteBuffer } from "./bytes/byte-buffer.ts";
import { LzwEncoder } from "./compression/lzw-encoder.ts";
import { EncryptingPeers } from "./encryption/encrypting-peers.ts";
import { createCodec } from "./memberlist-codec.ts";
import { writeNode } from "./messages/message-writer.ts";
import { NodeDecoder } from "./messages/node-decoder.ts";
import { ByteWriter } from "./msgpack/byte-writer.ts";
import { Writer } from "./msgpack/msgpack-writer.ts";

test("a buffer doubles up to its limit, keeps its contents, and is freed if it has become too large", () => {
  const buffer = new ByteBuffer();
  const lengths = [10, 11, 21, 31].map((total) => {
    buffer.ensure(total, 30).fill(total, buffer.length, total);
    buffer.length = total;
    return buffer.bytes.length;
  });
  expect(lengths).toEqual([10, 20, 30, 31]);
  expect([0, 10, 11, 30].map((at) => buffer.bytes[at])).toEqual([10, 11, 21, 31]);
  buffer.clear(31);
  expect([buffer.length, buffer.bytes.length]).toEqual([0, 31]);
  buffer.clear(30);
  expect(buffer.bytes.length).toBe(0);
});

test("16,384 encrypting peers are remembered: the one that has been silent for longest is forgotten", () => {
  const peers = new EncryptingPeers();
  const peer = (i: number) => ({ address: `10.0.${i >> 8}.${i & 255}`, port: 7946 });
  for (let i = 0; i < 16_384; i++) peers.note(peer(i), true);
  expect(peers.has(peer(0))).toBe(true);
  peers.note(peer(0), true);
  peers.note(peer(16_384), true);
  expect([0, 1, 2, 16_384].map((i) => peers.has(peer(i)))).toEqual([true, false, true, true]);
});

test("compressed bytes may come as an array of numbers", () => {
  const message = Uint8Array.of(8, ...new Uint8Array(50).fill(7));
  const lzw = new ByteBuffer();
  new LzwEncoder().encode(message, 0, message.length, lzw, 1000);
  const bytes = [...lzw.bytes.subarray(0, lzw.length)];
  const packet = new Writer().byte(9).value({ Algo: 0, Buf: bytes }).finish();
  expect(openAll(createCodec(), packet)).toEqual({ messages: [{ type: 8, payload: message.subarray(1) }], drops: [] });
});

const node = {
  name: "a",
  addr: Uint8Array.of(10, 0, 0, 1),
  port: 7946,
  incarnation: 9,
  vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
};

test.each<[string, PushPullNode]>([
  ["a living member", { ...node, meta: null, state: 0 }],
  ["a dead member with tags", { ...node, meta: Uint8Array.of(0xff, 0x80), state: 2 }],
])(
  "an entry that Go encodes takes the fast path, and a key that differs in its last letter is another key: %s",
  (_, entry) => {
    const decoder = new NodeDecoder();
    const bytes = new Uint8Array(200);
    const end = writeNode(entry, new ByteWriter(bytes), 0);
    expect(decoder.decode(bytes, 0, end, 1)).toEqual([entry]);
    expect(decoder.tolerated).toBe(0);
    const text = String.fromCharCode(...bytes.subarray(0, end));
    for (const [key, missing] of [
      ["Incarnation", { incarnation: 0 }],
      ["Meta", { meta: null }],
      ["Port", { port: 0 }],
      ["State", { state: 0 }],
      ["Vsn", { vsn: null }],
    ] as const) {
      const other = bytes.slice(0, end).fill(0x78, text.indexOf(key) + key.length - 1, text.indexOf(key) + key.length);
      expect(decoder.decode(other, 0, end, 1), key).toEqual([{ ...entry, ...missing }]);
    }
  },
);
