/** Maps of members that sign them, with random writes, restarts and losses. */

import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import type { NodeWrite } from "../codec/messages.ts";
import { ReplicatedState } from "../replicated-state.ts";
import { testAttestor } from "../testing/attestor.ts";
import { forged } from "../testing/forge.ts";
import { inspect } from "../testing/internals.ts";
import { bytes, endpointOf, Net, nameOf, text, wallStartMs } from "../testing/net.ts";

const falseValue = "false";

it("a living owner is asked for its map once a second, while others pass it on without the proof", () => {
  const attestor = testAttestor("n", () => true);
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1), attestor });
  node.start(0, wallStartMs);
  const writes = [{ key: "k", version: 1, value: bytes("v") }];
  const askedAt = (now: number) => {
    const delta = { owner: "o", generation: 1, from: 0, to: 1, lastGcVersion: 0, writes };
    node.handlePacket(endpointOf(2), forged({ rumour: true, deltas: [delta] }), now);
    const ports: number[] = [];
    for (let packet = node.pollPacket(); packet; packet = node.pollPacket()) ports.push(packet.to.port);
    return ports;
  };
  node.setPeer("o", endpointOf(1), "alive", 0);
  expect([0, 1, 999, 1000, 1500].map(askedAt)).toEqual([[1], [], [], [1], []]);
  node.setPeer("o", endpointOf(1), "dead", 5000);
  expect([askedAt(5000), node.versionOf("o")]).toEqual([[], 0]);
});

class Story {
  readonly net: Net;
  readonly size: number;
  readonly #rng: Rng;
  readonly #expected: Map<string, string>[];
  /** With 60 keys, a change may exceed a packet. */
  readonly #keys: number;
  #restarts = 0;

  constructor(seed: number, signs: (name: string) => boolean, isEnforced: boolean) {
    this.#rng = new Rng(seed);
    this.size = 3 + this.#rng.below(3);
    this.#keys = this.#rng.below(3) === 0 ? 60 : 5;
    this.#expected = Array.from({ length: this.size }, () => new Map());
    this.net = new Net({
      nodes: this.size,
      seed,
      loss: this.#rng.below(3) * 0.1,
      attestor: (name) => (signs(name) ? testAttestor(name, signs, isEnforced) : undefined),
    });
  }

