/** Tests the keys of a member that returns with its state file, after the pool has forgotten the deletions of that time. */

import { describe, expect, test } from "vitest";
import { keyIdOf } from "../../packages/features/src/state/protocol/codec/key-id.ts";
import { maxDeletions } from "../../packages/features/src/state/protocol/codec/messages.ts";
import { encodeSnapshot } from "../../packages/features/src/state/protocol/codec/snapshot.ts";
import { fetchKeys, inspect } from "../../packages/features/src/state/protocol/testing/internals.ts";
import { bytes, endpointOf, Net, nameOf, wallStartMs } from "../../packages/features/src/state/protocol/testing/net.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

const graceMs = 20_000;
const ids = Array.from({ length: maxDeletions }, (_, i) => keyIdOf(`later/${i}`));

/** Machines with state files. */
class SavingNet extends Net {
  readonly #files = new Map<number, Uint8Array>();

  constructor(nodes: number, seed = 1) {
    super({ nodes, seed, tickMs: 20, config: { tombstoneGraceMs: graceMs } });
    for (const node of this.nodes) node.useSnapshots(wallStartMs);
  }

  set(i: number, ...keys: string[]): void {
    for (const key of keys) this.nodes[i]!.setShared(key, bytes("1"), this.now);
  }

  keys(i: number): string[] {
    return this.nodes[i]!.sharedEntries()
      .map(({ key }) => key)
      .sort();
  }

  stop(...some: number[]): void {
    for (const i of some) {
      this.#files.set(i, this.nodes[i]!.saveShared());
      this.up.delete(i);
    }
  }

