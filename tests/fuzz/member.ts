/**
 * Targets that pass packets and stream messages to a whole node. A refused message must change nothing but the counters of
 * refused messages.
 */
import {
  claimMessageType,
  type Endpoint,
  MessageType,
  type PacketSink,
  stateMessageType,
  type Transmit,
} from "@hearsay/core";
import { decodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import { openEnvelope, Sealer } from "../../packages/mesh/src/model/envelope.ts";
import type { Random } from "../../packages/wire/testing/mutate.mjs";
import type { ExtendedSerf } from "../facade.ts";
import { takeRuns } from "./coverage.ts";
import { Digester } from "./digest.ts";
import { type Target, Violation } from "./fuzzer.ts";
import type { Scene } from "./scene.ts";

/**
 * Not the state of a protocol: settings, scratch memory, caches, counters of input, budgets for work, and the time and the
 * sender of the last call. A field that fails the test without reason belongs here.
 */
const digester = new Digester([
  "Object.packetsReceived",
  "Object.drops",
  "Object.counters",
  "Facade.codec",
  "Facade.isDrained",
  "Extensions.now",
  "ZoneStreams.codec",
  "ConnectionTable.linkHost",
  "Transport.stats",
  "Link.host",
  "Counters.now",
  "Serf.codec",
  "Serf.now",
  "Swim.codec",
  "Shared.codec",
  "Shared.options",
  "Shared.now",
  "MessageDispatcher.from",
  "Extensions.traffic",
  "ReplicatedState.counters",
  "StateParts.counters",
  "Heartbeats.counters",
  "HeartbeatWatch.calledAt",
  "CounterSync.stats",
  "ChannelsExtension.now",
  "Transport.burstAt",
  "Transport.burstLeft",
  "TokenBucket.at",
  "TokenBucket.taken",
  "TokenBucket.secondAt",
  "TokenBucket.tokens",
  "Aggregate.drops",
  "AggregatesExtension.stats",
  "ChannelsExtension.stats",
  "Identity.dropped",
  "Identity.from",
  "DataProofs.dropped",
]);

/**
 * Reasons after which a member still acts: it accepts the rest of the message, answers that it does not take part, or
 * waits for another member to confirm the message.
 */
const withEffect: ReadonlySet<string> = new Set([
  "aggregates: unknown",
  "aggregates: unconfirmed",
  "counters: gap",
  "counters: own",
  ...[
    "delta-gap",
    "unknown-owner",
    "generation-ahead",
    "too-many-keys",
    "too-many-bytes",
    "clock-drift",
    "rates-unexpected",
    "beat-unknown",
    "beat-ambiguous",
    "beat-leap",
    "outbox-full",
  ].map((reason) => `state: ${reason}`),
]);
/** Values in the digest of a member: its memory. */
const maxSize = 200_000;
/** After so many inputs the member is replaced, so that each finds a sound pool again. */
const inputsPerMember = 8192;
/** One of so many inputs is compared, because a digest takes longer than an input. */
const checkEvery = 64;

const nothing = () => {};
/** A message of replicated state from a member, without its contents. */
const malformed = Uint8Array.of(MessageType.user, ...new Sealer("node-1").seal(Uint8Array.of(stateMessageType)));

/** One member for several targets. */
export class FuzzedMember {
  readonly #scene: Scene;
  readonly #random: Random;
  readonly #out: Transmit = { buffer: new Uint8Array(65_507), length: 0, to: { address: "", port: 0 } };
  #member: ExtendedSerf;
  #now: number;
  #inputs = 0;
  /** Streams that the member has opened and that wait for a reply. */
  #streams: number[] = [];
  /** Messages in the current input that the codec has passed on, and those that it has refused. */
  #delivered = 0;
  #undelivered = 0;
  readonly #counter: PacketSink;
  /** Describe what a refused input has changed. Slow. */
  explains = false;
  largest = 0;
  /** Refused inputs whose effect was compared. */
  compared = 0;
  readonly drops: Record<string, number> = {};

  constructor(scene: Scene, random: Random) {
    this.#scene = scene;
    this.#random = random;
    const count = () => {
      this.#delivered++;
    };
    this.#counter = {
      onPing: count,
      onIndirectPing: count,
      onAck: count,
      onNack: count,
      onSuspect: count,
      onDead: count,
      onAlive: count,
      onUser: count,
      onDrop: () => {
        this.#undelivered++;
      },
    };
    this.#member = scene.member();
    this.#now = scene.now;
    this.#drain();
  }

  /** @param mode for the names of the targets */
  targets(mode: string): readonly Target[] {
    const { recorded } = this.#scene;
    const target = (name: string, seeds: readonly Uint8Array[], run: (input: Uint8Array) => void): Target => ({
      name: `${mode} member: ${name}`,
      seeds,
      run: (input) => {
        this.#begin();
        if (this.#random.below(checkEvery) === 0) this.#compare(() => run(input));
        else run(input);
        this.#drain();
      },
      examine: (input) => {
        this.#begin();
        this.#compare(() => run(input));
        this.#drain();
      },
    });
    return [
      target("packets", recorded.packets, (input) => this.#packet(input)),
      target("streams", recorded.requests, (input) => this.#request(input)),
      target("replies", recorded.replies, (input) => this.#reply(input)),
    ];
  }

  #begin(): void {
    if (++this.#inputs % inputsPerMember === 0) {
      const { size } = digester.digest(this.#member);
      this.largest = Math.max(this.largest, size);
      if (size > maxSize) throw new Violation(`the member has grown to ${size} values`);
      for (const [reason, count] of Object.entries(this.#allDrops()))
        this.drops[reason] = (this.drops[reason] ?? 0) + count;
      this.#member = this.#scene.member();
      this.#now = this.#scene.now;
      this.#streams = [];
      this.#drain();
      takeRuns(nothing);
    }
    if (this.#random.below(8) !== 0) return;
    this.#now = Math.max(this.#now, Math.min(this.#now + 200, this.#member.nextDeadline()));
    this.#member.handleTimeout(this.#now);
    this.#drain();
  }

  #packet(input: Uint8Array): void {
    this.#delivered = 0;
    this.#undelivered = 0;
    this.#member.codec.openPacket(input, this.#counter);
    // Signed claims are accepted or refused one by one.
    if (this.#delivered === 1) this.#delivered = Math.max(1, claimsIn(input));
    this.#member.handlePacket(this.#peer(), input, this.#now);
  }

  #request(input: Uint8Array): void {
    const reader = this.#member.codec.streamReader(true);
    const message = reader.push(input) ?? reader.end();
    // The entries of a push/pull are accepted or refused one by one.
    this.#delivered = "type" in message ? (message.type === 6 ? 2 : 1) : 0;
    this.#undelivered = 0;
    if ("type" in message) this.#member.handleStreamRequest(this.#peer(), message, this.#now);
    else this.#member.handleStreamRequestError(this.#peer(), message.error, this.#now);
  }

  #reply(input: Uint8Array): void {
    const reader = this.#member.codec.streamReader(false);
    const message = reader.push(input) ?? reader.end();
    this.#delivered = 2; // The end of an exchange is always an effect.
    const id = this.#streams.shift();
    if (id === undefined) return;
    if ("type" in message) this.#member.handleStreamReply(id, message, this.#now);
    else this.#member.handleStreamEnd(id, message.error, this.#now);
  }

  #peer(): Endpoint {
    const { peers } = this.#scene;
    return peers[this.#random.below(peers.length)]!;
  }

  /** Runs an input. If it was refused, the member must be as before. */
  #compare(run: () => void): void {
    // Work that is due is also done when any packet arrives, such as this malformed one.
    this.#member.handleTimeout(this.#now);
    this.#member.handlePacket(this.#peer(), malformed, this.#now);
    this.#drain();
    const drops = this.#allDrops();
    const before = digester.digest(this.#member).hash;
    const values = this.explains ? digester.values(this.#member) : undefined;
    run();
    // Events of refused messages are reports for people.
    this.#pollEvents();
    const reasons = Object.entries(this.#allDrops()).flatMap(([reason, n]) => (n > (drops[reason] ?? 0) ? reason : []));
    const isMixed = this.#delivered > 1 || (this.#delivered === 1 && this.#undelivered > 0);
    const isRefused = this.#delivered === 0 || reasons.length > 0;
    if (isMixed || !isRefused || reasons.some((reason) => withEffect.has(reason))) return;
    this.compared++;
    if (digester.digest(this.#member).hash === before) return;
    const changes = values ? changesOf(values, digester.values(this.#member)) : this.#changesOfNew(run);
    throw new Violation(`refused (${reasons.join(", ")}), but changed:\n  ${changes.slice(0, 12).join("\n  ")}`);
  }

  /** What the input changes in a new member: most often the same. */
  #changesOfNew(run: () => void): readonly string[] {
    this.#member = this.#scene.member();
    this.#now = this.#scene.now;
    this.#streams = [];
    this.#drain();
    const before = digester.values(this.#member);
    run();
    this.#pollEvents();
    return ["(in a new member; --explain shows it in this one)", ...changesOf(before, digester.values(this.#member))];
  }

  #allDrops(): Readonly<Record<string, number>> {
    return { ...this.#member.swim.counters.drops, ...this.#member.extensionDrops() };
  }

  /** What a driver does after each call. */
  #drain(): void {
    const member = this.#member;
    while (member.pollTransmit(this.#out));
    for (let stream = member.pollStream(); stream; stream = member.pollStream()) {
      if (member.streamPayload(stream.id, this.#now) === undefined) continue;
      if (stream.reply && this.#streams.length < 100) this.#streams.push(stream.id);
      else member.handleStreamEnd(stream.id, undefined, this.#now);
    }
    while (member.pollStreamClose() !== undefined);
    this.#pollEvents();
  }

  #pollEvents(): void {
    while (this.#member.pollEvent() !== undefined);
  }
}

/** Number of signed claims or revocations in a packet with a single message. */
function claimsIn(packet: Uint8Array): number {
  const body = openEnvelope(packet.subarray(1))?.body;
  const message = body?.[0] === claimMessageType ? decodeClaimMessage(body) : undefined;
  if (message === undefined) return 0;
  return "claims" in message ? message.claims.length : "revocations" in message ? message.revocations.length : 1;
}

function changesOf(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): readonly string[] {
  const paths = new Set([...before.keys(), ...after.keys()]);
  return [...paths]
    .filter((path) => before.get(path) !== after.get(path))
    .map((path) => `${path}: ${before.get(path)?.slice(0, 80)} -> ${after.get(path)?.slice(0, 80)}`);
}
