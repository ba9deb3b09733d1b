import { lanConfig, MessageType, type PacketMessage } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { expect, it } from "vitest";
import type { CheckerContext, Watched } from "./checker.ts";
import { PacketSizes } from "./packet-sizes.ts";

const ping: PacketMessage = {
  type: MessageType.ping,
  seqNo: 1,
  node: "b",
  sourceAddr: Uint8Array.of(10, 0, 0, 1),
  sourcePort: 7946,
  sourceNode: "a",
};

it("accepts a ping whose packet is filled up to memberlist's budget, and not a byte more", () => {
  const codec = createCodec();
  const headBytes = codec.messageBytes(ping);
  // As `Swim` does: each further message takes two bytes for its length.
  const byteBudget = lanConfig.maxPacketBytes - 2 - codec.packetOverhead() - headBytes;
  const largest = codec.packetBytes(2, headBytes + byteBudget - 2, true);
  const found: string[] = [];
  const context = { config: lanConfig, report: (...[, , what]) => void found.push(what) } as Partial<CheckerContext>;
  for (const bytes of [largest, largest + 1]) {
    new PacketSizes().onPacket(
      { name: "a" } as Watched,
      { address: "10.0.0.2", port: 7946 },
      [ping, ping],
      bytes,
      context as CheckerContext,
    );
  }
  expect(found).toEqual([expect.stringContaining(`${largest + 1} bytes, 1400 allowed`)]);
});

it("accepts a larger packet with a single message, at most 127 messages, and no empty packet", () => {
  const found: string[] = [];
  const context = { config: lanConfig, report: (...[, , what]) => void found.push(what) } as Partial<CheckerContext>;
  const see = (messages: number, bytes: number) =>
    new PacketSizes().onPacket(
      { name: "a" } as Watched,
      { address: "10.0.0.2", port: 7946 },
      new Array<PacketMessage>(messages).fill(ping),
      bytes,
      context as CheckerContext,
    );
  see(1, 5000);
  see(127, 1400);
  expect(found).toEqual([]);
  see(128, 1400);
  see(0, 9);
  expect(found).toEqual(["a packet of 128 parts, 127 allowed", "a packet of 9 bytes without a message"]);
});
