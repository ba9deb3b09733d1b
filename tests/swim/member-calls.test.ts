/** Tests the functions of `Swim` that programs and drivers call: leaves, checks, proven claims, and the times of wake-ups. */
import { describe, expect, it } from "vitest";
import { localConfig, MessageType, type PacketMessage, Rng, type SwimConfig } from "../../packages/core/src/index.ts";
import { createCodec } from "../../packages/wire/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

const about = { incarnation: 1, node: "n2" };
const from = { address: "127.0.0.2", port: 7946 };
/** Receives a message without reading what the machine sends then, which takes too long for thousands of messages. */
const handle = ({ swim, codec }: Solo, message: PacketMessage) => swim.handlePacket(from, codec.encode(message), 0);
/** Adds the members m0, m1 … */
const meetMany = (solo: Solo, count: number) => {
  for (let i = 0; i < count; i++)
    handle(solo, aliveOf(2, { node: `m${i}`, addr: Uint8Array.of(127, 1, i >> 8, i & 255) }));
};

it("a member without others has left at once", () => {
  const solo = new Solo();
  solo.swim.leave(0);
  solo.drain();
  expect(solo.events.map(({ type }) => type).filter((type) => type !== "evidence")).toEqual([
    "member-leave",
    "left-pool",
  ]);
  solo.advance(10_000);
  expect(solo.eventsOf("left-pool")).toHaveLength(1);
});

it("a member that has left does not come back when it is healthy again", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  solo.meet(2);
  solo.swim.setHealthy(false);
  solo.receive({ type: MessageType.suspect, incarnation: 1, node: "me", from: "n2" });
  solo.swim.setHealthy(false);
  solo.swim.leave(0);
  solo.swim.setHealthy(true);
  solo.drain();
  expect(solo.swim.local()).toMatchObject({ state: "left", incarnation: 1 });
});

it.each<[string, (solo: Solo) => unknown]>([
  ["join", ({ swim }) => swim.join(from, 5000)],
  ["accuse", ({ swim }) => swim.accuse("n2", { phi: 9, silentMs: 1 }, 5000)],
  ["reportObserved", ({ swim }) => swim.reportObserved("n2", 1, false, 5000)],
  ["noteObserved", ({ swim }) => swim.noteObserved("refused", "n2", 1, ["n3"], 5000)],
  ["noteRevoked", ({ swim }) => swim.noteRevoked("n2", 1, 5000)],
  ["handleSendFailure", ({ swim }) => swim.handleSendFailure(from, 5000)],
  ["syncSoon", ({ swim }) => swim.syncSoon(5000)],
  ["sendUsers", ({ swim }) => swim.sendUsers(["n2"], [new Uint8Array(1)], 5000)],
  ["sendUserStream", ({ swim }) => swim.sendUserStream(from, new Uint8Array(1), 5000)],
  ["updateMeta", ({ swim }) => swim.updateMeta(new Uint8Array(1), 5000)],
  ["setAddress", ({ swim }) => swim.setAddress(Uint8Array.of(127, 0, 0, 9), 5000)],
  ["applyProven", ({ swim }) => swim.applyProven(aliveOf(3), 5000)],
  ["acceptsStream", ({ swim }) => swim.acceptsStream(from, 5000)],
])("%s notices that the process did not run before the call", (_, call) => {
  const solo = new Solo();
  solo.meet(2);
  call(solo);
  expect(solo.swim.counters.stalls).toBe(1);
  expect(solo.swim.why("me")).toContainEqual(expect.objectContaining({ type: "stalled", at: 5000 }));
});

it("streams begin with the label of the pool", () => {
  const { swim } = new Solo({ probeIntervalMs: 0 }, { codec: createCodec({ label: "blue" }) });
  swim.join(from, 0);
  swim.sendUserStream(from, Uint8Array.of(1), 0);
  const { name, vsn, meta } = swim.local();
  // This causes a ping over TCP.
  const elsewhere = { name, vsn, meta, incarnation: 1, addr: Uint8Array.of(127, 0, 0, 9), port: 7946, state: 0 };
  const request = { type: MessageType.pushPull, join: false, nodes: [elsewhere], userState: new Uint8Array(0) };
  swim.handleStreamRequest(from, request, 0);
  const heads = [1, 2, 3].map(() => {
    const stream = swim.pollStream()!;
    return [stream.kind, ...swim.streamPayload(stream.id, 0)!.subarray(0, 6)];
  });
  const label = [244, 4, ...Buffer.from("blue")];
  expect(heads).toEqual(["push-pull", "user", "ping"].map((kind) => [kind, ...label]));
});

