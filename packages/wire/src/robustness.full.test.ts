/** Changed messages of memberlist. `interop/fuzz/decoders.full.test.ts` passes more of them to all decoders. */
import { expect, test } from "vitest";
import { copyMessage } from "../testing/collector.ts";
import { corpus, mutate, Random } from "../testing/mutate.mjs";
import { hex } from "../testing/vectors.ts";
import { MessageDecoder } from "./messages/message-decoder.ts";

const recorded = corpus(new URL("../../../interop/vectors/memberlist/", import.meta.url));

test("fast and tolerant decoding have the same result", () => {
  const quick = new MessageDecoder();
  const tolerant = new MessageDecoder();
  const never = () => false;
  Object.assign(tolerant, {
    quickPing: never,
    quickIndirectPing: never,
    quickAck: never,
    quickSuspectOrDead: never,
    quickAlive: never,
  });
  const decode = (decoder: MessageDecoder, type: number, bytes: Uint8Array): unknown => {
    const body = [bytes, 1, bytes.length] as const;
    const on = (failure: string | undefined, record: object) => failure ?? copyMessage(record);
    if (type === 0) return on(decoder.decodePing(...body), decoder.ping);
    if (type === 1) return on(decoder.decodeIndirectPing(...body), decoder.indirectPing);
    if (type === 2) return on(decoder.decodeAck(...body), decoder.ack);
    if (type === 3) return on(decoder.decodeSuspect(...body), decoder.suspect);
    return on(decoder.decodeAlive(...body), decoder.alive);
  };
  const random = new Random(99);
  const plain = recorded.filter((sample) => sample.kind === "packet" && sample.bytes[0]! <= 4);
  let same = 0;
  for (let i = 0; i < 20_000; i++) {
    const { bytes } = plain[random.below(plain.length)]!;
    const input = mutate(bytes, random, plain);
    if (input.length === 0) continue;
    const expected = decode(tolerant, bytes[0]!, input);
    expect(decode(quick, bytes[0]!, input), hex(input)).toEqual(expected);
    if (typeof expected === "object") same++;
  }
  expect(same).toBeGreaterThan(3000);
});
