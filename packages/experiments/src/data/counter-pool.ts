/**
 * A pool of replicated counters with a record of every add: its process, generation and version. The record shows at the end
 * which adds are lost, because no living member knows them. All other adds must be counted exactly once.
 */
import { Rng } from "@hearsay/core";
import { CounterSync, type CounterSyncSettings } from "@hearsay/features/counters/protocol/counter-sync";
import { encodeCounterMessage } from "@hearsay/features/counters/protocol/table/counter-codec";
import type { GenerationDelta } from "@hearsay/features/counters/protocol/table/counter-generation";
import { CounterTable } from "@hearsay/features/counters/protocol/table/counter-table";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import { World } from "@hearsay/sim/world/world";
import { nameOf, SharedMemberList } from "../tools/transport-adapter.ts";
import { CounterMachine } from "./counter-machine.ts";

interface CounterPoolOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly counters: number;
  readonly loss: number;
  readonly duplicates: number;
  /** Time from a member's end until the others stop contacting it: ms. */
  readonly detectMs: number;
  /** Whether a process stores its own writes before it acknowledges an add, and restores them after a restart. */
  readonly disk: boolean;
  readonly settings: Partial<CounterSyncSettings>;
}

interface Member {
  readonly node: SimNode<CounterMachine, never>;
  stored: readonly GenerationDelta[];
}

interface Add {
  readonly counterGeneration: string;
  readonly version: number;
  readonly counter: number;
  readonly amount: bigint;
}

/** The final values compared with the recorded adds. */
export interface Verdict {
  /** All living members have the same value of each counter. */
  readonly agreed: boolean;
  /** The values are also the exact sums of all adds, without those that were lost with their process. */
  readonly exact: boolean;
  readonly adds: number;
  /** Acknowledged adds that no living member knows. */
  readonly lost: number;
}

export class CounterPool {
  readonly world: World<CounterMachine, never>;
  /** Sum of all adds so far. */
  added = 0n;
  readonly #options: CounterPoolOptions;
  readonly #memberList = new SharedMemberList();
  readonly #members: Member[] = [];
  readonly #adds: Add[] = [];
  readonly #rng: Rng;
  #generations = 0;

  constructor(options: CounterPoolOptions) {
    this.#options = options;
    const { seed, loss, duplicates } = options;
    this.world = new World({ seed, network: { loss, duplicates } });
    this.#rng = new Rng(seed).fork("counters");
    for (let i = 0; i < options.nodes; i++) this.#memberList.add();
    for (let i = 0; i < options.nodes; i++) this.#join(i);
    this.#notifyPeers();
  }

  /** Numbers of the running members. */
  get living(): readonly number[] {
    return this.#members.flatMap(({ node }) => (node.alive ? [node.index] : []));
  }

