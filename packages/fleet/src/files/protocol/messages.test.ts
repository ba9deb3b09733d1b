import { expect, test } from "vitest";
import { decodeReply, decodeRequest, encodeReplyHead, encodeRequest } from "./messages.ts";

const hex = (text: string) => Uint8Array.from(Buffer.from(text.replaceAll(" ", ""), "hex"));
const root = new Uint8Array(32).fill(0xaa);
const have = Uint8Array.of(5);

test.each([
  ["map", 0, "00 00000000 05"],
  ["hashes", 0, "01 00000000 05"],
  ["chunk", 0x0102_0304, "02 01020304 05"],
] as const)("a request for a %s has the documented bytes", (wants, chunk, end) => {
  const request = { root, wants, chunk, have };
  const bytes = hex(`f1 ${"aa".repeat(32)} ${end}`);
  expect(encodeRequest(request)).toEqual(bytes);
  for (const read of [bytes, Uint8Array.of(9, ...bytes).subarray(1)]) expect(decodeRequest(read)).toEqual(request);
  expect(decodeRequest(bytes.subarray(0, -2))).toBeUndefined();
  expect(decodeRequest(bytes.with(0, 0xf2))).toBeUndefined();
  expect(decodeRequest(bytes.with(33, 3))).toBeUndefined();
});

test("a reply has the documented bytes", () => {
  const reply = { status: "busy", waitMs: 258, peers: ["a", "é"], have, data: Uint8Array.of(7, 8) } as const;
  const head = hex("f1 03 00000102 02 0161 02c3a9 00000001 05");
  expect(encodeReplyHead(reply)).toEqual(head);
  const whole = Uint8Array.of(...head, 7, 8);
  for (const read of [whole, Uint8Array.of(9, ...whole).subarray(1)]) expect(decodeReply(read)).toEqual(reply);
  for (let length = 0; length < head.length; length++)
    expect(decodeReply(head.subarray(0, length)), `${length} bytes`).toBeUndefined();
  expect(decodeReply(head.with(0, 0xf2))).toBeUndefined();
  expect(decodeReply(head.with(1, 4))).toBeUndefined();
  expect(decodeReply(head.with(8, 0xff))).toBeUndefined();
});

test("each status is read as it was written, a wait is rounded up, and a reply names at most 16 peers", () => {
  const peers = Array.from({ length: 20 }, (_, i) => `n${i}`);
  const read = (["ok", "unknown", "missing", "busy"] as const).map((status, i) => {
    const head = encodeReplyHead({ status, waitMs: [0, 0.1, 99.5, 1e12][i]!, peers, have: new Uint8Array(0) });
    return decodeReply(head)!;
  });
  expect(read.map(({ status, waitMs }) => [status, waitMs])).toEqual([
    ["ok", 0],
    ["unknown", 1],
    ["missing", 100],
    ["busy", 0xffff_ffff],
  ]);
  expect(read[0]!.peers).toEqual(peers.slice(0, 16));
  const shortest = {
    status: "unknown",
    waitMs: 0,
    peers: [],
    have: new Uint8Array(0),
    data: new Uint8Array(0),
  } as const;
  expect(decodeReply(encodeReplyHead(shortest))).toEqual(shortest);
});
