/**
 * A simulated pool in which applications use everything. It gives the fuzzer the messages of the pool, and members at a moment
 * when they wait for answers of every kind.
 */
import { type Endpoint, MessageType, Rng, type StreamMessage, type Transmit } from "@hearsay/core";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { issueTicket } from "@hearsay/features/identity/protocol/ticket";
import { ExtendedSerf as Mesh } from "@hearsay/mesh/extended-serf";
import type { SerfOptions } from "@hearsay/serf";
import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { crc32 } from "@hearsay/wire";
import { encodeReports } from "../../packages/features/src/detectors/protocol/crash/messages.ts";
import { encodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import { issueRevocation } from "../../packages/features/src/identity/protocol/revocation.ts";
import { encodeClockNotice } from "../../packages/features/src/state/protocol/model/clock-notice.ts";
import { Sealer } from "../../packages/mesh/src/model/envelope.ts";
import { type ExtendedNode, ExtendedPool, type ExtendedSerf, Facade } from "../facade.ts";

/**
 * `open`: every member may speak about every other; the cut detector. `signed`: with signed claims and the phi accrual detector.
 */
export type Mode = "open" | "signed";

/** Messages as bytes. */
export interface Recorded {
  readonly packets: readonly Uint8Array[];
  /** First messages of streams, and the replies. */
  readonly requests: readonly Uint8Array[];
  readonly replies: readonly Uint8Array[];
}

const bytes = (length: number) => Uint8Array.from({ length }, (_, i) => i * i);
/** Most messages of each kind. */
const maxRecorded = 200;

/**
 * Accepts half of all signatures, whatever they sign: a member can sign anything with its own key, and the fuzzer should reach
 * what follows.
 */
function signerOf(name: string): Signer {
  let count = 0;
  return {
    publicKey: name.padEnd(43, "k"),
    start: 1,
    sign: () => new Uint8Array(64).fill(2),
    verify: (_bytes, signature) => signature[0]! % 2 === 0,
    hash: (data) => new Uint8Array(32).fill(crc32(data)),
    randomBytes: (length) => new Uint8Array(length).fill(++count),
  };
}

function extensionsOf(mode: Mode, name: string): ExtensionSettings | undefined {
  // A Serf agent.
  if (name === "node-3") return undefined;
  const base = { wallOffsetMs: 1_790_000_000_000, generation: 1, counterGeneration: 1 };
  if (mode === "open") return { ...base, usesPhi: true, detector: "cut" };
  const signer = signerOf(name);
  const trust = { unsigned: ["node-3"], authority: "a".repeat(43) };
  const ticket = issueTicket(signer, name, signer.publicKey, 2 * base.wallOffsetMs);
  const identity = { signer, mode: "enforce", label: "", trust, ticket } as const;
  return { ...base, detector: "phi", identity };
}

function machineOf(mode: Mode, { name, addr, port, config, codec, tags }: SerfOptions): ExtendedSerf {
  const keys = [bytes(16)];
  const extensions = extensionsOf(mode, name);
  return new Facade({
    name,
    addr,
    port,
    config,
    codec,
    rng: new Rng(Number(name.slice(-1)) + 1),
    tags: { ...tags, role: "web" },
    serfConfig: { eventBuffer: 32, queryBuffer: 32 },
    evidencePerMember: 4,
    keyring: { install: () => {}, use: () => {}, remove: () => {}, keys: () => keys },
    ...(extensions && { extensions }),
  });
}

class RecordedPool extends ExtendedPool {
  readonly #mode: Mode;
  /** Creates the first node's machine anew. */
  first: (() => ExtendedSerf) | undefined;

  constructor(mode: Mode) {
    super({ seed: 3, size: 10, config: { pushPullIntervalMs: 2000 }, extensions: (name) => extensionsOf(mode, name) });
    this.#mode = mode;
  }

  protected override make(options: SerfOptions): ExtendedSerf {
    const create = () => machineOf(this.#mode, options);
    this.first ??= create;
    return create();
  }
}

export class Scene {
  readonly recorded: Recorded;
  /** Addresses of the other members. */
  readonly peers: readonly Endpoint[];
  /** Time of the moment: ms. */
  readonly now: number;
  readonly #pool: RecordedPool;
  /** All calls of the first node's machine up to the moment. */
  readonly #calls: (readonly [method: keyof ExtendedSerf, args: readonly unknown[]])[] = [];

  constructor(mode: Mode) {
    const pool = new RecordedPool(mode);
    this.#pool = pool;
    const packets: Uint8Array[] = [];
    const requests: Uint8Array[] = [];
    const replies: Uint8Array[] = [];
    const { world } = pool;
    world.onPacket = (_from, _to, packet) => {
      if (packet instanceof Uint8Array) packets.push(packet);
    };
    world.onEvent = (node, event, now) => {
      if (event.type === "query" && node.index % 2 === 0)
        world.act(node, (machine) => machine.respond(event.lTime, event.id, bytes(3), now));
    };
    let isOver = false;
    for (let i = 0; i < 6; i++) {
      const node = pool.add({}, (machine, now) => {
        if (i === 0) recordCalls(machine, (method, args) => !isOver && this.#calls.push([method, args]));
        else recordStreams(machine, requests, replies);
        machine.start(now);
      });
      if (i > 0) pool.join(node, pool.nodes[0]!);
      world.run(100);
    }
    for (const node of pool.nodes) this.#work(node);
    world.run(500);
    pool.leave(pool.nodes[4]!);
    world.run(1500);
    world.crash(pool.nodes[4]!);
    world.crash(pool.nodes[5]!, { host: true });
    world.run(2000);
    this.#work(pool.nodes[0]!);
    world.act(pool.nodes[0]!, (machine, now) => machine.keys("list", undefined, now));
    world.run(1);
    isOver = true;
    this.now = world.now;
    this.peers = pool.nodes.slice(1).map(({ endpoint }) => endpoint);
    world.run(1000);
    // The latest first: they contain the answers that the member waits for.
    const latest = (messages: readonly Uint8Array[]) => messages.slice(-maxRecorded).reverse();
    this.recorded = {
      packets: [...latest(packets), ...rarePackets()],
      requests: latest(requests),
      replies: latest(replies),
    };
  }

  /** The first member as it was at the moment. */
  member(): ExtendedSerf {
    const machine = this.#pool.first!();
    for (const [method, args] of this.#calls) {
      // The command of `run` is a closure over the recorded machine, and must not change that one again.
      const replayed = (method as string) === "run" ? [args[0], () => {}] : args;
      (machine[method] as (...args: readonly unknown[]) => unknown)(...replayed);
    }
    return machine;
  }

  /** An application that uses everything. */
  #work(node: ExtendedNode): void {
    const i = node.index;
    this.#pool.world.act(node, (machine, now) => {
      machine.userEvent(`event ${i}`, bytes(20 * i), i % 2 === 0, now);
      const query = { name: `query ${i}`, payload: bytes(3), requestAck: true, relayFactor: i % 3, timeoutMs: 10_000 };
      machine.query(query, now);
      machine.query({ ...query, filterNodes: ["node-0", "node-1"], filterTags: { role: "^w[eab]+|x*$" } }, now);
      machine.setTags({ role: "web", version: String(i) }, now);
      if (!machine.isExtended) return;
      machine.setState("load", bytes(i + 1), now, 60_000);
      machine.setShared(`key ${i}`, bytes(10 * i), now);
      machine.setShared("old", bytes(3), now);
      machine.deleteShared("old", now);
      machine.addTo("hits", i + 1, now);
      machine.addTo("ends", i + 1, now, 60_000);
      if (!machine.aggregates().includes("load")) machine.openAggregate("load", () => i, now);
      machine.subscribe("news", new Map(), 0, now);
      machine.publish("news", bytes(100 * i), now);
      machine.publish("news", bytes(2000), now);
    });
  }
}