describe("the answer to a check", () => {
  const answerTo = (solo: Solo, i: number) =>
    solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(MessageType.ping)[i]!.seqNo, payload: null });

  it("is known until the next one, and late acks of earlier checks do not count", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.now = 10;
    solo.swim.check("n2", solo.now);
    solo.drain();
    answerTo(solo, 0);
    solo.advance(4990);
    solo.swim.check("n2", solo.now);
    solo.drain();
    answerTo(solo, 0);
    expect([solo.swim.answeredAt("n2"), solo.swim.counters.drops]).toEqual([10, { "unknown-ack": 1 }]);
    answerTo(solo, 1);
    expect(solo.swim.answeredAt("n2")).toBe(5000);
  });

  it("is known for 1024 members: the one that was checked first is forgotten", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    meetMany(solo, 1025);
    for (let i = 0; i < 1025; i++) solo.swim.check(`m${i}`, 0);
    solo.drain();
    for (const i of [0, 1, 1024]) answerTo(solo, i);
    const times = ["m0", "m1", "m1024"].map((name) => solo.swim.answeredAt(name));
    expect(times).toEqual([Number.NEGATIVE_INFINITY, 0, 0]);
  });
});

it("pings are numbered from a random start, so that others cannot guess their acks", () => {
  const numbersOf = (seed: number) => {
    const solo = new Solo({ probeIntervalMs: 0 }, { rng: new Rng(seed) });
    for (const n of [2, 3]) {
      solo.meet(n);
      solo.swim.check(`n${n}`, 0);
    }
    solo.drain();
    return solo.sentOf(MessageType.ping).map(({ seqNo }) => seqNo);
  };
  const [first, second] = [numbersOf(1), numbersOf(2)];
  expect([first[1]! - first[0]!, second[1]! - second[0]!]).toEqual([1, 1]);
  expect(Math.abs(first[0]! - second[0]!)).toBeGreaterThan(1000);
});

it("4096 failed members are remembered for attempts to reach them again, the latest ones", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  meetMany(solo, 4097);
  for (let i = 0; i < 4097; i++) handle(solo, { type: MessageType.dead, incarnation: 1, node: `m${i}`, from: "x" });
  expect(solo.swim.inspect().lost).toBe(4096);
  const lostAfter = (forgotten: string) => {
    solo.swim.forget(forgotten);
    return solo.swim.inspect().lost;
  };
  expect([lostAfter("m0"), lostAfter("m1"), lostAfter("m4096")]).toEqual([4096, 4095, 4094]);
});

it("claims that were proven in another way count like received ones", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  solo.swim.applyProven(aliveOf(2), 0);
  expect(solo.swim.member("n2")?.state).toBe("alive");
  solo.swim.applyProven({ type: MessageType.dead, ...about, from: "n2" }, 0);
  expect(solo.swim.member("n2")?.state).toBe("left");
});

const moved = { meta: Uint8Array.of(7), vsn: Uint8Array.of(1, 5, 3, 0, 0, 0) };

it.each([
  [
    "moves there if it is suspected within ten seconds",
    9_999,
    { state: "alive", endpoint: { address: "127.0.0.9" }, ...moved },
  ],
  ["stays where it is after that", 10_000, { state: "suspect", endpoint: { address: "127.0.0.2" } }],
])("a member that another address claims %s", (_, ms, expected) => {
  const solo = new Solo({ probeIntervalMs: 0 });
  solo.meet(2);
  solo.receive(aliveOf(9, { node: "n2", incarnation: 3, ...moved }));
  expect(solo.swim.member("n2")).toMatchObject({ state: "alive", endpoint: { address: "127.0.0.2" } });
  solo.meet(4, { meta: Uint8Array.of(9), vsn: Uint8Array.of(2, 2, 2, 2, 2, 2) });
  solo.advance(ms);
  solo.receive({ type: MessageType.suspect, ...about, from: "n3" });
  expect(solo.swim.member("n2")).toMatchObject(expected);
});

