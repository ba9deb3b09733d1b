import { describe, expect, test } from "vitest";
import { collector, openAll, sealAll } from "../../testing/collector.ts";
import { fixedNonce, nodeCipher } from "../../testing/node-cipher.ts";
import { hex, unhex, vectors } from "../../testing/vectors.ts";
import { ByteBuffer } from "../bytes/byte-buffer.ts";
import { createCodec, type MemberlistCodecOptions } from "../memberlist-codec.ts";
import { Envelope, envelopeHeadBytes } from "./envelope.ts";
import { Keyring, KeyringError } from "./keyring.ts";

function envelope(keyring: Keyring, version: 0 | 1 = 1, nonce: Uint8Array = new Uint8Array(12), acceptVersion0 = true) {
  return new Envelope({ keyring, version, acceptVersion0, cipherFactory: nodeCipher, nonceSource: fixedNonce(nonce) });
}

function open(box: Envelope, sealed: Uint8Array, aad: Uint8Array): string {
  const plain = new ByteBuffer();
  return box.open(sealed, 0, sealed.length, aad, plain) ?? hex(plain.bytes.subarray(0, plain.length));
}

describe("vectors: encrypt", () => {
  test.each(vectors("memberlist/encrypt").map((v) => [v.name, v] as const))("%s", (_name, vector) => {
    const inputs = vector.inputs as Record<string, string> & { keys?: string[]; version?: 0 | 1 };
    const keyring = new Keyring((inputs.keys ?? [inputs.key!]).map(unhex));
    const sealed = unhex(vector.hex);
    const aad = unhex(inputs.aad!);

    if (inputs.plain !== undefined) {
      const box = envelope(keyring, inputs.version, unhex(inputs.nonce!));
      const plain = unhex(inputs.plain);
      const target = new Uint8Array(box.sealedBytes(plain.length));
      target.set(plain, envelopeHeadBytes);
      expect(box.seal(target, 0, envelopeHeadBytes + plain.length, aad)).toBe(target.length);
      expect(hex(target)).toBe(vector.hex);
      expect(open(box, sealed, aad)).toBe(inputs.plain);
      return;
    }
    const result = open(envelope(keyring), sealed, aad);
    // The vector has memberlist's result for a changed version byte. Here, the padding check refuses the packet.
    if (vector.expect.error === true || vector.name === "dec-v1-as-v0-short")
      expect(result).toMatch(/^(decrypt-failed|encryption-version)$/);
    else expect(result).toBe(vector.expect.plain);
  });
});

describe("version 0", () => {
  const keyring = new Keyring([new Uint8Array(16)]);
  const cipher = nodeCipher(new Uint8Array(16));
  const none = new Uint8Array(0);
  const sealedAs0 = (padded: number[]) => {
    const sealed = new Uint8Array(envelopeHeadBytes + padded.length + 16);
    cipher.seal(new Uint8Array(12), none, new Uint8Array(padded), sealed, envelopeHeadBytes);
    return sealed;
  };

  test("every byte of the padding is checked", () => {
    const box = envelope(keyring);
    const block = (tail: number[]) => [...new Array(16 - tail.length).fill(0x61), ...tail];
    expect(open(box, sealedAs0(block([1])), none)).toBe("61".repeat(15));
    expect(open(box, sealedAs0(new Array(16).fill(16)), none)).toBe("");
    for (const bad of [block([0]), block([2]), block([17]), block([255]), block([2, 3, 3]), [...block([1]), 1], [1]])
      expect(open(box, sealedAs0(bad), none)).toBe("decrypt-failed");
  });

  test("can be refused", () => {
    const sealed = sealedAs0([...new Array(15).fill(0x61), 1]);
    expect(open(envelope(keyring, 1, none, false), sealed, none)).toBe("encryption-version");
  });

  test("a recorded packet whose version byte is changed is refused whatever its length", () => {
    const codec = createCodec({ keyring, cipherFactory: nodeCipher, nonceSource: fixedNonce(new Uint8Array(12)) });
    for (let length = 1; length < 70; length++) {
      // Version 0 takes the last byte for the length of the padding. A changed packet only passes if its payload has whole
      // blocks and ends with valid padding, which is then cut off. Switching version 0 off prevents that, too.
      const packet = sealAll(codec, [new Uint8Array(length).fill(40)]);
      packet[0] = 0;
      expect(openAll(codec, packet).drops).toEqual(["decrypt-failed"]);
    }
  });
});

