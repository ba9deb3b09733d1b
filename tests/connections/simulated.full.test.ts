/** Long-lived connections between members, in the simulator. */
import { Rng } from "@hearsay/core";
import { Identity, identityExtension } from "@hearsay/features/identity/protocol/extension";
import { Step } from "@hearsay/mesh/connections/connection-handshake";
import { connectionLimits } from "@hearsay/mesh/connections/connection-limits";
import { ConnectionTable } from "@hearsay/mesh/connections/connection-table";
import { type Frame, maxFrameBytes, smallFrameBytes } from "@hearsay/mesh/model/contract";
import { nodeCipher, randomNonces } from "@hearsay/node/keys/cipher";
import { createCodec, Keyring } from "@hearsay/wire";
import { describe, expect, test } from "vitest";
import { identities, keyPairOf } from "../identities.ts";
import { fullOnly } from "../tiers.ts";
import { causesAt, FramePool, idsAt, recorderOf, setLimit } from "./connection-pool.ts";

type Node = FramePool["nodes"][number];
const tableOf = (node: Node) => node.machine.scope.get(ConnectionTable);
const dropsOf = (node: Node) => node.machine.swim.counters.drops;

function start(count = 3, ...settings: ConstructorParameters<typeof FramePool>) {
  const pool = new FramePool(...settings);
  pool.addConverged(count);
  const [a, b, c] = pool.nodes as [Node, Node, Node];
  return { pool, world: pool.world, a, b, c };
}

