/** Limits that only a node with hundreds or thousands of members reaches. */
import { expect, it } from "vitest";
import { MemberMap } from "../../packages/core/src/context/member-store.ts";
import {
  addressText,
  lanConfig,
  type Member,
  MessageType,
  Rng,
  Swim,
  type SwimConfig,
} from "../../packages/core/src/index.ts";
import { createCodec } from "../../packages/wire/src/index.ts";
import { collector } from "../../packages/wire/testing/collector.ts";

const peer = { address: "127.0.0.3", port: 7946 };

/** A node that starts with many members. */
function among(members: number, changes: Partial<SwimConfig> = {}): Swim {
  const at = (i: number) => Uint8Array.of(127, 0, 1 + (i >> 8), i & 255);
  const codec = createCodec();
  const known = Array.from({ length: members + 1 }, (_, i): Member => {
    const endpoint = { address: addressText(at(i)), port: 7946 };
    const vsn = Uint8Array.of(1, 5, 2, 0, 0, 0);
    return {
      name: `n${i}`,
      addr: at(i),
      port: 7946,
      endpoint,
      meta: new Uint8Array(0),
      vsn,
      incarnation: 1,
      state: 0,
      since: 0,
    };
  });
  const config = { ...lanConfig, probeIntervalMs: 0, pushPullIntervalMs: 0, settleIntervalMs: 0, ...changes };
  const swim = new Swim({ name: "n0", addr: at(0), port: 7946, config, codec, rng: new Rng(1), evidencePerMember: 0 });
  swim.start(0, new MemberMap(known));
  return swim;
}

it("4096 failed members are remembered", () => {
  const swim = among(4200);
  const dead = (i: number) =>
    swim.codec.encode({ type: MessageType.dead, incarnation: 1, node: `n${i}`, from: "n4200" });
  for (let i = 1; i <= 4100; i++) swim.handlePacket(peer, dead(i), 0);
  expect(swim.inspect().lost).toBe(4096);
});

it("a node with a new address asks 512 members whether they know it, four at a time", () => {
  const swim = among(600);
  swim.setAddress(Uint8Array.of(127, 0, 0, 1), 0);
  const asked = new Set<string>();
  const open: number[] = [];
  let most = 0;
  do {
    for (let stream = swim.pollStream(); stream; stream = swim.pollStream()) {
      asked.add(stream.to.address);
      open.push(stream.id);
    }
    most = Math.max(most, open.length);
    swim.handleStreamEnd(open.shift()!, "refused", 0);
  } while (open.length > 0);
  expect([asked.size, most]).toEqual([512, 4]);
});

it("1024 checks of members are remembered", () => {
  const swim = among(1100);
  const out = { buffer: new Uint8Array(1400), length: 0, to: peer };
  /** Pings a member, and returns the number of the ping. It stays the same for two seconds. */
  const check = (i: number) => {
    swim.check(`n${i}`, 0);
    expect(swim.pollTransmit(out)).toBe(true);
    const { sink, messages } = collector();
    swim.codec.openPacket(out.buffer.subarray(0, out.length), sink);
    // The suspicion lets the member refute at once.
    expect(messages).toMatchObject([{ node: `n${i}` }, { type: MessageType.suspect, node: `n${i}`, from: "n0" }]);
    return (messages[0] as { seqNo: number }).seqNo;
  };
  const numbers = Array.from({ length: 1024 }, (_, i) => check(i + 1));
  expect(check(1)).toBe(numbers[0]);
  check(1025);
  expect([check(2), check(1)]).toEqual([numbers[1], expect.any(Number)]);
  expect(check(1)).not.toBe(numbers[0]);
});

it("an early exchange of states comes later in pools of more than 500", () => {
  const delays = [500, 1500].map((members) => {
    const swim = among(members - 1, { settleIntervalMs: 1000 });
    swim.syncSoon(0);
    return swim.nextDeadline();
  });
  expect(delays[0]).toBeGreaterThanOrEqual(1000);
  expect(delays[0]).toBeLessThan(2000);
  // Both draw the same random number.
  expect(delays[1]! / delays[0]!).toBeCloseTo(3);
});