  start(i: number, { hasFile = true } = {}): void {
    const node = this.boot(i, wallStartMs + this.now);
    node.useSnapshots(wallStartMs + this.now);
    if (hasFile) node.restoreShared(this.#files.get(i)!, this.now);
    this.introduceAll();
  }

  /** Delivers the first packet of a round and loses the answer, without letting time pass for the other nodes. */
  openOneExchange(from: number, to: number): void {
    this.nodes[from]!.handleTimeout(this.now + 2000);
    this.nodes[to]!.handlePacket(endpointOf(from), this.nodes[from]!.pollPacket()!.bytes, this.now);
    while (this.nodes[to]!.pollPacket());
  }

  /** Later deletions push all earlier ones out of the records of the running nodes. */
  forget(): void {
    this.run(2 * graceMs);
    const lines = ids.map((id) => ({ id, ms: wallStartMs + this.now - graceMs, count: 0 }));
    for (const i of this.up) this.nodes[i]!.restoreShared(encodeSnapshot([], lines), this.now);
    this.run(3000);
  }

  /** The keys of all running nodes, when they agree. */
  settledKeys(): string[] {
    this.run(1000);
    // The root omits the keys that a returning server withholds, so it can agree some rounds before the keys do.
    const viewOf = (i: number) => `${this.nodes[i]!.roots[1]} ${this.keys(i)}`;
    this.until(() => new Set(Array.from(this.up, viewOf)).size === 1, 30_000);
    this.run(3000);
    const [first, ...others] = Array.from(this.up, (i) => this.keys(i));
    for (const keys of others) expect(keys).toEqual(first);
    return first!;
  }
}

/** The spare nodes have saved the keys "ended" and "kept". The pool has deleted the first, and has forgotten that. */
function forgetfulNet(nodes: number, spares: number[], seed?: number): SavingNet {
  const net = new SavingNet(nodes, seed);
  net.set(0, "ended/theirs", "kept");
  net.set(spares[0]!, "ended/own");
  net.run(5000);
  net.stop(...spares);
  for (const key of ["ended/theirs", "ended/own"]) net.nodes[0]!.deleteShared(key, net.now);
  net.forget();
  // A node without a running peer would keep its tombstones.
  expect(inspect(net.nodes[0]!).sharedTombstones).toBe(0);
  return net;
}

describe("a deleted key does not return", () => {
  test.each([1, 2, 8, 20, 21])("with two spare servers that meet each other first: seed %i", (seed) => {
    const net = forgetfulNet(4, [2, 3], seed);
    net.split((i) => i >> 1);
    for (const i of [2, 3]) net.start(i);
    net.run(5000);
    net.heal();
    net.events[0] = [];
    expect(net.settledKeys()).toEqual(["kept"]);
    expect(net.events[0]).toEqual([]);
    expect(net.events[2]).toContainEqual({ type: "keys-discarded", count: 2 });
  });

  test("and is gone when the first fetch ends, while the other keys stay readable", () => {
    const net = forgetfulNet(3, [1]);
    net.start(1);
    net.tick();
    net.events[1] = [];
    let fetched: string[] | undefined;
    fetchKeys(net.nodes[1]!, endpointOf(0), () => (fetched = net.keys(1)), net.now);
    net.until(() => fetched !== undefined, 5000);
    expect(fetched).toEqual(["kept"]);
    expect(net.events[1].filter((event) => event.type === "shared-change" && event.key === "kept")).toEqual([]);
  });

  test("after the server has restarted again, with the pool's record and with unsettled keys", () => {
    const net = forgetfulNet(3, [1]);
    net.start(1);
    net.openOneExchange(0, 1);
    net.nodes[1]!.restoreShared(encodeSnapshot([], [{ id: ids[0]!, ms: wallStartMs + net.now, count: 0 }]), net.now);
    expect(net.keys(1)).toHaveLength(3);
    net.stop(1);
    net.start(1);
    expect(net.settledKeys()).toEqual(["kept"]);
  });

  test("after members without files have replaced the pool", () => {
    const net = forgetfulNet(3, [1]);
    net.boot(3, wallStartMs + net.now);
    net.introduceAll();
    fetchKeys(net.nodes[3]!, endpointOf(0), () => net.stop(0, 2), net.now);
    net.until(() => !net.up.has(0), 5000);
    net.start(1);
    expect(net.settledKeys()).toEqual(["kept"]);
  });

  test("in a pool of whole nodes, of which one was killed", async () => {
    const options = { stateFile: "/state", state: { tombstoneGraceMs: graceMs } };
    await using pool = await createTestPool({ disk: "memory", nodes: [options, options] });
    const { shared } = pool.nodes[0]!;
    await pool.nodes[1]!.shared.set("ended/own", 1);
    await pool.advance("25s");
    for (const key of ["ended/theirs", "kept"]) await shared.set(key, 1);
    await pool.advance("15s");
    pool.crash(1);
    for (const key of ["ended/own", "ended/theirs"]) await shared.delete(key);
    await pool.advance("1s");
    for (let i = 0; i < maxDeletions; i++) await shared.set(`later/${i}`, 1).then(() => shared.delete(`later/${i}`));
    await pool.add(options);
    await pool.advance("40s");
    const returned = await pool.restart(1);
    await pool.until(returned.ready());
    const keys = () => pool.nodes.map((node) => node.shared.entries().map(({ key }) => key));
    expect(keys()).toEqual([["kept"], ["kept"], ["kept"]]);
    await pool.advance("10s");
    expect(keys()).toEqual([["kept"], ["kept"], ["kept"]]);
  });
});

describe("a saved key that no call has deleted reaches the pool", () => {
  test("if no peer has had it", () => {
    const net = new SavingNet(2);
    net.set(0, "kept");
    net.run(3000);
    net.split((i) => i);
    net.set(1, "only here");
    net.stop(1);
    net.heal();
    net.forget();
    net.start(1);
    expect(net.settledKeys()).toEqual(["kept", "only here"]);
  });

  test("if only a peer behind the same partition has had it", () => {
    const net = new SavingNet(4);
    net.set(0, "ended");
    net.run(10_000);
    net.split((i) => i >> 1);
    net.set(2, "only here");
    net.run(5000);
    for (const i of [2, 3]) for (const j of [0, 1]) net.nodes[i]!.setPeer(nameOf(j), endpointOf(j), "dead", net.now);
    net.stop(2, 3);
    net.heal();
    net.nodes[0]!.deleteShared("ended", net.now);
    net.forget();
    net.start(3);
    expect(net.settledKeys()).toEqual(["only here"]);
  });

  test("if the other members have restarted empty, also after the return of an older file", () => {
    const net = new SavingNet(3);
    net.set(0, "first");
    net.run(3000);
    net.stop(1);
    net.set(0, "second");
    net.run(3000);
    net.stop(0, 2);
    net.start(0, { hasFile: false });
    net.forget();
    net.start(1);
    expect(net.settledKeys()).toEqual(["first"]);
    net.start(2);
    expect(net.settledKeys()).toEqual(["first", "second"]);
  });

  test("if the pool stops while the server withholds the key", () => {
    const net = forgetfulNet(3, [1]);
    net.start(1);
    net.openOneExchange(0, 1);
    net.stop(0, 2);
    net.start(0, { hasFile: false });
    net.run(70_000);
    expect(net.keys(0)).toContain("kept");
  });
});
