/** What the options of a codec change, and which are refused. */
import type { StreamMessage } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { openAll, readAll, sealAll } from "../testing/collector.ts";
import { fixedNonce, nodeCipher } from "../testing/node-cipher.ts";
import { Keyring } from "./encryption/keyring.ts";
import { createCodec, type MemberlistCodecOptions } from "./memberlist-codec.ts";

const key = (byte: number) => new Uint8Array(16).fill(byte);
const message = Uint8Array.of(8, 1, 2);
const encrypting = (keyring: Keyring, more: MemberlistCodecOptions = {}) =>
  createCodec({ keyring, cipherFactory: nodeCipher, nonceSource: fixedNonce(new Uint8Array(12)), ...more });

test("the padded encryption of protocol 1 is accepted, unless that is off", () => {
  const ring = new Keyring([key(1)]);
  const old = encrypting(ring, { protocolVersion: 1 });
  const sent: StreamMessage = { type: 13, error: "no" };
  const outcomes = [undefined, false].map((acceptVersion0) => {
    const codec = encrypting(ring, acceptVersion0 === undefined ? {} : { acceptVersion0 });
    return [openAll(codec, sealAll(old, [message])).drops, readAll(codec, old.encodeStream(sent, true))];
  });
  expect(outcomes).toEqual([
    [[], sent],
    [["encryption-version"], { error: "encryption-version" }],
  ]);
});

test("a removed key opens nothing more", () => {
  const ring = new Keyring([key(1), key(2)]);
  const codec = encrypting(ring);
  const packet = sealAll(encrypting(new Keyring([key(2)])), [message]);
  expect(openAll(codec, packet).drops).toEqual([]);
  ring.remove(key(2));
  expect(openAll(codec, packet).drops).toEqual(["decrypt-failed"]);
});

test.each<[MemberlistCodecOptions, string]>([
  [{ protocolVersion: 0 }, "protocolVersion must be from 1 to 5"],
  [{ protocolVersion: 6 }, "protocolVersion must be from 1 to 5"],
  [{ protocolVersion: 2.5 }, "protocolVersion must be from 1 to 5"],
  [{ label: "x".repeat(256) }, "label must be at most 255 bytes"],
  [{ keyring: new Keyring(), cipherFactory: nodeCipher }, "a keyring requires a cipherFactory and a nonceSource"],
])("%o is refused", (options, problem) => {
  expect(() => createCodec(options)).toThrow(problem);
});

describe("messages that a peer would refuse throw before they are sent:", () => {
  test("an encrypted message of more than 20 MiB", () => {
    const large: StreamMessage = { type: 8, payload: message, bulk: new Uint8Array(20 * 1024 * 1024) };
    expect(() => encrypting(new Keyring([key(1)])).encodeStream(large, true)).toThrow(
      /^encrypted message is too large to send \(209\d+ bytes/,
    );
  });

  test("a part of a compound message whose length does not fit its field", () => {
    const codec = createCodec({ maxPacketBytes: 200_000, compression: false });
    const seal = (bytes: number) => sealAll(codec, [message, new Uint8Array(bytes).fill(8)]).length;
    expect(seal(65_535)).toBe(65_535 + 3 + 6);
    expect(() => seal(65_536)).toThrow("compound message part is too large (65536 bytes)");
  });
});
