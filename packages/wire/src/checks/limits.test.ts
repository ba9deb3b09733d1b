/** Each limit admits the largest value that it names, and not one more. */
import type { PushPullNode, StreamMessage } from "@hearsay/core";
import { expect, test } from "vitest";
import { fixedNonce, nodeCipher } from "../../testing/node-cipher.ts";
import { Compressor } from "../compression/compressor.ts";
import { createCodec, Keyring, type MemberlistCodec } from "../index.ts";

const blank: PushPullNode = {
  name: "a",
  addr: Uint8Array.of(10, 0, 0, 1),
  port: 7946,
  meta: null,
  incarnation: 1,
  state: 0,
  vsn: Uint8Array.of(1, 5, 2, 0, 0, 0),
};
const listOf = (nodes: PushPullNode[]): StreamMessage => ({
  type: 6,
  join: false,
  nodes,
  userState: new Uint8Array(0),
});
const user = (bytes: number): StreamMessage => ({ type: 8, payload: new Uint8Array(bytes) });
const plain = createCodec({ compression: false });
const encrypted = createCodec({
  keyring: new Keyring([new Uint8Array(16)]),
  cipherFactory: nodeCipher,
  nonceSource: fixedNonce(new Uint8Array(12)),
});

/** The reason for which a message is refused, or "accepted". */
function read(codec: MemberlistCodec, bytes: Uint8Array): string {
  const reader = codec.streamReader(true);
  const result = reader.push(bytes) ?? reader.end();
  if ("error" in result && !("type" in result)) return result.error;
  return ("refusals" in result ? result.refusals?.[0] : undefined) ?? "accepted";
}

const sent = (message: StreamMessage) => plain.encodeStream(message, true);
/** The first bytes of a message that announces `length` bytes. The others are missing. */
const announced = (head: number[], length: number) =>
  Uint8Array.of(...head, length >>> 24, (length >>> 16) & 255, (length >>> 8) & 255, length & 255);
const userHead = [8, 0x81, 0xaa, ...new TextEncoder().encode("UserMsgLen"), 0xce];
const overhead = sent(user(100)).length - 100;

test.each<[string, number, (size: number) => string, accepted: string, refused: string]>([
  [
    "the members of a state exchange",
    3,
    (size) => read(createCodec({ maxPushPullNodes: 3 }), sent(listOf(new Array(size).fill(blank)))),
    "accepted",
    "count-too-large",
  ],
  [
    "a member's name",
    255,
    (size) => read(plain, sent(listOf([{ ...blank, name: "x".repeat(size) }]))),
    "accepted",
    "name-too-long",
  ],
  [
    "a member's meta",
    512,
    (size) => read(plain, sent(listOf([{ ...blank, meta: new Uint8Array(size) }]))),
    "accepted",
    "meta-too-long",
  ],
  [
    "the bytes of a stream",
    100 + overhead,
    (size) => read(createCodec({ maxStreamBytes: 100 + overhead }), sent(user(size - overhead))),
    "accepted",
    "stream-too-large",
  ],
  [
    "the bytes of a decompressed message",
    5000 + sent(user(5000)).length - 5000,
    (size) => {
      const bytes = createCodec({ compression: "always" }).encodeStream(
        user(size - (sent(user(5000)).length - 5000)),
        true,
      );
      return read(createCodec({ maxStreamInflatedBytes: sent(user(5000)).length }), bytes);
    },
    "accepted",
    "compress-too-large",
  ],
  [
    "an announced user message",
    20_971_520,
    (size) => read(plain, announced(userHead, size)),
    "stream-truncated",
    "count-too-large",
  ],
  [
    "an announced encrypted message",
    20_971_520,
    (size) => read(encrypted, announced([10], size)),
    "stream-truncated",
    "stream-too-large",
  ],
])("%s: at most %i", (_, limit, reasonFor, accepted, refused) => {
  expect([reasonFor(limit), reasonFor(limit + 1)]).toEqual([accepted, refused]);
});

test("a compress message may be as long as allowed, and no longer", () => {
  const compressor = new Compressor();
  const bytes = new Uint8Array(500);
  const length = compressor.compress(bytes, 0, 500, 500);
  expect(length).toBeGreaterThan(0);
  expect([length, length - 1].map((most) => compressor.compress(bytes, 0, 500, most))).toEqual([length, 0]);
});
