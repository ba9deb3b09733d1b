/** Malformed, forged and unexpected messages between capable nodes. Whole pools are in `tests/extensions/mixed-pool.slow.test.ts`. */
import {
  AheadKind,
  aggregateMessageType,
  aheadType,
  channelMessageType,
  counterMessageType,
  type Endpoint,
  envelopeType,
  lanConfig,
  Rng,
} from "@hearsay/core";
import { Identity } from "@hearsay/features/identity/protocol/extension";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { encodeClockNotice } from "@hearsay/features/state/protocol/model/clock-notice";
import type { Extensions } from "@hearsay/mesh/extensions";
import { Capability, capabilitiesOf, capabilityTag } from "@hearsay/mesh/peers/capabilities";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { ReplicaHandoff } from "@hearsay/mesh/transfers/replica-handoff";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { announcedTags, type ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { createCodec } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { openEnvelope, Sealer } from "../../packages/mesh/src/model/envelope.ts";
import { Facade } from "../facade.ts";
import { keyPairOf } from "../identities.ts";

/** Letters that only some settings, or only whole nodes, add. */
const special: readonly string[] = [
  Capability.signatures,
  Capability.revocations,
  Capability.proofs,
  Capability.cuts,
  Capability.levels,
  Capability.bridges,
  Capability.files,
  Capability.zones,
  Capability.wideState,
  Capability.regionState,
  Capability.wideChannels,
  Capability.devices,
  Capability.wideKeys,
  Capability.hosts,
  Capability.dialBack,
];
/** The letters of a member with default settings. */
const all = Object.values(Capability)
  .filter((letter) => !special.includes(letter))
  .join("");
const endpointOf = (name: string): Endpoint => ({ address: "10.0.0.1", port: name.charCodeAt(0) });
const value = Uint8Array.of(1, 2, 3);

/** A machine whose extensions are driven without Serf: the test sets the peers, and takes the packets. */
class Side {
  readonly name: string;
  readonly it: Facade;
  readonly scope: Extensions;
  readonly #events: ExtendedEvent[] = [];
  readonly #packets: { readonly to: Endpoint; readonly bytes: Uint8Array }[] = [];

  constructor(name: string, maxMessageBytes = 1300, more: Partial<ExtensionSettings> = {}) {
    const codec = createCodec({ compression: false });
    const generations = { wallOffsetMs: 1_790_000_000_000, generation: 1, counterGeneration: name.length };
    this.name = name;
    this.it = new Facade({
      name,
      codec,
      addr: Uint8Array.of(10, 0, 0, 1),
      port: 1,
      rng: new Rng(name.length),
      config: { ...lanConfig, maxPacketBytes: Math.max(512, maxMessageBytes + codec.packetOverhead() + 16) },
      extensions: { ...generations, usesPhi: true, crashGraceMs: 0, usesTree: false, ...more },
    });
    this.scope = this.it.scope as Extensions;
    this.it.serf.sendExtension = (to, bytes) => void this.#packets.push({ to, bytes });
    this.it.start(0);
  }

  get events(): ExtendedEvent[] {
    for (let event = this.it.pollEvent(); event; event = this.it.pollEvent()) this.#events.push(event);
    return this.#events;
  }

  get drops(): string[] {
    return Object.entries(this.it.swim.counters.drops).flatMap(([reason, count]) => new Array(count).fill(reason));
  }

  know(...others: Side[]): this {
    for (const { name } of others) this.setPeer({ name, endpoint: endpointOf(name), can: all, alive: true }, 0);
    return this;
  }

  setPeer(peer: CapablePeer, now: number): void {
    this.scope.setPeer(peer.name, peer, now);
  }

  handleTimeout(now: number): void {
    this.scope.now = now;
    this.scope.list.handleTimeout(now);
    this.scope.handoff?.handleTimeout(now);
  }

  packets(): { readonly to: Endpoint; readonly bytes: Uint8Array }[] {
    this.it.run(this.scope.now, () => {});
    return this.#packets.splice(0);
  }

  /** The user message in the bytes of a stream. */
  read(bytes: Uint8Array | undefined, isRequest: boolean): Uint8Array | undefined {
    return bytes && (this.it.codec.streamReader(isRequest).push(bytes) as { payload: Uint8Array }).payload;
  }

  payload(id: number): Uint8Array | undefined {
    return this.read(this.it.streamPayload(id, this.scope.now), true);
  }
}

/** Runs all deadlines of the nodes up to `ms`, and delivers their messages. Returns the message sizes. */
function run(sides: readonly Side[], ms: number, start = 0): number[] {
  const sizes: number[] = [];
  for (let now = start; now < start + ms; now += 20) {
    for (const side of sides) {
      side.handleTimeout(now);
      for (const { to, bytes } of side.packets()) {
        sizes.push(bytes.length);
        const target = sides.find(({ name }) => endpointOf(name).port === to.port);
        target?.scope.handleMessage(bytes, endpointOf(side.name), now);
        // They are only borrowed: a machine that keeps them has others now.
        bytes.fill(0xee);
      }
    }
  }
  return sizes;
}

describe("the envelope", () => {
  it("decodes to the sender and the body, for names up to 255 bytes", () => {
    for (const name of ["a", "ä".repeat(127), "n".repeat(255)]) {
      const sealer = new Sealer(name);
      const sealed = sealer.seal(value);
      expect(sealed.length).toBe(sealer.overhead + 3);
      expect(openEnvelope(sealed)).toEqual({ sender: name, body: value });
    }
  });

  it.each([
    ["nothing", []],
    ["its type alone", [envelopeType]],
    ["another type", [0xe0, 1, 97, 1]],
    ["no name", [envelopeType, 0, 1, 2]],
    ["a name cut short", [envelopeType, 5, 97, 98]],
    ["a name without a body", [envelopeType, 2, 97, 98]],
    ["a name that is no UTF-8", [envelopeType, 2, 0xc3, 0x28, 1]],
  ])("of %s is refused", (_what, bytes) => {
    expect(openEnvelope(Uint8Array.from(bytes))).toBeUndefined();
    const side = new Side("a");
    side.scope.handleMessage(Uint8Array.from(bytes), endpointOf("b"), 0);
    // Serf gets the streams with other first bytes.
    const isOurs = side.scope.handleRequest(Uint8Array.from(bytes), endpointOf("b"), 0) !== undefined;
    expect([isOurs, side.drops]).toEqual([
      bytes[0] === envelopeType,
      new Array(isOurs ? 2 : 1).fill("extension-malformed"),
    ]);
  });
});

describe("a message", () => {
  it("of a non-member, with this node's name as sender, or of an unknown type, is dropped and counted", () => {
    const side = new Side("a").know(new Side("b"));
    const from = endpointOf("b");
    side.scope.handleMessage(new Sealer("stranger").seal(Uint8Array.of(0xe0)), from, 0);
    side.scope.handleMessage(new Sealer("a").seal(Uint8Array.of(0xe0)), from, 0);
    for (const type of [0x00, 0xe1, 0xe2, 0xff])
      side.scope.handleMessage(new Sealer("b").seal(Uint8Array.of(type)), from, 0);
    side.scope.handleRequest(new Sealer("b").seal(Uint8Array.of(0xe9)), from, 0);
    expect(side.drops).toEqual([
      ...new Array(2).fill("extension-stranger"),
      ...new Array(5).fill("extension-unknown-type"),
    ]);
    expect(side.packets()).toEqual([]);
  });

  it.each([
    ["no message", [0, 0]],
    ["further writes in place of a message", [0, 0, aheadType, 0, 0, 0xe0]],
    ["a block that is cut short", [0, 9, aheadType]],
    ["a head that is cut short", [0, 3, aheadType, AheadKind.clock, 0, 0, 0, 0xe0]],
    ["a clock that is cut short", [0, 6, aheadType, AheadKind.clock, 0, 0, 0, 1, 0, 0, 0xe0]],
    ["counts that are none", [0, 6, aheadType, AheadKind.counts, 0, 0, 0, 1, 0, 0, 0xe0]],
    ["a deletion that is cut short", [0, 6, aheadType, AheadKind.openDeletions, 0, 0, 0, 1, 0, 0, 0xe0]],
  ])("with preceding writes and %s is dropped and counted", (_what, bytes) => {
    const side = new Side("a").know(new Side("b"));
    side.scope.handleMessage(new Sealer("b").seal(Uint8Array.of(aheadType, ...bytes)), endpointOf("b"), 0);
    expect([side.drops, side.packets()]).toEqual([["extension-malformed"], []]);
  });

  it("is answered at the member's address, not at the packet's source, which may be forged", () => {
    const [a, b] = [new Side("a"), new Side("b")];
    a.know(b);
    b.know(a);
    a.it.state.set("k", value, 0);
    b.handleTimeout(2000);
    const [opening] = b.packets();
    a.scope.handleMessage(opening!.bytes, { address: "192.0.2.1", port: 9 }, 2000);
    const answers = a.packets();
    expect(answers.length).toBeGreaterThan(0);
    for (const { to } of answers) expect(to).toEqual(endpointOf("b"));
  });

  it("by thousands: causes at most one answer each, and a bounded queue", () => {
    const side = new Side("a").know(new Side("b"));
    side.it.state.set("k", value, 0);
    const other = new Side("b").know(side);
    other.handleTimeout(2000);
    const [opening] = other.packets();
    for (let i = 0; i < 5000; i++) side.scope.handleMessage(opening!.bytes, undefined, 0);
    expect(side.packets().length).toBeLessThanOrEqual(1024);
    expect(side.it.state.counters.drops.get("outbox-full")).toBeGreaterThan(3000);
  });
});

describe("two capable members", () => {
  it.each([
    ["a name of 255 bytes", "n".repeat(255), 1300],
    ["packets of 600 bytes", "b", 600],
    ["packets too small for what a machine needs", "n".repeat(255), 300],
  ])("with %s become equal", (_what, name, maxMessageBytes) => {
    const a = new Side("a", maxMessageBytes);
    const b = new Side(name, maxMessageBytes);
    a.know(b);
    b.know(a);
    for (let k = 0; k < 40; k++) a.it.state.set(`key ${k}`, new Uint8Array(100).fill(k), 0);
    for (let k = 0; k < 40; k++) b.it.state.setShared(`key ${k}`, new Uint8Array(100).fill(k), 0);
    for (let k = 0; k < 40; k++) a.it.counters.add(`counter ${k}`, k);
    const sizes = run([a, b], 60_000);
    expect(b.it.state.entries("a")).toHaveLength(40);
    expect(a.it.state.sharedEntries()).toHaveLength(40);
    expect(b.it.counters.value("counter 39")).toBe(39n);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(Math.max(maxMessageBytes, 512 + 2 + name.length));
    expect([...a.drops, ...b.drops]).toEqual([]);
  });
});

function handOver({ scope }: Side, to: Side): ReplicaHandoff {
  const heirs = {
    living: () => [scope.peers.find(to.name)!],
    areExpected: () => false,
    roundTripMs: () => undefined,
    dial() {},
  };
  scope.handoff = new ReplicaHandoff(scope.list.data, heirs, scope.lateness);
  scope.handoff.start(30_000);
  return scope.handoff;
}

describe("a member that", () => {
  const pair = () => {
    const [a, b] = [new Side("a"), new Side("b")];
    a.know(b);
    b.know(a);
    b.it.state.set("k", value, 0);
    run([a, b], 30_000);
    expect(a.it.state.getOf("b", "k")).toEqual(value);
    return [a, b] as const;
  };

  it("is no longer capable is forgotten, and treated as a non-member", () => {
    const [a, b] = pair();
    a.scope.setPeer("b", undefined, 30_000);
    expect(a.it.state.owners()).toEqual(["a"]);
    expect(a.it.phi("b", 150_000)).toBeUndefined();
    run([a, b], 5000, 30_000);
    expect(a.drops).toContain("extension-stranger");
    expect(a.it.state.getOf("b", "k")).toBeUndefined();
    expect(run([a], 5000, 35_000)).toEqual([]);
  });

  it("no longer supports replicated state sends no heartbeats, and is not suspected for that", () => {
    const [a] = pair();
    expect(a.it.phi("b", 30_000)).toBeDefined();
    a.events.length = 0;
    a.setPeer({ name: "b", endpoint: endpointOf("b"), can: Capability.counters, alive: true }, 30_000);
    run([a], 120_000, 30_000);
    expect(a.events.filter(({ type }) => type === "phi-suspect")).toEqual([]);
    expect(a.it.phi("b", 150_000)).toBeUndefined();
    expect(a.it.state.owners()).toEqual(["a"]);
  });

  it("takes revocations after a quick restart is asked for them", () => {
    const asked: string[] = [];
    const signer = keyPairOf("a") as unknown as Signer;
    const side = new Side("a", 1300, { identity: { signer, mode: "observe", label: "" } });
    side.scope.get(Identity).revocations.onPeer = (name) => void asked.push(name);
    for (const can of [all, all + Capability.revocations, all + Capability.revocations])
      side.setPeer({ name: "b", endpoint: endpointOf("b"), can, alive: true }, 0);
    expect(asked).toEqual(["b"]);
  });

  it("was removed while packets to it waited: those to other members are sent at once", () => {
    const a = new Side("a").know(new Side("b"), new Side("c"));
    for (let i = 0; i < 20; i++) a.it.openAggregate(`load-${i}`, () => 1, 0);
    for (let now = 0; now < 3000; now += 100) a.handleTimeout(now);
    a.scope.setPeer("b", undefined, 3000);
    expect(a.packets().filter(({ to }) => to.port === endpointOf("c").port).length).toBeGreaterThan(10);
    expect(a.packets()).toEqual([]);
  });

  it.each([
    ["a key", (side: Side) => side.it.state.set("k", value, 30_000)],
    ["a shared key", (side: Side) => side.it.state.setShared("k", value, 30_000)],
    ["a counter", (side: Side) => side.it.counters.add("n", 1)],
  ])("takes over %s of a leaving member does so only while it stays itself", (_, write) => {
    for (const isLeaving of [false, true]) {
      const [a, b] = pair();
      write(a);
      const handoff = handOver(a, b);
      if (isLeaving) handOver(b, a);
      run([a, b], 3000, 30_000);
      expect(handoff.isDone).toBe(!isLeaving);
    }
  });

  it("returns at another address gets messages there", () => {
    const [a] = pair();
    const elsewhere = { address: "10.0.0.2", port: 7 };
    a.setPeer({ name: "b", endpoint: endpointOf("b"), can: all, alive: false }, 30_000);
    a.setPeer({ name: "b", endpoint: elsewhere, can: all, alive: true }, 31_000);
    a.handleTimeout(40_000);
    const packets = a.packets();
    expect(packets.length).toBeGreaterThan(0);
    for (const { to } of packets) expect(to).toEqual(elsewhere);
  });
});

describe("a stream", () => {
  const large = new Uint8Array(20_000).fill(7);
  const asked = () => {
    const [a, b] = [new Side("a"), new Side("b")];
    a.know(b);
    b.know(a);
    a.it.state.setShared("large", large, 0);
    let request: ReturnType<Facade["pollStream"]>;
    for (let now = 0; request === undefined && now < 20_000; now += 500) {
      run([a, b], 500, now);
      request = a.it.pollStream();
    }
    return { a, b, request: request! };
  };

  it("carries what fits no packet, by request, reply and a confirmed push", () => {
    const { a, b, request } = asked();
    expect(request.to).toEqual(endpointOf("b"));
    const question = a.payload(request.id)!;
    const answer = b.read(b.scope.handleRequest(question, endpointOf("a"), 20_000)!.bytes, false);
    a.scope.run(20_000, () => a.scope.handleEnd(request.id, answer, 20_000));
    const push = a.it.pollStream()!;
    expect(push.reply).toBe(true);
    expect(b.scope.handleRequest(a.payload(push.id)!, endpointOf("a"), 20_000)?.bytes).toBeDefined();
    expect(b.it.state.getShared("large")?.value.length).toBe(large.length);
    expect(a.payload(request.id)).toBeUndefined();
  });

  it.each([
    ["is refused", (a: Side, id: number) => a.scope.handleEnd(id, undefined, 0)],
    ["is answered with nonsense", (a: Side, id: number) => a.scope.handleEnd(id, value, 0)],
    [
      "is answered by a stranger",
      (a: Side, id: number) => {
        const bytes = new Sealer("stranger").seal(Uint8Array.of(0xe0));
        a.scope.handleEnd(id, bytes, 0);
        expect([a.drops, a.it.pollStream()]).toEqual([["extension-stranger"], undefined]);
      },
    ],
  ])("that %s is over, and another is asked for later", (_what, end) => {
    const { a, b, request } = asked();
    end(a, request.id);
    expect(a.payload(request.id)).toBeUndefined();
    let again: ReturnType<Facade["pollStream"]>;
    for (let now = 20_000; again === undefined && now < 60_000; now += 500) {
      run([a, b], 500, now);
      again = a.it.pollStream();
    }
    expect(again?.id).not.toBe(request.id);
    expect(again?.to).toEqual(endpointOf("b"));
  });
});

describe("the capability tag", () => {
  it("is added to the program's tags, and cannot be overridden", () => {
    expect(announcedTags({ role: "web", [capabilityTag]: "9zz" }, {})).toEqual({
      role: "web",
      [capabilityTag]: `11${all}`,
    });
  });

  it("has the letters of the settings", () => {
    expect(announcedTags({ t: "x" }, { usesPhi: true })[capabilityTag]).toBe(`11${all.replace("q", "")}`);
    expect(announcedTags({ t: "x" }, { detector: "cut" })[capabilityTag]).toContain(Capability.cuts);
  });

  it.each([
    ["2sca", "sca"],
    ["2scaxyz", "scaxyz"],
    ["1", ""],
    ["", ""],
    ["sca", ""],
    ["0sca", ""],
    ["-2sca", ""],
    ["1SCA", ""],
    ["2sca ", ""],
    ["1s\nca", ""],
    ["2sca\n", ""],
    ["1ſca", ""],
    [`1${"s".repeat(63)}`, "s".repeat(63)],
    [`1${"s".repeat(64)}`, ""],
    [`${"9".repeat(60)}s`, "s"],
  ])("%j says %j", (tag, can) => {
    expect(capabilitiesOf({ [capabilityTag]: tag })).toBe(can);
  });

  it("is not read from the prototype of the tags object", () => {
    expect(capabilitiesOf({})).toBe("");
    expect(capabilitiesOf(Object.create({ [capabilityTag]: "2sca" }))).toBe("");
  });
});

it("a member whose shared key expires before it arrives is told how far its clock is behind", () => {
  const [a, b] = [new Side("a"), new Side("b")];
  a.know(b);
  b.know(a);
  a.it.setWallClock(b.it.state.wallAt(0) - 40_000, 0);
  a.it.state.setShared("leader", value, 0, 30_000);
  run([a, b], 5000);
  expect(b.it.extensionDrops()).toMatchObject({ "state: clock-behind": 1 });
  expect(a.events).toContainEqual({ type: "clock-slow", name: "b", behindMs: expect.closeTo(40_000, -3) });
});

describe("a clock that is 10 minutes ahead", () => {
  const write = (fast: Side) => {
    fast.it.setWallClock(1_790_000_600_000, 0);
    fast.it.state.setShared("leader", value, 0);
  };
  const clockEvents = (side: Side) => side.events.filter(({ type }) => type.startsWith("clock"));

  it("is reported on both sides", () => {
    const [a, b] = [new Side("a"), new Side("b")];
    a.know(b);
    b.know(a);
    write(a);
    run([a, b], 5000);
    expect(clockEvents(b)).toEqual([expect.objectContaining({ type: "clock-ahead", writer: "a" })]);
    expect(clockEvents(a)).toEqual([
      { type: "clock-refused", name: "b", endpoint: endpointOf("b"), aheadMs: expect.closeTo(600_000, -3) },
    ]);
    expect([a.drops, b.drops]).toEqual([[], []]);
  });

  it("is not reported if it was corrected before the notice came, or the notice is malformed", () => {
    const a = new Side("a").know(new Side("b"));
    const notice = (body: Uint8Array) => a.scope.handleMessage(new Sealer("b").seal(body), endpointOf("b"), 0);
    notice(encodeClockNotice(1_790_000_000_000 - 1000));
    expect(a.drops).toEqual([]);
    notice(encodeClockNotice(Number.NaN));
    notice(encodeClockNotice(0).subarray(0, 8));
    expect(a.drops).toEqual(["extension-malformed", "extension-malformed"]);
    expect(clockEvents(a)).toEqual([]);
  });
});

it("the traffic of two members is the same at both, and drops are counted by machine", () => {
  const [a, b] = [new Side("a"), new Side("b")];
  a.know(b);
  b.know(a);
  a.it.state.set("k", value, 0);
  b.it.counters.add("n", 1);
  run([a, b], 5000);
  for (const [one, other] of [
    [a.scope.traffic, b.scope.traffic],
    [b.scope.traffic, a.scope.traffic],
  ] as const) {
    expect(one.packetsSent).toBeGreaterThan(3);
    expect([one.packetsSent, one.bytesSent]).toEqual([other.packetsReceived, other.bytesReceived]);
  }
  const before = a.it.extensionDrops();
  for (const type of [counterMessageType, aggregateMessageType, channelMessageType])
    a.scope.handleMessage(new Sealer("b").seal(Uint8Array.of(type, 0xff, 0xff)), endpointOf("b"), 0);
  expect(a.it.extensionDrops()).toEqual({
    ...before,
    "counters: malformed": 1,
    "aggregates: malformed": 1,
    "channels: malformed": 1,
  });
});
