/**
 * Bytes that a forged packet makes a pool send to a third party, for each byte of the packet. The pool has no encryption: otherwise
 * forged packets are dropped unread. SECURITY.md states the highest factors.
 */
import { readFileSync } from "node:fs";
import { type Endpoint, MessageType, type PacketMessage } from "@hearsay/core";
import { expect, it } from "vitest";
import { encodeTreeParts, idOf } from "../../packages/features/src/broadcast-tree/protocol/messages.ts";
import { encodeReports } from "../../packages/features/src/detectors/protocol/crash/messages.ts";
import { encodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import { clockQuestion, encodeClockNotice } from "../../packages/features/src/state/protocol/model/clock-notice.ts";
import { openEnvelope, Sealer } from "../../packages/mesh/src/model/envelope.ts";
import {
  encodeJoin,
  encodeLeave,
  encodeQuery,
  encodeQueryResponse,
  encodeRelay,
  encodeUserEvent,
} from "../../packages/serf/src/model/encode.ts";
import { openAll } from "../../packages/wire/testing/collector.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";

const outsider: Endpoint = { address: "10.9.9.9", port: 7946 };
const attacker: Endpoint = { address: "10.9.9.8", port: 7946 };
const manyCopies = 200;
const text = (length: number) => new Uint8Array(length).fill(65);
const addressOf = (to: Endpoint) => Uint8Array.from(to.address.split("."), Number);

/** A pool of eight with data of all kinds. */
class Scene {
  readonly pool: ExtendedPool;
  /** Receives the forged packets. */
  readonly receiver: ExtendedNode;
  /** A third party in the pool. */
  readonly member: ExtendedNode;
  /** Messages about replicated data that the receiver got, by type. */
  readonly recorded = new Map<number, Uint8Array[]>();
  readonly #sent = new Map<string, number>();
  readonly #atRest = new Map<string, number>();

  constructor(seed: number) {
    this.pool = new ExtendedPool({ seed, size: 8, extensions: identities({ mode: "observe" }) });
    const { pool } = this;
    const { world } = pool;
    world.onPacket = (from, to, packet) => {
      if (packet instanceof Uint8Array && to.address === "10.0.0.2") this.#record(from, packet);
    };
    for (let i = 0; i < 8; i++) {
      const node = pool.add();
      if (i > 0) pool.join(node, pool.nodes[0]!);
      world.run(200);
    }
    this.receiver = pool.nodes[1]!;
    this.member = pool.nodes[2]!;
    world.run(5000);
    for (const [i, node] of pool.nodes.entries()) {
      world.act(node, (machine, now) => {
        machine.setState("own", text(100), now);
        machine.setShared(`key ${i}`, text(100), now);
        machine.addTo("counter", i, now);
        machine.openAggregate("load", () => i, now);
        machine.subscribe("news", new Map(), 0, now);
        machine.publish("news", text(100), now);
      });
      world.run(1000);
    }
    world.onPacket = (_from, { address }, _packet, bytes) =>
      this.#sent.set(address, (this.#sent.get(address) ?? 0) + bytes);
    world.run(10_000);
    for (const [address, bytes] of this.#sent) this.#atRest.set(address, bytes / 10_000);
  }

  #record(from: ExtendedNode, packet: Uint8Array): void {
    for (const message of openAll(from.machine.codec as Parameters<typeof openAll>[0], packet).messages) {
      const type = message.type === MessageType.user ? openEnvelope(message.payload)?.body[0] : undefined;
      if (type !== undefined) this.recorded.set(type, [...(this.recorded.get(type) ?? []), this.encode(message)]);
    }
  }

  /** Bytes to the third party for each byte of the packets, beyond what it receives anyway. */
  factor(packets: readonly Uint8Array[], from: Endpoint, victim: Endpoint, copies: number): number {
    const { world } = this.pool;
    // Gossip of earlier packets must not count.
    const isQuiet = ({ machine: { swim } }: ExtendedNode) =>
      [0, 1, 2].every((queue) => swim.queueLength(queue as 0 | 1 | 2) === 0) && swim.queueLength("member") === 0;
    world.runUntil(() => this.pool.nodes.every(isQuiet), 30_000, 200);
    const before = this.#sent.get(victim.address) ?? 0;
    let received = 0;
    for (let i = 0; i < copies; i++) {
      const packet = packets[i % packets.length]!;
      received += packet.length;
      world.act(this.receiver, (machine, now) => machine.handlePacket(from, packet, now));
      world.run(5);
    }
    const restMs = copies === 1 ? 10_000 : 1000;
    world.run(restMs);
    const anyway = (this.#atRest.get(victim.address) ?? 0) * (copies * 5 + restMs);
    return ((this.#sent.get(victim.address) ?? 0) - before - anyway) / received;
  }

  /** Sends user events to all members. Returns their ids in the broadcast tree. */
  broadcast(count: number): number[] {
    const { world } = this.pool;
    const ids = Array.from({ length: count }, (_, i) => {
      const event = { name: `event ${i}`, payload: text(300), coalesce: false };
      const lTime = world.act(this.receiver, (machine, now) =>
        machine.userEvent(event.name, event.payload, false, now),
      )!;
      world.run(20);
      return idOf(encodeUserEvent({ lTime, ...event }));
    });
    world.run(5000);
    return ids;
  }

  encode(message: PacketMessage): Uint8Array {
    return this.pool.world.fidelity.codec.encode(message);
  }

  user(payload: Uint8Array): Uint8Array {
    return this.encode({ type: MessageType.user, payload });
  }

  /** Different messages, because copies of a message are ignored. */
  numbered(make: (i: number) => Uint8Array): Uint8Array[] {
    return Array.from({ length: manyCopies }, (_, i) => this.user(make(i)));
  }
}

/** Packets; their source, if that is not the third party; and how many are sent. */
type Forgery = (
  scene: Scene,
  victim: Endpoint,
) => readonly [packets: readonly Uint8Array[], from?: Endpoint, copies?: number];

const nowhere = { sourceAddr: null, sourcePort: 0, sourceNode: "" };

function queries(name: string, relayFactor: number): Forgery {
  return (scene, { address, port }) => {
    const lTime = scene.receiver.machine.serf.stats().queryTime;
    const addr = addressOf({ address, port });
    const rest = { addr, port, sourceNode: "", filters: null, flags: 1, relayFactor, timeoutNs: 1e9, payload: null };
    return [scene.numbered((i) => encodeQuery({ lTime: lTime + i, id: i, name, ...rest }))];
  };
}

const extension =
  (body: (scene: Scene) => Uint8Array): Forgery =>
  (scene) => [[scene.user(new Sealer(scene.member.machine.name).seal(body(scene)))]];

const recorded =
  (type: number): Forgery =>
  (scene) => [scene.recorded.get(type)!];

/** By their name in the table. */
const forgeries: Readonly<Record<string, readonly Forgery[]>> = {
  Ping: [
    (scene) => [[scene.encode({ type: MessageType.ping, seqNo: 1, node: "", ...nowhere })]],
    (scene, victim) => {
      const source = { sourceAddr: addressOf(victim), sourcePort: victim.port, sourceNode: scene.member.machine.name };
      return [[scene.encode({ type: MessageType.ping, seqNo: 1, node: "", ...source })], attacker];
    },
  ],
  "Indirect ping": [
    (scene, victim) => {
      const target = { target: addressOf(victim), port: victim.port, node: "", nack: false };
      return [[scene.encode({ type: MessageType.indirectPing, seqNo: 1, ...target, ...nowhere })], attacker];
    },
    (scene) => {
      const target = { target: Uint8Array.of(10, 9, 9, 7), port: 7946, node: "", nack: true };
      return [[scene.encode({ type: MessageType.indirectPing, seqNo: 1, ...target, ...nowhere })]];
    },
  ],
  "Ack, nack": [
    (scene) => [[scene.encode({ type: MessageType.ack, seqNo: 1, payload: null })]],
    (scene) => [[scene.encode({ type: MessageType.nack, seqNo: 1 })]],
  ],
  Response: [
    (scene) => [[scene.user(encodeQueryResponse({ lTime: 1, id: 1, from: "x", flags: 0, payload: null }))]],
    (scene, victim) => {
      const to = { addr: addressOf(victim), port: victim.port, zone: "", destName: "" };
      return [[scene.user(encodeRelay({ ...to, message: text(20) }))]];
    },
  ],
  "Question for a signed claim": [
    extension(({ receiver }) =>
      encodeClaimMessage({ type: "challenge", nonce: text(16), name: receiver.machine.name }),
    ),
  ],
  "Replicated data": [0xe0, 0xe8, 0xe9, 0xec, 0xed].map(recorded),
  "Stop, refused connection, wrong clock": [
    extension(({ member }) => encodeReports([{ kind: "stop", name: member.machine.name, incarnation: 1 }])),
    extension(() => encodeClockNotice(0)),
  ],
  "Question for the clock": [extension(() => clockQuestion)],
  "Claim about a member": [
    (scene) => [
      [scene.encode({ type: MessageType.suspect, incarnation: 1, node: scene.member.machine.name, from: "x" })],
    ],
    (scene) => [[scene.encode({ type: MessageType.dead, incarnation: 0, node: scene.member.machine.name, from: "x" })]],
  ],
  Query: [queries("q", 0), queries("q", 8), queries("_serf_list-keys", 0), queries("_serf_conflict", 0)],
  "Leave, join, user event": [
    (scene) => {
      const lTime = scene.receiver.machine.serf.stats().memberTime;
      return [scene.numbered((i) => encodeLeave({ lTime: lTime + i, node: "x", prune: false }))];
    },
    (scene) => {
      const lTime = scene.receiver.machine.serf.stats().memberTime;
      return [scene.numbered((i) => encodeJoin({ lTime: lTime + i, node: "x" }))];
    },
    (scene) => {
      const lTime = scene.receiver.machine.serf.stats().eventTime;
      return [scene.numbered((i) => encodeUserEvent({ lTime: lTime + i, name: "e", payload: null, coalesce: false }))];
    },
  ],
  "Announcement or request of a broadcast": (["have", "ask", "graft"] as const).map((kind) => (scene) => {
    const sealer = new Sealer(scene.member.machine.name);
    const none = { broadcasts: [], have: [], ask: [], graft: [], prune: false };
    const ids = scene.broadcast(100);
    const unknown = (i: number) => Array.from({ length: 10 }, (_, id) => 10 * i + id);
    return [
      scene.numbered((i) =>
        sealer.seal(encodeTreeParts({ ...none, [kind]: i % 2 === 0 ? ids : unknown(i) }, 1000)[0]!),
      ),
    ];
  }),
  // The last one, because the third party is a member for some seconds.
  "New member at that address": [
    (scene, victim) => {
      const place = { addr: addressOf(victim), port: victim.port, meta: null, vsn: Uint8Array.of(1, 5, 2, 2, 5, 5) };
      return [[scene.encode({ type: MessageType.alive, incarnation: 1, node: "new", ...place })], attacker, 1];
    },
  ],
};

/** The recorded factors of each forgery, by its victim. */
const factors: Record<string, [outsider: number, member: number]> = {
  Ping: [5, 3],
  "Indirect ping": [1, 2],
  "Ack, nack": [0, 0],
  Response: [0, 0],
  "Question for a signed claim": [6, 6],
  "Replicated data": [1, 1],
  "Stop, refused connection, wrong clock": [0, 0],
  "Question for the clock": [0, 1],
  "Claim about a member": [0, 0],
  Query: [0, 10],
  "Leave, join, user event": [0, 2],
  "Announcement or request of a broadcast": [0, 2],
  "New member at that address": [75, 90],
};

it("SECURITY.md states the highest factors", () => {
  const page = readFileSync(new URL("../../SECURITY.md", import.meta.url), "utf8");
  const { "New member at that address": join, ...others } = factors;
  expect(page).toContain(`up to about ${Math.max(...Object.values(others).flat())} bytes for each forged byte`);
  expect(page).toContain(`A forged join gives it about ${Math.max(...join!)},`);
});

/** The highest factor of these forgeries for an outsider, and for a member. */
function highestFactors(scene: Scene, list: readonly Forgery[]): number[] {
  return [outsider, scene.member.endpoint].map((victim) =>
    Math.max(
      ...list.map((forge) => {
        const [packets, from = victim, copies = manyCopies] = forge(scene, victim);
        return scene.factor(packets, from, victim, copies);
      }),
    ),
  );
}

it("a forged packet makes a pool send the recorded amount to a third party", () => {
  const scene = new Scene(5);
  for (const [name, list] of Object.entries(forgeries)) {
    // A join is one small packet, so the variation of the traffic at rest changes its factor by about 30.
    const scenes = name === "New member at that address" ? [1, 2, 3, 4].map((seed) => new Scene(seed)) : [];
    const samples = [scene, ...scenes].map((one) => highestFactors(one, list));
    const measured = [0, 1].map((i) => samples.reduce((sum, sample) => sum + sample[i]!, 0) / samples.length);
    for (const [i, factor] of measured.entries()) {
      const stated = factors[name]![i]!;
      // The traffic of the pool at rest is not the same at all times.
      expect(factor, name).toBeLessThan(1.5 * stated + 0.5);
      expect(stated, name).toBeLessThan(2 * factor + 1);
    }
  }
});
