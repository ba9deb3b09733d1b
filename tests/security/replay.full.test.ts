/**
 * All packets and streams of an encrypted pool are recorded, while members join, leave, restart and change their tags, data and
 * keys. Later, each message is sent again. In the mode `enforce` that changes nothing.
 */
import type { Endpoint, StreamMessage } from "@hearsay/core";
import type { KeyOperation, KeyringPort } from "@hearsay/serf";
import { Keyring, MemberlistCodec } from "@hearsay/wire";
import { expect, it } from "vitest";
import { nodeCipher } from "../../packages/wire/testing/node-cipher.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";

interface Recorded {
  readonly from: Endpoint;
  readonly to: string;
  readonly isStream: boolean;
  readonly bytes: Uint8Array;
}

const key = (n: number) => new Uint8Array(16).fill(n);
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const memberEvent = /^member-(join|leave|failed|update|reap)$/;

class Scene {
  readonly recorded: Recorded[] = [];
  /** Member events and changes of keys. */
  readonly events: string[] = [];
  readonly pool: ExtendedPool;
  readonly #rings = new Map<string, Keyring>();
  #nonces = 0;
  /** Number of the pool's key. */
  #primary = 1;

  constructor(seed: number) {
    this.pool = new ExtendedPool({
      seed,
      size: 7,
      extensions: identities({ mode: "enforce" }),
      machine: (options) => {
        // A process that starts again reads its keyring file.
        const ring = this.#rings.get(options.name) ?? new Keyring([key(this.#primary)]);
        this.#rings.set(options.name, ring);
        const from = { address: [...options.addr].join("."), port: options.port };
        return { ...options, codec: this.#codec(ring, from), keyring: this.#portOf(ring, options.name) };
      },
    });
    this.pool.world.onEvent = ({ machine }, event) => {
      if (memberEvent.test(event.type) && "member" in event)
        this.events.push(`${machine.name}: ${event.type} ${event.member.name}`);
    };
    this.pool.world.onPacket = (from, to, packet) => {
      const { endpoint } = from;
      if (packet instanceof Uint8Array)
        this.recorded.push({ from: endpoint, to: to.address, isStream: false, bytes: packet });
    };
  }

  add(): ExtendedNode {
    const node = this.pool.add();
    if (node.index > 0) this.pool.join(node, this.pool.nodes[0]!);
    this.pool.world.run(500);
    return node;
  }

  /** Changes the key of the pool. */
  rotate(old: number, fresh: number): void {
    const steps: readonly [KeyOperation, number][] = [
      ["install", fresh],
      ["use", fresh],
      ["remove", old],
    ];
    for (const [operation, n] of steps) {
      this.pool.world.act(this.pool.nodes[0]!, (machine, now) => machine.keys(operation, key(n), now));
      this.pool.world.run(6000);
    }
    this.#primary = fresh;
  }

  /** What each living member knows. */
  knowledge() {
    return this.pool.living().map(({ machine }) => ({
      name: machine.name,
      members: machine.serf.members().map(({ name, status, tags, endpoint }) => ({ name, status, tags, endpoint })),
      keys: this.#rings.get(machine.name)!.keys().map(String),
      shared: machine.state.sharedEntries().map(({ key, value }) => `${key} ${text(value)}`),
      owned: machine.state
        .owners()
        .flatMap((owner) => machine.state.entries(owner).map(({ key, value }) => `${owner} ${key} ${text(value)}`)),
      counters: machine.counters.names().map((name) => `${name} ${machine.counters.value(name)}`),
    }));
  }

  /** Sends a message again, as anybody can who has seen it. */
  replay({ from, isStream, bytes }: Recorded, to: ExtendedNode): void {
    this.pool.world.act(to, (machine, now) => {
      if (!isStream) {
        machine.handlePacket(from, bytes, now);
        return;
      }
      const message = machine.codec.streamReader(true, from).push(bytes);
      if (message && "type" in message) machine.handleStreamRequest(from, message, now);
    });
  }

  #portOf(ring: Keyring, name: string): KeyringPort {
    const change = (word: string, run: () => unknown) => {
      const { revision } = ring;
      run();
      if (ring.revision !== revision) this.events.push(`${name}: key ${word}`);
    };
    return {
      install: (bytes) => change("installed", () => ring.add(bytes)),
      use: (bytes) => change("used", () => ring.use(bytes)),
      remove: (bytes) => change("removed", () => ring.remove(bytes)),
      keys: () => ring.keys(),
    };
  }

  #codec(ring: Keyring, from: Endpoint): MemberlistCodec {
    const { recorded } = this;
    class RecordingCodec extends MemberlistCodec {
      override encodeStream(message: StreamMessage, initiator: boolean, to?: Endpoint): Uint8Array {
        const bytes = super.encodeStream(message, initiator, to);
        if (initiator && to) recorded.push({ from, to: to.address, isStream: true, bytes });
        return bytes;
      }
    }
    return new RecordingCodec({
      keyring: ring,
      cipherFactory: nodeCipher,
      nonceSource: (nonce) => new DataView(nonce.buffer, nonce.byteOffset).setUint32(0, ++this.#nonces),
    });
  }
}

it("recorded messages change nothing", () => {
  const scene = new Scene(1);
  const { pool } = scene;
  const { world } = pool;
  const act = (i: number, command: (machine: ExtendedNode["machine"], now: number) => unknown) => {
    world.act(pool.nodes[i]!, command);
    world.run(1500);
  };
  for (let i = 0; i < 6; i++) scene.add();
  scene.rotate(1, 2);
  act(1, (machine, now) => machine.setTags({ version: "1" }, now));
  act(1, (machine, now) => machine.setState("own", Uint8Array.of(49), now));
  act(2, (machine, now) => machine.setShared("shared", Uint8Array.of(49), now));
  act(3, (machine, now) => machine.addTo("counter", 1, now));
  // A key that was installed and given up, without a rotation.
  act(0, (machine, now) => machine.keys("install", key(9), now));
  world.run(6000);
  act(0, (machine, now) => machine.keys("remove", key(9), now));
  world.run(6000);
  pool.leave(pool.nodes[5]!);
  world.run(8000);
  world.crash(pool.nodes[5]!);
  act(1, (machine, now) => machine.setTags({ version: "2" }, now));
  act(1, (machine, now) => machine.deleteState("own", now));
  act(2, (machine, now) => machine.deleteShared("shared", now));
  act(3, (machine, now) => machine.addTo("counter", 1, now));
  world.crash(pool.nodes[4]!);
  world.run(30_000);
  pool.restart(pool.nodes[4]!, pool.nodes[0]!);
  scene.add();
  world.run(60_000);
  // The memory of this process is as short as possible.
  pool.restart(pool.nodes[3]!, pool.nodes[0]!);
  world.run(30_000);

  const before = scene.knowledge();
  expect(pool.agreed()).toBe(true);
  expect(before[0]).toMatchObject({ keys: [String(key(2))], shared: [], counters: ["counter 2"] });
  expect(scene.events.splice(0).length).toBeGreaterThan(50);
  const messages = scene.recorded.splice(0);
  expect(messages.length).toBeGreaterThan(1000);
  for (const message of messages) {
    const addressee = world.find({ address: message.to, port: 7946 });
    for (const to of new Set([addressee, pool.nodes[3]!])) if (to?.alive) scene.replay(message, to);
    world.run(5);
  }
  world.run(60_000);
  expect(scene.events).toEqual([]);
  expect(scene.knowledge()).toEqual(before);
});