describe("switches", () => {
  const keyring = new Keyring([unhex("000102030405060708090a0b0c0d0e0f")]);
  const make = (more: MemberlistCodecOptions) =>
    createCodec({ keyring, cipherFactory: nodeCipher, nonceSource: fixedNonce(new Uint8Array(12)), ...more });
  const plain = createCodec();
  const message = unhex("0868656c6c6f");

  test("both on: only encrypted", () => {
    const codec = make({});
    const packet = sealAll(codec, [message]);
    expect(packet[0]).toBe(1);
    expect(openAll(codec, packet).messages.length).toBe(1);
    expect(openAll(codec, message).drops).toEqual(["not-encrypted"]);
    expect(openAll(codec, unhex("0085a44e6f6465a66e6f64652d62a55365714e6f2a")).drops).toEqual(["not-encrypted"]);
    expect(openAll(codec, new Uint8Array(60).fill(200)).drops).toEqual(["encryption-version"]);
    expect(openAll(codec, new Uint8Array(60).fill(1)).drops).toEqual(["decrypt-failed"]);
    expect(codec.packetOverhead()).toBe(29);
  });

  test("both off: send plain, accept both, still count the overhead", () => {
    const codec = make({ verifyIncoming: false, verifyOutgoing: false });
    expect(hex(sealAll(codec, [message]))).toBe(hex(message));
    expect(openAll(codec, message).messages.length).toBe(1);
    expect(openAll(codec, sealAll(make({}), [message])).messages.length).toBe(1);
    expect(codec.packetOverhead()).toBe(29);
  });

  test("both off: each peer gets messages in the form that it has last used", () => {
    const codec = make({ verifyIncoming: false, verifyOutgoing: false });
    const peers = [1, 2].map((port) => ({ address: "10.0.0.1", port }));
    const forms = () =>
      peers.map((to) => {
        const out = { buffer: new Uint8Array(codec.maxPacketBytes), length: 0, to };
        codec.sealPacket(out, message, message.length, [], 0, false);
        const isEncrypted = codec.isEncryptedFor(to);
        expect(out.buffer[0]).toBe(isEncrypted ? 1 : 8);
        expect(codec.encodeStream({ type: 13, error: "" }, true, to)[0]).toBe(isEncrypted ? 10 : 13);
        return isEncrypted;
      });
    const { sink } = collector();
    expect(forms()).toEqual([false, false]);
    codec.openPacket(sealAll(make({}), [message]), sink, peers[1]);
    expect(forms()).toEqual([false, true]);
    codec.openPacket(message, sink, peers[1]);
    expect(forms()).toEqual([false, false]);
    codec.streamReader(false, peers[0]).push(make({}).encodeStream({ type: 13, error: "" }, false));
    expect(forms()).toEqual([true, false]);
    codec.streamReader(false, peers[0]).push(plain.encodeStream({ type: 13, error: "" }, false));
    // A packet that no key decrypts says nothing about the peer.
    codec.openPacket(new Uint8Array(60).fill(1), sink, peers[1]);
    expect(forms()).toEqual([false, false]);
  });

  test("outgoing only: encrypt, accept both", () => {
    const codec = make({ verifyIncoming: false });
    expect(sealAll(codec, [message])[0]).toBe(1);
    expect(openAll(codec, message).messages.length).toBe(1);
  });

  test("without a key, an encrypted packet has its own drop reason; an empty keyring counts as no key", () => {
    const encrypted = sealAll(make({}), [unhex("08ffffffff")]);
    expect(openAll(plain, encrypted).drops).toEqual(["decrypt-failed"]);
    const empty = make({ keyring: new Keyring() });
    expect(hex(sealAll(empty, [message]))).toBe(hex(message));
    expect(openAll(empty, message).messages.length).toBe(1);
    expect(empty.packetOverhead()).toBe(0);
  });

  test("a codec uses the present keys of its keyring", () => {
    const ring = new Keyring([new Uint8Array(16)]);
    const codec = make({ keyring: ring });
    const other = make({ keyring: new Keyring([new Uint8Array(32).fill(7)]) });
    expect(openAll(codec, sealAll(other, [message])).drops).toEqual(["decrypt-failed"]);
    ring.add(new Uint8Array(32).fill(7));
    expect(openAll(codec, sealAll(other, [message])).messages.length).toBe(1);
    expect(openAll(other, sealAll(codec, [message])).drops).toEqual(["decrypt-failed"]);
    ring.use(new Uint8Array(32).fill(7));
    expect(openAll(other, sealAll(codec, [message])).messages.length).toBe(1);
  });

  test("protocol 1 sends version 0 and counts 45 bytes", () => {
    const codec = make({ protocolVersion: 1 });
    expect(sealAll(codec, [message])[0]).toBe(0);
    expect(codec.packetOverhead()).toBe(45);
  });

  test("a keyring needs a cipher and a nonce source", () => {
    expect(() => createCodec({ keyring })).toThrow(TypeError);
  });
});

describe("Keyring", () => {
  const key = (byte: number, length = 16) => new Uint8Array(length).fill(byte);
  const listed = (ring: Keyring) => ring.keys().map((k) => k[0]);

  test("adds keys at the end, moves the primary key to the front, and has no duplicates", () => {
    const ring = new Keyring([key(1), key(2), key(1), key(3)]);
    expect(listed(ring)).toEqual([1, 2, 3]);
    ring.use(key(3));
    expect(listed(ring)).toEqual([3, 1, 2]);
    ring.add(key(1));
    expect(listed(ring)).toEqual([3, 1, 2]);
  });

  test("refuses invalid changes with a code, and stays unchanged", () => {
    const ring = new Keyring([key(1), key(2)]);
    const code = (act: () => void) => {
      try {
        act();
        return undefined;
      } catch (error) {
        return (error as KeyringError).code;
      }
    };
    expect(code(() => ring.add(key(1, 15)))).toBe("key-length");
    expect(code(() => ring.add(key(1, 0)))).toBe("key-length");
    expect(code(() => ring.use(key(7)))).toBe("key-unknown");
    expect(code(() => ring.remove(key(1)))).toBe("key-primary");
    expect(code(() => ring.remove(key(7)))).toBeUndefined();
    expect(listed(ring)).toEqual([1, 2]);
    ring.remove(key(2));
    expect(listed(ring)).toEqual([1]);
    expect(() => ring.remove(key(1))).toThrow(KeyringError);
  });

  test("copies keys on input and output", () => {
    const mine = Buffer.alloc(16, 1);
    const ring = new Keyring([mine]);
    mine.fill(2);
    ring.keys()[0]!.fill(3);
    ring.primary!.fill(3);
    expect(ring.has(key(1))).toBe(true);
  });
});