  /** A running member adds a random amount to a random counter, and acknowledges it. */
  add(index: number): void {
    const member = this.#members[index]!;
    if (!member.node.alive) return;
    const { table } = member.node.machine.machine;
    const counter = this.#rng.below(this.#options.counters);
    // Mostly positive amounts.
    const amount = this.#rng.below(1_000) - 200 || 1;
    table.add(counterName(counter), amount);
    if (this.#options.disk) member.stored = [...table.deltas()].filter(({ writer }) => writer === table.writer);
    this.#adds.push({
      counterGeneration: table.ownId,
      version: table.versionOf(table.ownId),
      counter,
      amount: BigInt(amount),
    });
    this.added += BigInt(amount);
  }

  /** Kills the process as `kill -9` does. The others notice it after a while. */
  kill(index: number): void {
    this.world.crash(this.#members[index]!.node, { host: true });
    this.world.at(this.world.now + this.#options.detectMs, () => {
      if (this.#members[index]!.node.alive || !this.#memberList.present.includes(index)) return;
      this.#memberList.remove(index);
      this.#notifyPeers();
    });
  }

  /** Starts the next process under the same name and address. */
  restart(index: number): void {
    const { node, stored } = this.#members[index]!;
    const machine = this.#machine(index);
    for (const delta of stored) machine.machine.table.merge(delta);
    this.world.restart(node, machine);
    if (!this.#memberList.present.includes(index)) this.#memberList.put(index);
    this.#notifyPeers();
  }

  /** The member will not return, and every other member compacts its records at a random time within `withinMs`. */
  giveUp(index: number, withinMs: number): void {
    for (const { node } of this.#members) {
      const at = this.world.now + this.#rng.float() * withinMs;
      this.world.at(at, () => {
        if (node.alive) node.machine.machine.table.compact(nameOf(index));
      });
    }
  }

  /** Separates members with even numbers from those with odd numbers. */
  split(): void {
    const { nodes } = this.world;
    this.world.partition(
      nodes.filter(({ index }) => index % 2 === 0),
      nodes.filter(({ index }) => index % 2 === 1),
    );
  }

  /** Whether all running members have the same state. */
  agreed(): boolean {
    const [first, ...others] = this.#tables();
    const checksums = first?.checksums().join();
    return others.every((table) => table.checksums().join() === checksums);
  }

  verdict(): Verdict {
    const tables = this.#tables();
    const heard = new Map<string, number>();
    const versionOf = (counterGeneration: string) => {
      const known =
        heard.get(counterGeneration) ?? Math.max(...tables.map((table) => table.versionOf(counterGeneration)));
      heard.set(counterGeneration, known);
      return known;
    };
    const right = Array.from({ length: this.#options.counters }, () => 0n);
    const counted = this.#adds.filter(({ counterGeneration, version }) => version <= versionOf(counterGeneration));
    for (const { counter, amount } of counted) right[counter]! += amount;
    const values = tables.map((table) => right.map((_, i) => table.value(counterName(i))));
    return {
      agreed: values.every((list) => list.join() === values[0]!.join()),
      exact: values.every((list) => list.join() === right.join()),
      adds: this.#adds.length,
      lost: this.#adds.length - counted.length,
    };
  }

  /** The sum of all counters in each member's view, in no particular order. */
  totals(): bigint[] {
    const names = Array.from({ length: this.#options.counters }, (_, i) => counterName(i));
    return this.#tables().map((table) => names.reduce((sum, name) => sum + table.value(name), 0n));
  }

  /** Most generations that any member keeps, and most compacted ones among them. */
  generations(): { readonly kept: number; readonly compacted: number } {
    const tables = this.#tables();
    const most = (of: (table: CounterTable) => number) => tables.reduce((n, table) => Math.max(n, of(table)), 0);
    return { kept: most((table) => table.generations), compacted: most((table) => table.compactedGenerations) };
  }

  /** Largest size of a member's counters, encoded as in messages: bytes. */
  tableBytes(): number {
    const bytesOf = (table: CounterTable) =>
      encodeCounterMessage({ type: "delta", generations: [...table.deltas()] }).length;
    return this.#tables().reduce((most, table) => Math.max(most, bytesOf(table)), 0);
  }

  /** Bytes sent by all members so far. */
  get bytes(): number {
    return this.world.nodes.reduce((sum, { traffic }) => sum + traffic.bytesSent + traffic.streamBytesSent, 0);
  }

  #join(index: number): void {
    const node = this.world.add(this.#machine(index), this.#memberList.endpoints[index]!);
    this.#members.push({ node, stored: [] });
  }

  #machine(index: number): CounterMachine {
    const counterGeneration = ++this.#generations;
    const table = new CounterTable({ writer: nameOf(index), counterGeneration });
    const rng = this.#rng.fork(`sync ${counterGeneration}`);
    const { world } = this;
    return new CounterMachine(
      (streams) => new CounterSync(table, rng, world.now, this.#options.settings, undefined, undefined, streams),
      this.#memberList,
      world.fidelity.codec,
      () => world.now,
    );
  }

  #notifyPeers(): void {
    const names = this.#memberList.present.map(nameOf);
    for (const { node } of this.#members) {
      node.machine.machine.setPeers(names.filter((name) => name !== nameOf(node.index)));
    }
  }

  #tables(): CounterTable[] {
    return this.#members.flatMap(({ node }) => (node.alive ? [node.machine.machine.table] : []));
  }
}

function counterName(i: number): string {
  return `counter-${i}`;
}
