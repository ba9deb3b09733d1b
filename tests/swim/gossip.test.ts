/** What a member gossips, how often, and how full its packets are. */
import { describe, expect, it } from "vitest";
import { localConfig, MessageType, type PacketMessage, Rng } from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

const about = { incarnation: 1, node: "n2" };

it.each<[string, PacketMessage]>([
  ["a join", aliveOf(9, { incarnation: 7, meta: Uint8Array.of(1, 2), vsn: Uint8Array.of(1, 5, 2, 2, 5, 4) })],
  ["a suspicion", { type: MessageType.suspect, ...about, from: "n3" }],
  ["a failure", { type: MessageType.dead, ...about, from: "n3" }],
  ["a leave", { type: MessageType.dead, ...about, from: "n2" }],
])("%s is passed on as it was received", (_, message) => {
  const solo = new Solo({ probeIntervalMs: 600_000, buddy: false });
  for (const n of [2, 3, 4]) solo.meet(n);
  solo.advance(10_000);
  solo.forget();
  solo.receive(message);
  solo.advance(1000);
  const passedOn = solo.sent.flatMap(({ messages }) => messages).filter(({ type }) => type === message.type);
  expect(passedOn.length).toBeGreaterThan(0);
  expect(passedOn).toEqual(new Array(passedOn.length).fill(message));
});

it.each([
  [2, "its factor times the logarithm", 2, 2],
  [5, "at least once for each other member", 2, 4],
  [30, "for at most twice the members of a round", 2, 6],
  [30, "its factor times the logarithm", 8, 16],
])("in a pool of %i, a broadcast is sent %s (factor %i: %i times)", (members, _, retransmitMult, expected) => {
  const solo = new Solo({ ...localConfig, retransmitMult, probeIntervalMs: 0, pushPullIntervalMs: 0 });
  for (let n = 2; n <= members; n++) solo.meet(n);
  solo.advance(60_000);
  solo.forget();
  solo.swim.broadcastUser(Uint8Array.of(1), 0, solo.now);
  solo.advance(10_000);
  expect(solo.sentOf(MessageType.user)).toHaveLength(expected);
});

it.each([2, 3, 4, 5, 6])(
  "in a pool of %i, each broadcast is sent to all members, also if some ping often",
  (members) => {
    const solo = new Solo({ ...localConfig, probeIntervalMs: 0, pushPullIntervalMs: 0, settleIntervalMs: 0 });
    const rng = new Rng(members);
    const living = Array.from({ length: members - 1 }, (_, i) => i + 2);
    for (const n of [...living, 9]) solo.meet(n);
    // A dead member gets gossip for a while, too.
    solo.receive({ type: MessageType.dead, incarnation: 1, node: "n9", from: "n2" });
    const targetExpiresAt = solo.now + localConfig.gossipToTheDeadMs;
    solo.advance(5000);
    for (let i = 0; i < 100; i++) {
      solo.forget();
      const queuedAt = solo.now;
      solo.swim.broadcastUser(Uint8Array.of(i), rng.below(3) as 0 | 1 | 2, solo.now);
      // The acks carry copies of the broadcast.
      for (let pings = rng.below(8); pings > 0; pings--) {
        const sourceAddr = Uint8Array.of(127, 0, 0, 2 + rng.below(Math.min(2, living.length)));
        const source = { sourceAddr, sourcePort: 7946, sourceNode: `n${sourceAddr[3]}` };
        solo.receive({ type: MessageType.ping, seqNo: i, node: "me", ...source });
        if (rng.below(2) === 0) solo.advance(rng.below(60));
      }
      if (rng.below(4) === 0) solo.stall(2000);
      solo.advance(rng.below(2) === 0 ? 1000 : 1000 + rng.below(100));
      const receivers = new Set(
        solo.sent.flatMap(({ to, messages }) => (messages.some(({ type }) => type === MessageType.user) ? [to] : [])),
      );
      const missed = living.filter((n) => !receivers.has(`127.0.0.${n}:7946`));
      // One of the broadcasts loses the dead member as a target: see "Gossip in turns" in the README of `core`.
      const hasLostTarget = queuedAt <= targetExpiresAt && targetExpiresAt < solo.now;
      expect(missed.length, `broadcast ${i} has missed ${missed}`).toBeLessThanOrEqual(hasLostTarget ? 1 : 0);
    }
  },
);

describe("a packet", () => {
  const { maxPacketBytes } = localConfig;
  /** The setting does not include the checksum, as in memberlist. */
  const checksumBytes = 5;

  /** Lengths of the packets that a node sends in a second, with thousands of messages in its queues. */
  function lengths(act: (solo: Solo) => void): number[] {
    const solo = new Solo({ probeIntervalMs: 0 });
    for (let n = 2; n < 200; n++) solo.meet(n);
    for (let i = 0; i < 2000; i++) solo.swim.broadcastUser(new Uint8Array(20 + (i % 7)), 0, solo.now);
    act(solo);
    const out = { buffer: new Uint8Array(9000), length: 0, to: { address: "", port: 0 } };
    const found: number[] = [];
    for (let i = 0; i < 20; i++) {
      while (solo.swim.pollTransmit(out)) found.push(out.length);
      solo.now += 50;
      solo.swim.handleTimeout(solo.now);
    }
    return found;
  }

  const ping = { type: MessageType.ping, seqNo: 1, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "n2" };

  it.each<[string, (solo: Solo) => void]>([
    ["of a gossip round", () => {}],
    [
      "with an ack",
      (solo) => solo.swim.handlePacket({ address: "127.0.0.2", port: 1 }, solo.codec.encode(ping), solo.now),
    ],
  ])("%s is nearly full, and never larger than the limit", (_, act) => {
    const found = lengths(act);
    expect(found.length).toBeGreaterThan(10);
    expect(Math.max(...found)).toBeLessThanOrEqual(maxPacketBytes + checksumBytes);
    expect(Math.min(...found)).toBeGreaterThan(maxPacketBytes - 40);
  });
});

it.each([
  [[1, 5, 2], true],
  [[5, 5, 5], true],
  [[0, 5, 2], false],
  [[1, 0, 2], false],
  [[5, 1, 2], false],
])("an alive message with the versions %j has an effect: %s", (versions, isAccepted) => {
  const solo = new Solo();
  solo.meet(2, { vsn: Uint8Array.of(...versions, 0, 0, 0) });
  expect(solo.swim.member("n2") !== undefined).toBe(isAccepted);
  expect(solo.swim.counters.drops).toEqual(isAccepted ? {} : { "version-vector": 1 });
});

it("no evidence is kept or reported if none is wanted", () => {
  const solo = new Solo({}, { evidencePerMember: 0 });
  solo.meet(2);
  solo.receive({ type: MessageType.dead, ...about, from: "n3" });
  expect([solo.swim.why("n2"), solo.eventsOf("evidence")]).toEqual([[], []]);
});
