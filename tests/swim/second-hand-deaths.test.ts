/** Deaths that a node learns from a peer's list, or after a partition (`second-hand-deaths.ts`). */
import { describe, expect, it } from "vitest";
import { MemberState, MessageType, type PushPull, type SwimOptions } from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

/** A node that knows the members from n2 on. */
function node(options: Partial<SwimOptions> = {}, peers = 30) {
  const solo = new Solo({ settleIntervalMs: 1000 }, options);
  for (let n = 2; n < 2 + peers; n++) solo.meet(n);
  return solo;
}

const stateOf = (solo: Solo) => solo.swim.member("n3")?.state;
const accuse = (solo: Solo, type: typeof MessageType.suspect | typeof MessageType.dead, name: string) =>
  solo.receive({ type, node: name, incarnation: 1, from: "n2" });

/** A peer sends its list, in which n3 is dead. */
function listDead(solo: Solo, incarnation = 1): void {
  const nodes = [{ ...aliveOf(3), name: "n3", incarnation, state: MemberState.dead }];
  const list = { type: MessageType.pushPull, join: false, nodes, userState: new Uint8Array(0) };
  solo.swim.handleStreamRequest({ address: "127.0.0.2", port: 50_000 }, list, solo.now);
  solo.drain();
}

/** Lets time pass. All members but n3 answer pings; n3 answers by the given path. */
function run(solo: Solo, ms: number, path?: "udp" | "tcp"): void {
  for (const end = solo.now + ms; solo.now < end; solo.advance(50)) {
    for (const message of solo.sent.splice(0).flatMap(({ messages }) => messages)) {
      if (message.type === MessageType.ping && (message.node !== "n3" || path === "udp"))
        solo.receive({ type: MessageType.ack, seqNo: message.seqNo, payload: null });
    }
    if (path !== "tcp") continue;
    for (const { id } of solo.streams.splice(0).filter(({ kind }) => kind === "ping")) {
      const ping = solo.codec.streamReader(true).push(solo.swim.streamPayload(id, solo.now)!);
      if (ping && "seqNo" in ping)
        solo.swim.handleStreamReply(id, { type: MessageType.ack, seqNo: ping.seqNo, payload: null }, solo.now);
    }
  }
}

const exchanges = (solo: Solo) => solo.streams.splice(0).filter(({ kind }) => kind === "push-pull");

describe("a member that is dead in a peer's list", () => {
  it("is dead at once for a joiner that has only known it as a suspect, which tells no peer", () => {
    const solo = new Solo();
    solo.swim.join({ address: "127.0.0.2", port: 7946 }, 0);
    solo.drain();
    const nodes = [
      { ...aliveOf(2), name: "n2", state: MemberState.alive },
      { ...aliveOf(3), name: "n3", state: MemberState.suspect },
    ];
    const list = { type: MessageType.pushPull, join: true, nodes, userState: new Uint8Array(0) };
    solo.swim.handleStreamReply(solo.streams[0]!.id, list, 0);
    expect(stateOf(solo)).toBe("suspect");
    listDead(solo);
    expect(stateOf(solo)).toBe("dead");
    solo.advance(500);
    expect(solo.sentOf(MessageType.dead)).toEqual([]);
  });

  it.each([
    { ms: 6000, when: "for the shortest suspicion timeout", silentMs: 0 },
    { ms: 4000, when: "for 4 s just after a silence", silentMs: 2000 },
  ])("is dead after unanswered pings $when, and a second list", ({ ms, silentMs }) => {
    const solo = node();
    solo.advance(silentMs);
    listDead(solo);
    run(solo, ms - 50);
    listDead(solo);
    exchanges(solo);
    run(solo, 100);
    expect([stateOf(solo), exchanges(solo).length]).toEqual(["suspect", 1]);
    listDead(solo);
    expect(stateOf(solo)).toBe("dead");
  });

  it.each(["udp", "tcp"] as const)("stays if it answers over %s", (path) => {
    const solo = node();
    for (let i = 0; i < 10; i++) {
      listDead(solo);
      run(solo, 1000, path);
    }
    expect(stateOf(solo)).toBe("suspect");
  });

  it("is pinged anew if the second list comes late, because this node may have been cut off", () => {
    const solo = node();
    listDead(solo);
    run(solo, 9100);
    listDead(solo);
    expect(stateOf(solo)).toBe("suspect");
  });

  it("stays if the list is about an earlier incarnation", () => {
    const solo = node();
    solo.meet(3, { incarnation: 2 });
    solo.receive({ type: MessageType.suspect, node: "n3", incarnation: 2, from: "n2" });
    listDead(solo);
    run(solo, 4100);
    listDead(solo);
    expect(stateOf(solo)).toBe("suspect");
  });

  it("gets the shortest suspicion timeout and three pings if it is protected", () => {
    const guard = { judgeAlive: () => "accepted" as const, believesLeave: () => false, isProtected: () => true };
    const solo = node({ guard });
    const states = [0, 7400, 200].map((ms) => {
      run(solo, ms);
      listDead(solo);
      return stateOf(solo);
    });
    expect(states).toEqual(["suspect", "suspect", "dead"]);
  });
});