describe("this member's name at another address", () => {
  it("is in use if the process there answers over TCP only", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    const { name, vsn, meta } = solo.swim.local();
    const entry = { name, vsn, meta, incarnation: 1, addr: Uint8Array.of(127, 0, 0, 9), port: 7946, state: 0 };
    const request = { type: MessageType.pushPull, join: false, nodes: [entry], userState: new Uint8Array(0) };
    solo.swim.handleStreamRequest(from, request, 0);
    solo.drain();
    const [ping] = solo.streams;
    expect(ping).toMatchObject({ kind: "ping", to: { address: "127.0.0.9" }, timeoutMs: 500 });
    const { seqNo } = solo.sentOf(MessageType.ping)[0]!;
    solo.swim.handleStreamReply(ping!.id, { type: MessageType.ack, seqNo, payload: null }, 10);
    solo.advance(5000);
    expect(solo.eventsOf("conflict")).toMatchObject([{ own: true, address: "127.0.0.9" }]);
    expect(solo.streams).toHaveLength(1);
  });

  it("is not claimed any more by a stream that opens after this member's leave", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.swim.setAddress(Uint8Array.of(127, 0, 0, 33), 0);
    solo.swim.leave(0);
    solo.drain();
    expect(solo.streams).toMatchObject([{ kind: "push-pull" }]);
    expect(solo.swim.streamPayload(solo.streams[0]!.id, 0)).toBeUndefined();
    expect(solo.swim.inspect().exchanges).toBe(0);
  });
});

describe("a driver may delay a wake-up", () => {
  const quiet: Partial<SwimConfig> = { probeIntervalMs: 0 };
  const slackOf = (config: Partial<SwimConfig>, act: (solo: Solo) => void = () => {}) => {
    const solo = new Solo(config);
    // The first alive message of this member waits for others.
    solo.advance(1000);
    act(solo);
    return Math.round(solo.swim.latestDeadline() - solo.swim.nextDeadline());
  };
  const local = { probeTimeoutMs: localConfig.probeTimeoutMs, gossipIntervalMs: localConfig.gossipIntervalMs };
  const silent = { gossipIntervalMs: 0 };
  const suspect = (solo: Solo) => {
    solo.meet(2);
    solo.receive({ type: MessageType.suspect, ...about, from: "n3" });
  };
  const fill = (solo: Solo) => {
    solo.meet(2);
    for (let i = 0; i < 3; i++) solo.swim.broadcastUser(new Uint8Array(1000), 2, solo.now);
  };

  it.each<[string, number, number, Partial<SwimConfig>, ((solo: Solo) => void)?]>([
    ["a probe", 200, 80, {}],
    ["a state exchange", 200, 80, { ...quiet, pushPullIntervalMs: 30_000 }],
    ["a gossip round", 20, 10, quiet, (solo) => solo.meet(2)],
    ["a part of a backlog", 4, 2, quiet, fill],
  ])("for %s by %i ms, with the local profile by %i ms", (_, lan, same, config, act) => {
    expect([slackOf(config, act), slackOf({ ...local, ...config }, act)]).toEqual([lan, same]);
  });

  it("for the end of a suspicion by 25 ms, with the local profile by 10 ms", () => {
    const timeouts = [
      { ...quiet, ...silent },
      { ...local, ...quiet, ...silent },
    ];
    expect(timeouts.map((config) => slackOf({ ...config, suspicionMult: 4 }, suspect))).toEqual([25, 10]);
  });

  it("and by half a probe timeout more, before that counts as a stall of the process", () => {
    const stallsAfter = (ms: number) => {
      const solo = new Solo();
      solo.advance(1000);
      solo.swim.handleTimeout(solo.swim.latestDeadline() + ms);
      return solo.swim.counters.stalls;
    };
    expect([stallsAfter(250), stallsAfter(250.1)]).toEqual([0, 1]);
  });
});

it("late wake-ups do not make probes rarer", () => {
  const solo = new Solo();
  for (let n = 2; n < 12; n++) solo.meet(n);
  while (solo.now < 200_000) {
    solo.now = solo.swim.latestDeadline();
    solo.swim.handleTimeout(solo.now);
    solo.drain();
    for (const { seqNo } of solo.sentOf(MessageType.ping)) {
      solo.swim.handlePacket(from, solo.codec.encode({ type: MessageType.ack, seqNo, payload: null }), solo.now);
    }
    solo.forget();
  }
  // One a second. With 200 ms between the end of an interval and the next one there would be 167.
  expect(solo.swim.counters.probes).toBeGreaterThan(190);
  expect(solo.swim.counters.probes).toBeLessThan(210);
});