/** Messages that this pool does not send: reports about a crash, and revocations of keys. */
function rarePackets(): readonly Uint8Array[] {
  const sealer = new Sealer("node-1");
  const authority = signerOf("authority");
  const revocations = ["node-2", "other"].map((name) => issueRevocation(authority, signerOf(name).publicKey));
  const endpoint = { address: "10.0.0.3", port: 7946 };
  return [
    encodeReports([
      { kind: "stop", name: "node-2", incarnation: 2, signature: authority.sign(bytes(1)) },
      { kind: "refusal", name: "node-2", incarnation: 2, ageMs: 3, endpoint, observers: ["node-1", "node-3"] },
    ]),
    encodeClaimMessage({ type: "revocations", revocations }),
    encodeClaimMessage({ type: "revocation-request", from: 0, until: 2 ** 32 - 1, known: [1, 2] }),
    encodeClockNotice(1.7e12),
  ].map((body) => Uint8Array.of(MessageType.user, ...sealer.seal(body)));
}

/** Reports each call from outside, also those that only read. */
function recordCalls(
  machine: ExtendedSerf,
  onCall: (method: keyof ExtendedSerf, args: readonly unknown[]) => void,
): void {
  let isInside = false;
  const methods = [Mesh, Facade].flatMap(({ prototype }) =>
    Object.entries(Object.getOwnPropertyDescriptors(prototype)),
  );
  for (const [name, { value: method }] of methods) {
    if (typeof method !== "function" || name === "constructor") continue;
    const record = (...args: readonly unknown[]) => {
      if (isInside) return method.apply(machine, args);
      onCall(name as keyof ExtendedSerf, name === "pollTransmit" ? [ownTransmit] : args);
      isInside = true;
      try {
        return method.apply(machine, args);
      } finally {
        isInside = false;
      }
    };
    Object.defineProperty(machine, name, { value: record });
  }
}

const ownTransmit: Transmit = { buffer: new Uint8Array(65_507), length: 0, to: { address: "", port: 0 } };

/** Records the messages of streams, which machines get and return as objects. */
function recordStreams(machine: ExtendedSerf, requests: Uint8Array[], replies: Uint8Array[]): void {
  const { codec } = machine;
  const { handleStreamRequest, handleStreamReply } = machine;
  machine.handleStreamRequest = (from: Endpoint, message: StreamMessage, now: number) => {
    requests.push(codec.encodeStream(message, true));
    return handleStreamRequest.call(machine, from, message, now);
  };
  machine.handleStreamReply = (id: number, message: StreamMessage, now: number) => {
    replies.push(codec.encodeStream(message, false));
    handleStreamReply.call(machine, id, message, now);
  };
}