it.each([
  { suspects: 1, path: undefined, states: ["dead", "dead"] },
  { suspects: 2, path: undefined, states: ["suspect", "dead"] },
  { suspects: 2, path: "udp", states: ["suspect", "suspect"] },
  { suspects: 2, path: "tcp", states: ["suspect", "suspect"] },
  { suspects: 10, path: "udp", states: ["suspect", "suspect"] },
] as const)("a dead message after $suspects suspicions, with answers by $path: $states", (given) => {
  const solo = node();
  for (let n = 0; n < given.suspects; n++) accuse(solo, MessageType.suspect, `n${10 + n}`);
  accuse(solo, MessageType.dead, "n3");
  const first = stateOf(solo);
  run(solo, 1050, given.path);
  expect([first, stateOf(solo)]).toEqual(given.states);
});

it.each([
  { suspects: ["n4"], ms: 2500, state: "suspect" },
  { suspects: ["n4", "n3"], ms: 2500, state: "suspect" },
  { suspects: ["n3"], ms: 500, state: "suspect" },
  { suspects: ["n3"], ms: 2500, state: "dead" },
])("in a pool of five, a dead message about n3, $ms ms after suspicions of $suspects: $state", (given) => {
  const solo = node({}, 4);
  for (const name of given.suspects) accuse(solo, MessageType.suspect, name);
  run(solo, given.ms);
  accuse(solo, MessageType.dead, "n3");
  expect(stateOf(solo)).toBe(given.state);
});

describe("among many suspects", () => {
  const suspectMany = (solo: Solo) => {
    for (let n = 10; n < 25; n++) accuse(solo, MessageType.suspect, `n${n}`);
  };

  it("a node verifies deaths without connections", () => {
    const solo = node();
    suspectMany(solo);
    for (let n = 3; n < 25; n++) accuse(solo, MessageType.dead, `n${n}`);
    solo.advance(1050);
    expect(solo.swim.aliveCount).toBe(9);
    // The node's regular probe may fall back to TCP.
    expect(solo.streams.filter(({ kind }) => kind === "ping").length).toBeLessThanOrEqual(1);
  });

  it("a member that is known to answer only over TCP survives a dead message", () => {
    const solo = node();
    // One round of probes.
    run(solo, 35_000, "tcp");
    suspectMany(solo);
    accuse(solo, MessageType.dead, "n3");
    run(solo, 1050, "tcp");
    expect(stateOf(solo)).toBe("suspect");
  });
});

describe("a node exchanges lists", () => {
  /** A node whose early exchanges after the joins are over. */
  function settled() {
    const solo = node();
    run(solo, 3000, "udp");
    exchanges(solo);
    return solo;
  }

  it("with the first member that it hears after a silence, and not while it hears members", () => {
    const solo = settled();
    run(solo, 10_000, "udp");
    expect(exchanges(solo)).toEqual([]);
    solo.advance(2000);
    const source = { sourceAddr: null, sourcePort: 0, sourceNode: "n9" };
    solo.receive({ type: MessageType.ping, seqNo: 1, node: "me", ...source }, { address: "127.0.0.9", port: 7946 });
    solo.advance(1);
    expect(exchanges(solo).map(({ to }) => to.address)).toEqual(["127.0.0.9"]);
  });

  it("if no member confirms its suspicion", () => {
    const solo = settled();
    solo.swim.reportObserved("n3", 1, false, solo.now);
    run(solo, 4000);
    expect(exchanges(solo)).toHaveLength(1);
  });
});

it.each([
  { silentMs: 0, state: "suspect", listed: true },
  { silentMs: 2000, state: "alive", listed: false },
])("after $silentMs ms of silence, lists carry suspects in both directions: $listed", ({ silentMs, state, listed }) => {
  // The node's own unanswered probes must raise no suspicion.
  const solo = node({ isJudgedElsewhere: () => true });
  accuse(solo, MessageType.suspect, "n4");
  solo.advance(silentMs);
  const nodes = [{ ...aliveOf(3), name: "n3", state: MemberState.suspect }];
  const list = { type: MessageType.pushPull, join: false, nodes, userState: new Uint8Array(0) };
  const { bytes } = solo.swim.handleStreamRequest({ address: "127.0.0.2", port: 50_000 }, list, solo.now);
  const reply = solo.codec.streamReader(false).push(bytes!) as PushPull;
  expect([stateOf(solo), reply.nodes.some(({ name }) => name === "n4")]).toEqual([state, listed]);
});