  step(): void {
    const at = this.#rng.below(this.size);
    const choice = this.#rng.below(10);
    if (choice < 6) this.#write(at);
    else if (choice < 9) this.net.run(this.#rng.below(3000));
    else this.#restart(at);
  }

  /** Sends a false change of a member's map to some of the others. */
  lie(): void {
    const { net, size } = this;
    const at = this.#rng.below(size);
    const owner = nameOf(at);
    const held = inspect(net.nodes[this.#rng.below(size)]!).owners.find((map) => map.owner === owner)!;
    if (held.generation === 0) return;
    const isNewProcess = this.#rng.below(3) === 0;
    const from = isNewProcess ? 0 : held.maxVersion;
    const key = `k${this.#rng.below(this.#keys)}`;
    const writes: NodeWrite[] = [
      { key, version: from + 1, value: this.#rng.below(2) === 0 ? null : bytes(falseValue) },
    ];
    const delta = { owner, generation: held.generation + (isNewProcess ? 1 : 0), from, to: from + 1, lastGcVersion: 0 };
    const message = forged({ rumour: true, deltas: [{ ...delta, writes: this.#rng.below(2) === 0 ? [] : writes }] });
    for (let i = 0; i < size; i++) if (i !== at) net.nodes[i]!.handlePacket(endpointOf(at), message, net.now);
  }

  /** Checks that all members have the same keys, and that none has ever had a false one. */
  check(): void {
    this.net.loss = 0;
    this.net.run(30_000);
    for (const node of this.net.nodes)
      for (const [i, expected] of this.#expected.entries()) {
        const held = new Map(node.entries(nameOf(i)).map(({ key, value }) => [key, text(value)]));
        expect(held).toEqual(expected);
      }
    const changes = this.net.events.flat().filter((event) => event.type === "node-change");
    expect(changes.filter(({ after }) => text(after) === falseValue)).toEqual([]);
  }

  #write(at: number): void {
    const node = this.net.nodes[at]!;
    for (let i = this.#rng.below(this.#keys); i >= 0; i--) {
      const key = `k${this.#rng.below(this.#keys)}`;
      if (this.#rng.below(4) === 0) {
        node.delete(key, this.net.now);
        this.#expected[at]!.delete(key);
        continue;
      }
      const value = `${"x".repeat(this.#rng.below(80))}${i}`;
      node.set(key, bytes(value), this.net.now, this.#rng.below(4) === 0 ? 3_600_000 : undefined);
      this.#expected[at]!.set(key, value);
    }
  }

  #restart(at: number): void {
    this.net.boot(at, wallStartMs + ++this.#restarts);
    this.net.introduceAll();
    this.#expected[at]!.clear();
  }
}

describe("signed maps", () => {
  it.each([
    { pool: "all members sign", signs: () => true, isEnforced: true },
    { pool: "proofs are only reported", signs: () => true, isEnforced: false },
    { pool: "some members sign nothing", signs: (name: string) => Number(name.slice(5)) % 3 > 0, isEnforced: true },
  ])("reach all members: $pool", ({ signs, isEnforced }) => {
    for (let seed = 1; seed <= 4; seed++) {
      const story = new Story(seed, signs, isEnforced);
      for (let i = 0; i < 20; i++) story.step();
      story.check();
    }
  });

  it("are not changed by other members", () => {
    for (let seed = 1; seed <= 4; seed++) {
      const story = new Story(seed, () => true, true);
      for (let i = 0; i < 20; i++) {
        story.step();
        story.lie();
      }
      story.check();
    }
  });

  it("keep a key with a time to live as long as its owner has said", () => {
    const net = new Net({ nodes: 2, attestor: (name) => testAttestor(name, () => true) });
    const { generation } = inspect(net.nodes[0]!);
    net.nodes[0]!.set("k", bytes("1"), net.now, 60_000);
    net.run(2000);
    const sent = { owner: nameOf(0), generation, from: 0, to: 1, lastGcVersion: 0 };
    const writes = [{ key: "k", version: 1, value: bytes("1"), leftMs: 0 }];
    net.nodes[1]!.handlePacket(endpointOf(0), forged({ deltas: [{ ...sent, writes }] }), net.now);
    net.up.delete(0);
    net.run(50_000);
    expect(text(net.nodes[1]!.getOf(nameOf(0), "k"))).toBe("1");
    net.run(10_000);
    expect(net.nodes[1]!.getOf(nameOf(0), "k")).toBeUndefined();
  });

  it("of a member whose key was revoked may differ, and do not keep a member from leaving", () => {
    let isRevoked = false;
    const keyOf = (name: string) => (isRevoked && name === nameOf(2) ? "none" : name);
    const net = new Net({ nodes: 3, attestor: (name) => testAttestor(name, () => true, true, keyOf) });
    net.nodes[2]!.set("k", bytes("1"), net.now);
    net.run(5000);
    net.split((i) => (i === 1 ? 1 : 0));
    net.nodes[2]!.set("k", bytes("2"), net.now);
    net.run(3000);
    net.heal();
    isRevoked = true;
    net.up.delete(2);
    const left = net.nodes.slice(0, 2);
    for (const node of left) {
      node.setPeer(nameOf(2), endpointOf(2), "dead", net.now);
      node.retire(nameOf(2));
    }
    expect(left.map((node) => text(node.getOf(nameOf(2), "k")))).toEqual(["2", "1"]);
    left[0]!.beginLeaving();
    left[0]!.handOff({ endpoint: endpointOf(1) }, net.now);
    const isHandedOff = () => {
      left[0]!.askHandoff();
      return left[0]!.isHandedOff;
    };
    net.until(isHandedOff, 5000);
  });
});