describe("a member of an old version of memberlist", () => {
  const probed = (protocolMax: number) => {
    const solo = new Solo();
    const vsn = Uint8Array.of(1, protocolMax, 2, 0, 0, 0);
    for (const n of [2, 3]) solo.meet(n, { vsn });
    solo.advanceUntil(() => solo.sentOf(MessageType.indirectPing).length > 0);
    solo.advance(100);
    return [solo.streams.length, solo.sentOf(MessageType.indirectPing)[0]!.nack];
  };

  it.each([
    [2, 0, false],
    [3, 1, false],
    [4, 1, true],
  ])("with protocol %i gets %i pings over TCP, and is asked for nacks: %s", (protocolMax, ...expected) => {
    expect(probed(protocolMax)).toEqual(expected);
  });

  it.each([
    ["no address", null, 7946],
    ["no port", Uint8Array.of(127, 0, 0, 9), 0],
  ])("that names %s in its ping is answered at the source of the packet", (_, sourceAddr, sourcePort) => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.receive({ type: MessageType.ping, seqNo: 7, node: "me", sourceAddr, sourcePort, sourceNode: "" }, from);
    expect(solo.sent.map(({ to }) => to)).toEqual(["127.0.0.2:7946"]);
  });
});

it("a member without others has nothing to wait for, and changes of its metadata are done at once", () => {
  const solo = new Solo({ probeIntervalMs: 0, settleIntervalMs: 1000 });
  solo.advance(500);
  expect(solo.swim.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  const id = solo.swim.updateMeta(Uint8Array.of(1), solo.now);
  solo.drain();
  expect(solo.eventsOf("broadcast-done")).toEqual([{ type: "broadcast-done", id }]);
  solo.meet(2);
  solo.advance(5000);
  expect(solo.eventsOf("broadcast-done")).toHaveLength(1);
});

describe("new metadata", () => {
  const meta = Uint8Array.of(1, 2);

  it("is announced with the next incarnation, which is done after its last transmission", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    const id = solo.swim.updateMeta(meta, 0);
    solo.drain();
    expect(solo.eventsOf("broadcast-done")).toEqual([]);
    solo.advance(5000);
    expect(solo.eventsOf("broadcast-done")).toEqual([{ type: "broadcast-done", id }]);
    expect(solo.sentOf(MessageType.alive).filter(({ node }) => node === "me")[0]).toMatchObject({
      incarnation: 2,
      meta,
    });
  });

  it("of an unhealthy member ends a suspicion of others, so it need not refute later", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.swim.setHealthy(false);
    solo.receive({ type: MessageType.suspect, incarnation: 1, node: "me", from: "n2" });
    solo.swim.updateMeta(meta, 0);
    solo.swim.setHealthy(true);
    expect(solo.swim.local()).toMatchObject({ incarnation: 2, meta });
  });

  it("of a leaving member is not announced", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.swim.leave(0);
    const id = solo.swim.updateMeta(meta, 0);
    solo.drain();
    expect(solo.eventsOf("broadcast-done")).toEqual([{ type: "broadcast-done", id }]);
    expect(solo.swim.local()).toMatchObject({ state: "left", incarnation: 1, meta: new Uint8Array(0) });
  });
});

it("the time of the last state exchange, started by either side; refused ones do not count", () => {
  const solo = new Solo({ probeIntervalMs: 0 }, { acceptMerge: (nodes) => (nodes.length > 0 ? "no" : undefined) });
  const { name: _, ...rest } = solo.swim.local();
  const other = { ...rest, name: "n2", state: 0 };
  const state = (nodes: (typeof other)[]) =>
    ({ type: MessageType.pushPull, join: true, nodes, userState: new Uint8Array(0) }) as const;
  const after = (at: number, exchange: () => void) => {
    solo.now = at;
    exchange();
    solo.drain();
    return solo.swim.exchangedAt;
  };
  const join = (nodes: (typeof other)[]) => () => {
    solo.swim.join(from, solo.now);
    solo.drain();
    solo.swim.handleStreamReply(solo.streams.pop()!.id, state(nodes), solo.now);
  };
  const accept = (nodes: (typeof other)[]) => () => solo.swim.handleStreamRequest(from, state(nodes), solo.now);
  expect([
    after(100, join([other])),
    after(200, join([])),
    after(300, accept([other])),
    after(400, accept([])),
  ]).toEqual([0, 200, 200, 400]);
});