describe("a connection", () => {
  test("is opened by the first frame, serves both directions, and is closed when idle", () => {
    const { pool, world, a, b, c } = start();
    pool.send(a, b, 1);
    pool.send(a, b, 2, maxFrameBytes);
    world.run(100);
    pool.send(b, a, 3);
    world.run(100);
    expect([idsAt(a), idsAt(b)]).toEqual([[3], [1, 2]]);
    expect([tableOf(a).size, tableOf(b).size, c.machine.connections]).toEqual([1, 1, undefined]);
    world.run(connectionLimits.idleMs + 1000);
    expect([tableOf(a).size, tableOf(b).size, causesAt(a), causesAt(b)]).toEqual([0, 0, [], []]);
    world.run(2 * connectionLimits.idleMs);
    expect(tableOf(a).nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  });

  test("stays open while an extension uses it", () => {
    const { pool, world, a, b } = start();
    for (const node of [a, b]) recorderOf(node).isInUse = true;
    pool.send(a, b, 1);
    world.run(5 * connectionLimits.idleMs);
    expect(tableOf(a).counters.opened).toBe(1);
    expect(tableOf(a).isOpen("b")).toBe(true);
  });

  test("is opened again by the side that still uses it, so that it learns of the peer's end", () => {
    const { pool, world, a, b } = start();
    recorderOf(a).isInUse = true;
    pool.send(a, b, 1);
    world.run(2.5 * connectionLimits.idleMs);
    world.crash(b);
    world.run(5);
    expect([tableOf(a).counters.opened, causesAt(a)]).toEqual([3, ["lost"]]);
  });

  test("has an id that no stream of Serf has", () => {
    const { pool, world, a, b } = start();
    pool.send(a, b, 1);
    const ids = new Set<number>();
    world.runUntil(() => b.machine.connections !== undefined, 10);
    for (const table of [tableOf(a), tableOf(b)]) {
      const handle = table.handleBytes.bind(table);
      table.handleBytes = (id, bytes, now) => ids.add(Math.sign(id)) && handle(id, bytes, now);
    }
    world.run(2000);
    expect([...ids]).toEqual([-1]);
  });

  test.each([0, 0.1, 0.3, 0.5, 0.8, 1.2, 2])("is one if both members dial, %f ms apart", (ms) => {
    for (const swap of [false, true]) {
      const { pool, world, a, b } = start();
      const [first, second] = swap ? [b, a] : [a, b];
      pool.send(first, second, 1);
      world.run(ms);
      pool.send(second, first, 2);
      world.run(30);
      expect([idsAt(second), idsAt(first), causesAt(a), causesAt(b)]).toEqual([[1], [2], [], []]);
      expect([tableOf(a).size, tableOf(b).size]).toEqual([1, 1]);
    }
  });

  test("loses no frame that meets its idle close", () => {
    for (let ms = -2; ms < 4; ms += 0.25) {
      const { pool, world, a, b } = start();
      pool.send(a, b, 1);
      world.runUntil(() => idsAt(b).length > 0, 100);
      world.run(connectionLimits.idleMs - 1 + ms);
      pool.send(b, a, 2, 3_000_000);
      pool.send(b, a, 3);
      world.run(0.6);
      pool.send(a, b, 4);
      world.run(500);
      expect([idsAt(a).sort(), idsAt(b), causesAt(a), causesAt(b)]).toEqual([[2, 3], [1, 4], [], []]);
    }
  });

  test("lets a small frame overtake large ones", () => {
    const { pool, world, a, b } = start(3, { network: { bandwidth: { bytesPerSecond: 10e6, queueBytes: 1e6 } } });
    for (const id of [1, 2, 3]) pool.send(a, b, id, 4_000_000);
    world.run(50);
    pool.send(a, b, 4);
    world.run(2000);
    expect(idsAt(b)).toEqual([4, 1, 2, 3]);
  });

  test("does not send a frame that was cancelled", () => {
    const { pool, world, a, b } = start();
    pool.send(a, b, 1)!.cancel();
    pool.send(a, b, 2);
    world.run(100);
    expect([idsAt(b), tableOf(a).counters.queuedBytes]).toEqual([[2], 0]);
  });

  test("waits for a member that does not know the dialling one yet", () => {
    const { pool, world, a, b } = start(8);
    const newcomer = pool.add();
    pool.join(newcomer, a);
    world.runUntil(() => newcomer.machine.scope.peers.find("b") !== undefined, 1000);
    expect(b.machine.scope.peers.find(newcomer.machine.name)).toBeUndefined();
    pool.send(newcomer, b, 1);
    world.run(2000);
    expect([idsAt(b), causesAt(newcomer)]).toEqual([[1], []]);
  });
});

describe("a loss is reported", () => {
  test("at once when the peer's process ends", () => {
    const { pool, world, a, b } = start();
    pool.send(a, b, 1);
    world.run(100);
    world.crash(b);
    world.run(5);
    expect(causesAt(a)).toEqual(["lost"]);
  });

  test("when a firewall refuses, and the next attempts back off", () => {
    const { pool, world, a, b } = start();
    world.resetStreams(b, "into");
    for (const backoffMs of [1000, 2000, 4000]) {
      const frame = pool.send(a, b, 1)!;
      world.run(backoffMs - 100);
      expect([frame.isSent, tableOf(a).reaches("b")]).toEqual([false, false]);
      world.run(1200);
      expect(tableOf(a).reaches("b")).toBe(true);
    }
    expect(causesAt(a)).toEqual(["unreachable", "unreachable", "unreachable"]);
  });

  test("when the connection falls silent, although other members still reach the peer", () => {
    const { pool, world, a, b } = start(5);
    pool.send(a, b, 1);
    world.run(2000);
    world.network.cut(a, b);
    pool.send(a, b, 2);
    world.run(connectionLimits.silenceMs + 1500);
    expect(causesAt(a)).toEqual(["lost"]);
  });

  test("when the peer falls silent while this node's socket is full", () => {
    const { pool, world, a, b } = start(5);
    pool.send(a, b, 1);
    world.run(2000);
    world.network.cut(a, b);
    pool.send(a, b, 2, 4_000_000);
    pool.send(b, a, 3);
    world.run(100);
    world.network.cut(b, a);
    world.crash(b, { host: true });
    tableOf(a).onPeer = () => {};
    world.run(connectionLimits.silenceMs + 1500);
    expect([idsAt(a), causesAt(a)]).toEqual([[3], ["lost"]]);
  });

  test("not after a pause of the sender", () => {
    const { pool, world, a, b } = start(2, { config: { suspicionMult: 100 } });
    pool.send(a, b, 1);
    world.run(100);
    world.stall(a, 15_000);
    world.run(20_000);
    expect(causesAt(a)).toEqual([]);
  });
});

describe("the connection of a member that has left", () => {
  function left() {
    const started = start();
    const { pool, world, a, b } = started;
    pool.send(a, b, 1);
    world.run(100);
    world.act(b, (machine, now) => machine.leave(now));
    world.runUntil(() => !tableOf(a).supports("b"), 10_000);
    return started;
  }

  test("is read to its end, and is not written to", () => {
    const { pool, world, a, b } = left();
    const { bytesSent } = tableOf(a).counters;
    pool.send(b, a, 2);
    world.run(2000);
    expect([idsAt(a), causesAt(a), tableOf(a).counters.bytesSent]).toEqual([[2], [], bytesSent]);
    world.crash(b);
    world.run(5);
    expect([causesAt(a), tableOf(a).size]).toEqual([["gone"], 0]);
  });

  test("ends although the member never closes it", () => {
    const { world, a, b } = left();
    world.crash(b, { host: true });
    world.run(connectionLimits.silenceMs + 1500);
    expect([causesAt(a), tableOf(a).size]).toEqual([["gone"], 0]);
  });

  test("ends when the member returns", () => {
    const { pool, world, a, b } = left();
    world.crash(b, { host: true });
    pool.restart(b, a);
    world.runUntil(() => tableOf(a).supports("b"), 5000);
    pool.send(a, b, 2);
    world.run(1000);
    expect([causesAt(a), idsAt(b)]).toEqual([["gone"], [2]]);
  });
});

describe("limits", () => {
  test("a peer that does not read holds a bounded queue, which is released", () => {
    const { pool, world, a, b } = start();
    pool.send(a, b, 0);
    world.run(100);
    world.stall(b, 60_000);
    let count = 0;
    while (pool.send(a, b, ++count, smallFrameBytes)) world.run(1);
    expect(count * smallFrameBytes).toBeLessThan(connectionLimits.peerQueueBytes + 2_000_000);
    world.run(30_000);
    expect([tableOf(a).counters.queuedBytes, tableOf(a).size]).toEqual([0, 0]);
  });

  test("frames to more members than connections all arrive", () => {
    const { pool, world, a } = start(700, { fidelity: "objects" });
    const others = pool.nodes.slice(1);
    for (const node of others) pool.send(a, node, 1);
    let most = 0;
    world.runUntil(() => (most = Math.max(most, tableOf(a).size)) < 0, 1000, 5);
    expect(most).toBe(connectionLimits.connections);
    expect([others.filter((node) => idsAt(node).length !== 1).length, causesAt(a)]).toEqual([0, []]);
  });

  test.each(["a", "b"])("a member that waits in vain for a free connection of %s is told so", (name) => {
    setLimit("connections", 1);
    const { pool, world, a, b, c } = start();
    pool.send(c, name === "a" ? a : b, 1);
    world.run(100);
    pool.send(a, b, 2);
    world.run(connectionLimits.openMs + 100);
    expect(causesAt(a)).toEqual(["crowded"]);
  });

  test("large frames beyond the budget wait, for longer than a silent peer may, and all arrive", () => {
    setLimit("incomingBytes", maxFrameBytes);
    const { pool, world, a } = start(4, { network: { bandwidth: { bytesPerSecond: 200_000, queueBytes: 1e6 } } });
    for (const [i, node] of pool.nodes.slice(1).entries()) pool.send(node, a, i, 3_000_000);
    world.run(10_000);
    expect(tableOf(a).counters.bytesReceived).toBeLessThan(2_000_000 + 2 * 300_000);
    pool.send(a, pool.nodes[3]!, 9);
    world.run(40_000);
    expect([idsAt(a).sort(), pool.nodes.flatMap(causesAt)]).toEqual([[0, 1, 2], []]);
  });

  test("a large frame that stops ends its connection, and frees the budget", () => {
    setLimit("incomingBytes", maxFrameBytes);
    const { pool, world, a, b, c } = start(3, { config: { suspicionMult: 100 } });
    pool.send(b, a, 1, 4_000_000);
    world.runUntil(() => a.machine.scope.connections.isReceiving("b"), 100, 0.01);
    world.stall(b, 60_000);
    pool.send(c, a, 2, 4_000_000);
    world.run(5000);
    expect(idsAt(a)).toEqual([]);
    world.run(8000);
    expect([idsAt(a), causesAt(a), causesAt(c)]).toEqual([[2], ["lost"], []]);
  });

  test("a connection takes nothing before its confirmation", () => {
    const { pool, world, a, b } = start();
    pool.send(a, b, 1);
    world.runUntil(() => b.machine.connections !== undefined, 10);
    const table = tableOf(b);
    const handle = table.handleBytes.bind(table);
    // A batch that announces a frame of 4 MiB.
    table.handleBytes = (id, _, now) => handle(id, Uint8Array.of(0, 0, 0, 4, 1, 64, 0, 0), now);
    world.run(10);
    expect([dropsOf(b)["extension-malformed"], table.size]).toEqual([1, 0]);
  });

  test("a malformed frame is counted, and ends the connection", () => {
    const { world, a, b } = start();
    world.act(a, (machine) => machine.scope.connections.send("b", [Uint8Array.of(0xfe)]));
    world.run(100);
    expect([dropsOf(b)["extension-malformed"], causesAt(a)]).toEqual([1, ["lost"]]);
  });
});

describe("with encryption", () => {
  const key = (byte: number) => new Uint8Array(32).fill(byte);

  function encrypted() {
    const ring = (): Keyring => new Keyring([key(1)], () => started.world.now);
    const rings = { a: ring(), b: ring() };
    const codecOf = (name: string) =>
      createCodec({
        label: "pool",
        keyring: rings[name as "a"],
        cipherFactory: nodeCipher,
        nonceSource: randomNonces(),
      });
    const started = start(2, {}, (name) => ({ codec: codecOf(name) }));
    started.pool.send(started.a, started.b, 1);
    started.world.run(100);
    return { ...started, rings };
  }

  /** Changes the chunks that a node reads. */
  function intercept(node: Node, change: (chunk: Uint8Array) => Uint8Array[]) {
    const table = tableOf(node);
    const handle = table.handleBytes.bind(table);
    table.handleBytes = (id, bytes, now) => {
      for (const chunk of change(bytes)) handle(id, chunk, now);
      return true;
    };
  }

  test("a connection survives a change of keys", () => {
    const { pool, world, a, b, rings } = encrypted();
    const steps = [
      (ring: Keyring) => ring.add(key(2)),
      (ring: Keyring) => ring.use(key(2)),
      (ring: Keyring) => ring.remove(key(1)),
    ];
    let id = 1;
    for (const step of steps)
      for (const ring of [rings.a, rings.b]) {
        step(ring);
        pool.send(a, b, ++id, 300_000);
        pool.send(b, a, id);
        world.run(100);
      }
    expect([idsAt(b).length, idsAt(a).length, tableOf(a).counters.opened]).toEqual([7, 6, 1]);
  });

  test.each([
    [9900, [1, 2], []],
    [10_100, [1], ["lost"]],
  ])("a batch with a key that was removed %i ms ago gives the frames %j", (ms, ids, causes) => {
    const { pool, world, a, b, rings } = encrypted();
    for (const ring of [rings.a, rings.b]) ring.add(key(2));
    rings.b.use(key(2));
    rings.b.remove(key(1));
    rings.a.use(key(2));
    world.run(ms);
    rings.a.use(key(1));
    pool.send(a, b, 2);
    world.run(10);
    expect([idsAt(b), causesAt(b)]).toEqual([ids, causes]);
  });

  test.each(Array.from({ length: 24 }, (_, bit) => bit))("a changed bit %i of a length ends the connection", (bit) => {
    const { pool, world, a, b } = encrypted();
    let isArmed = true;
    intercept(b, (chunk) => {
      if (isArmed) chunk[3 - (bit >> 3)]! ^= 1 << (bit & 7);
      isArmed = false;
      return [chunk];
    });
    for (let id = 2; id < 26 && causesAt(b).length === 0; id++) {
      pool.send(a, b, id, 100);
      world.run(500);
    }
    expect([idsAt(b), causesAt(b)]).toEqual([[1], ["lost"]]);
  });

  test("a member without the new key reads nothing more", () => {
    const { pool, world, a, b, rings } = encrypted();
    rings.a.add(key(2));
    rings.a.use(key(2));
    pool.send(a, b, 2);
    world.run(10);
    expect([idsAt(b), causesAt(a)]).toEqual([[1], ["lost"]]);
  });

  test("bytes may arrive one by one, and show no content", () => {
    const { pool, world, a, b } = encrypted();
    let seen = "";
    intercept(b, (chunk) => {
      seen += Buffer.from(chunk).toString("hex");
      return [...chunk].map((byte) => Uint8Array.of(byte));
    });
    pool.send(a, b, 2, 100);
    world.run(10);
    expect(idsAt(b)).toEqual([1, 2]);
    expect(seen).not.toContain("05060708090a");
  });

  const held: Uint8Array[] = [];
  test.each<[string, (chunk: Uint8Array) => Uint8Array[], string, number[]]>([
    ["replayed", (chunk) => [chunk, chunk], "decrypt-failed", [1, 2]],
    ["reordered", (chunk) => (held.unshift(chunk) === 2 ? held : []), "decrypt-failed", [1]],
    ["changed", (chunk) => [chunk.map((byte, i) => (i === 9 ? ~byte : byte))], "decrypt-failed", [1]],
    ["sent in plain", () => [Uint8Array.of(0, 0, 0, 9, 0, 0, 0, 5, 0xfe, 0, 0, 0, 9)], "not-encrypted", [1]],
    ["too long", () => [Uint8Array.of(1, 255, 255, 255)], "stream-too-large", [1]],
  ])("a batch that is %s is counted, and has no effect", (_, change, reason, ids) => {
    const { pool, world, a, b } = encrypted();
    intercept(b, change);
    pool.send(a, b, 2);
    world.run(0.01);
    pool.send(a, b, 3);
    world.run(10);
    expect([idsAt(b), dropsOf(b)[reason], causesAt(b)]).toEqual([ids, 1, ["lost"]]);
  });
});

describe("after a restart of the peer", () => {
  /** Stands in for the exchange of process ids. */
  function connected(ids: Record<string, number> = { a: 1, b: -2 }) {
    const started = start(2, {}, () => ({ before: [() => ({ processIdOf: (name) => ids[name] })] }));
    started.pool.send(started.a, started.b, 1);
    started.world.run(3000);
    const tell = () => {
      started.world.act(started.a, (machine, now) => machine.run(now, () => tableOf(started.a).onRestart("b", now)));
      started.world.run(100);
    };
    return { ...started, ids, tell };
  }

  test("the connection to the earlier process ends, although that process still runs", () => {
    const { a, ids, tell } = connected();
    ids.b = 3;
    tell();
    expect(causesAt(a)).toEqual(["lost"]);
  });

  test.each([
    ["has", undefined],
    ["has not", {}],
  ])("a connection to the new process stays, if the peer %s named its process", (_, ids) => {
    const { a, b, tell } = connected(ids);
    tell();
    expect([causesAt(a), tableOf(a).isOpen("b"), dropsOf(b)["extension-unknown-type"] ?? 0]).toEqual([[], true, 0]);
  });

  test("if the peer has not named its process, the reset by the peer's host is asked for at once", () => {
    const { pool, world, a, b, tell } = connected({});
    world.crash(b, { host: true });
    pool.restart(b, a);
    tell();
    expect(causesAt(a)).toEqual(["lost"]);
  });
});

describe("in the mode enforce", () => {
  function signing() {
    const identityOf = identities();
    const pool = new FramePool({}, (name) => ({ before: [identityExtension(identityOf(name).identity)] }));
    const [a, b, c] = [pool.add(), pool.add(), pool.add()];
    for (const node of [b, c]) pool.join(node, a);
    pool.world.run(5000);
    return { pool, world: pool.world, a, b, c };
  }

  test("signing members connect", () => {
    const { pool, world, a, b } = signing();
    pool.send(a, b, 1);
    world.run(10);
    expect(idsAt(b)).toEqual([1]);
  });

  test.each([
    ["revoked", (key: string) => ({ revoked: [key] })],
    ["replaced", () => ({ keys: { b: keyPairOf("another").publicKey } })],
  ])("a connection ends at once when the peer's key is %s, and others stay", (_, lists) => {
    const { pool, world, a, b, c } = signing();
    for (const node of [b, c]) pool.send(node, a, 1);
    world.run(100);
    const trust = { keys: {}, authority: undefined, firstUse: true, revoked: [], unsigned: [] };
    const changed = { ...trust, ...lists(keyPairOf("b").publicKey) };
    world.act(a, (machine, now) => machine.run(now, () => machine.scope.get(Identity).setTrust(changed)));
    expect([tableOf(a).size, recorderOf(a).disconnects.map(({ name }) => name)]).toEqual([1, ["b"]]);
    for (const id of [2, 3]) {
      pool.send(b, a, id);
      world.run(1000);
    }
    expect(idsAt(a)).toEqual([1, 1]);
  });

  test.each([
    ["hello", "a", Step.hello],
    ["welcome", "b", Step.welcome],
    ["confirmation", "a", Step.confirm],
  ] as const)("a %s with the signature of another member opens no connection", (_, signer, step) => {
    const started = signing();
    const { pool, world, a, b, c } = started;
    const attestor = started[signer].machine.scope.attestor!;
    const prove = attestor.prove.bind(attestor);
    const other = c.machine.scope.attestor!;
    // The step follows the prefix of the statement.
    attestor.prove = (statement) => (statement[20] === step ? other.prove(statement) : prove(statement));
    pool.send(a, b, 1);
    world.run(6000);
    expect([idsAt(b), causesAt(a).length]).toEqual([[], 1]);
    expect(Object.keys((signer === "a" ? b : a).machine.scope.drops()).join()).toContain("data-invalid");
  });
});

test("random bytes never throw, and leave nothing reserved", () => {
  const rng = new Rng(1);
  const { pool, world, a, b } = start(2);
  pool.send(a, b, 1);
  world.run(10);
  const table = tableOf(b);
  const handle = table.handleBytes.bind(table);
  table.handleBytes = (id, bytes, now) =>
    handle(
      id,
      bytes.map((byte, i) => (i < 12 && rng.below(6) === 0 ? rng.below(7) : byte)),
      now,
    );
  recorderOf(b).onFrame = () => true;
  for (let i = 0; i < 1500; i++) {
    pool.send(a, b, i, rng.below(4) === 0 ? 70_000 : 5);
    world.run(rng.below(20) === 0 ? 12_000 : 5);
  }
  table.handleBytes = handle;
  world.run(4 * connectionLimits.idleMs);
  expect(Object.keys(dropsOf(b))).toContain("extension-malformed");
  expect([table.size, tableOf(a).size, tableOf(a).counters.queuedBytes]).toEqual([0, 0, 0]);
});

test.each([1, 2, ...fullOnly(3, 4, 5, 6, 7, 8)])(
  "under random faults no frame is lost without a report: seed %i",
  (seed) => {
    const rng = new Rng(seed);
    const { pool, world } = start(4, { seed, network: { loss: rng.below(2) * 0.1 } });
    const pick = () => pool.nodes[rng.below(4)]!;
    type Recorder = ReturnType<typeof recorderOf>;
    const sent: {
      frame: Frame;
      id: number;
      at: number;
      from: Node;
      recorder: Recorder;
      to: string;
      isLarge: boolean;
    }[] = [];
    const recorders = new Set(pool.nodes.map(recorderOf));
    const pausedUntil = new Map<Node, number>();
    for (let id = 0; id < 300; id++) {
      const [from, to] = [pick(), pick()];
      if (from === to || (pausedUntil.get(from) ?? -1) >= world.now) continue;
      const fault = rng.below(60);
      if (fault === 0) world.partition([from]);
      else if (fault === 1) world.resetStreams(from, rng.below(2) ? "into" : "from");
      else if (fault === 2) {
        pausedUntil.set(from, world.now + rng.below(15_000));
        world.stall(from, pausedUntil.get(from)! - world.now);
      } else if (fault === 3) {
        world.crash(from, { host: rng.below(2) === 0 });
        pool.restart(from, to);
        recorders.add(recorderOf(from));
      } else if (fault < 9) world.heal();
      else {
        const isLarge = rng.below(8) === 0;
        const frame = pool.send(from, to, id, isLarge ? 600_000 : 50);
        if (frame)
          sent.push({ frame, id, at: world.now, from, recorder: recorderOf(from), to: to.machine.name, isLarge });
      }
      world.run([0, 0.3, 1, 100, 3000, 59_999][rng.below(6)]!);
    }
    world.heal();
    world.run(4 * connectionLimits.idleMs);

    const arrived = [...recorders].flatMap(({ frames }) => frames.map(({ id }) => id));
    expect(arrived.length).toBeGreaterThan(30);
    expect(new Set(arrived).size).toBe(arrived.length);
    for (const { frame, id, at, from, recorder, to } of sent) {
      if (!frame.isSent) expect(arrived).not.toContain(id);
      if (arrived.includes(id) || recorder !== recorderOf(from)) continue;
      expect(
        recorder.disconnects.some((one) => one.name === to && one.at >= at),
        `frame ${id}`,
      ).toBe(true);
    }
    for (const { frames } of recorders)
      for (const lane of new Set(frames.map(({ from, length }) => `${from} ${length}`))) {
        const ids = frames.filter(({ from, length }) => `${from} ${length}` === lane).map(({ id }) => id);
        expect(ids).toEqual(ids.toSorted((x, y) => x - y));
      }
    for (const { machine } of pool.nodes) {
      const table = machine.scope.find(ConnectionTable);
      expect([table?.size ?? 0, table?.counters.queuedBytes ?? 0]).toEqual([0, 0]);
    }
  },
);
