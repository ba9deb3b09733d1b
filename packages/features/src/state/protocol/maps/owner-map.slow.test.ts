import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { HashTree, leafOf } from "../codec/hash-tree.ts";
import { OwnerMap } from "./owner-map.ts";
import { packDelta } from "./packing.ts";

const value = Uint8Array.of(1);
const ignore = () => {};
const delta = { owner: "o", generation: 1, lastGcVersion: 0, from: 0, to: 0, writes: [] };

describe("OwnerMap", () => {
  it("refuses a delta that starts above its version, and ignores old ones", () => {
    const copy = new OwnerMap("o", 0);
    expect(copy.apply({ ...delta, from: 1, to: 2 }, 9, 0, ignore)).toBe("gap");
    expect(copy.apply({ ...delta, to: 2, writes: [{ key: "a", version: 2, value }] }, 9, 0, ignore)).toBe("applied");
    expect(copy.apply({ ...delta, from: 3, to: 4 }, 9, 0, ignore)).toBe("gap");
    expect(copy.apply({ ...delta, from: 0, to: 2 }, 9, 0, ignore)).toBe("stale");
    expect(copy.apply({ ...delta, generation: 0, from: 2, to: 9 }, 9, 0, ignore)).toBe("stale");
    expect(copy.apply({ ...delta, generation: 2, from: 2, to: 9 }, 9, 0, ignore)).toBe("gap");
    expect(copy.line()).toMatchObject({ generation: 1, maxVersion: 2 });
  });

  it("is replaced below another copy's watermark, and reports the removed keys", () => {
    const owner = new OwnerMap("o", 1);
    owner.write("a", value, 0);
    owner.write("b", value, 0);
    const copy = new OwnerMap("o", 0);
    copy.apply({ ...owner.line(), from: 0, to: 2, writes: [...owner.entries()] }, 9, 0, ignore);
    owner.write("a", null, 0);
    owner.collect(1, 9);
    expect(owner.lastGcVersion).toBe(3);
    expect(owner.neededFrom(copy.line())).toBe(0);
    const changes: unknown[] = [];
    const writes = [...owner.entries()];
    expect(copy.apply({ ...owner.line(), from: 0, to: 2, writes }, 9, 0, (...change) => changes.push(change))).toBe(
      "applied",
    );
    expect(changes).toEqual([]);
    // The truncated delta ends below the watermark, but the next one can continue from there.
    expect(owner.neededFrom(copy.line())).toBe(2);
    copy.apply({ ...owner.line(), from: 2, to: 3, writes: [] }, 9, 0, (...change) => changes.push(change));
    expect(changes).toEqual([["a", value, null]]);
  });

  it("of a restarted owner is the same in an old copy and in a new one", () => {
    const writes = (first: number) => [
      { key: "a", version: first, value, leftMs: 500 },
      { key: "b", version: first + 1, value: null },
    ];
    const [old, fresh] = [new OwnerMap("o", 1), new OwnerMap("o", 0)];
    old.apply(
      { ...delta, to: 9, lastGcVersion: 3, writes: [...writes(7), { key: "c", version: 9, value }] },
      9,
      0,
      ignore,
    );
    old.heartbeat = 70;
    old.hide("a");
    const restarted = { ...delta, generation: 2, to: 2, writes: writes(1) };
    for (const copy of [old, fresh]) expect(copy.apply(restarted, 9, 100, ignore)).toBe("applied");
    const contents = (copy: OwnerMap) => ({
      line: copy.line(),
      entries: [...copy.entries()],
      counts: [copy.liveCount, copy.tombstoneCount, copy.bytes, copy.heartbeat, copy.endsAt],
      visible: copy.get("a"),
    });
    expect(contents(old)).toEqual(contents(fresh));
    expect(fresh.endsAt).toBe(600);
  });

  it("has the counts, bytes and hash of its entries after any writes, deletions and collections", () => {
    const rng = new Rng(1);
    const map = new OwnerMap("o", 1);
    for (let step = 0; step < 500; step++) {
      const written = rng.float() < 0.6 ? new Uint8Array(rng.below(50)) : null;
      map.write(`key ${rng.below(20)}`, written, step);
      if (step % 7 === 0) map.collect(step - rng.below(30), rng.below(10));
      const copy = new OwnerMap("o", 0);
      copy.apply({ ...map.line(), from: 0, to: map.maxVersion, writes: [...map.entries()] }, 99, 0, ignore);
      const counts = ({ liveCount, tombstoneCount, bytes, hash }: OwnerMap) => [liveCount, tombstoneCount, bytes, hash];
      expect(counts(map)).toEqual(counts(copy));
    }
  });

  it("drops the oldest tombstones beyond the limit, at constant cost", () => {
    const owner = new OwnerMap("o", 1);
    owner.write("first", value, 0);
    for (let i = 0; i < 100_000; i++) {
      for (const written of [value, null]) {
        owner.write(`k${i}`, written, 0);
        owner.collect(Number.NEGATIVE_INFINITY, 1000);
      }
    }
    expect([owner.liveCount, owner.tombstoneCount, owner.maxVersion]).toEqual([1, 1000, 200_001]);
    expect(owner.lastGcVersion).toBe(200_001 - 2 * 1000);
    const held = new Map(Array.from(owner.entries(), ({ key, value }) => [key, value]));
    expect([held.get("k98999"), held.get("k99000")]).toEqual([undefined, null]);
  });

  it("refuses a delta as a whole if it has too many keys", () => {
    const copy = new OwnerMap("o", 0);
    const writes = Array.from({ length: 5 }, (_, i) => ({ key: `k${i}`, version: i + 1, value }));
    expect(copy.apply({ ...delta, to: 5, writes }, 2, 0, ignore)).toBe("too-many-keys");
    expect(copy.line()).toMatchObject({ generation: 0, maxVersion: 0 });
  });

  it("is packed from the oldest write on, without gaps", () => {
    const owner = new OwnerMap("o", 1);
    owner.write("a", new Uint8Array(100), 0);
    owner.write("b", new Uint8Array(2000), 0);
    owner.write("c", new Uint8Array(10), 0);
    expect(packDelta(owner, 0, 500, 9, 0)).toMatchObject({ to: 1, isComplete: false });
    expect(packDelta(owner, 1, 500, 9, 0)).toBeUndefined();
    expect(packDelta(owner, 2, 500, 9, 0)).toMatchObject({ to: 3, isComplete: true });
    owner.write("b", value, 0);
    expect(packDelta(owner, 0, 500, 9, 0)).toMatchObject({ to: 4, isComplete: true });
    expect(packDelta(owner, 0, 500, 2, 0)).toMatchObject({ to: 3, writes: 2, isComplete: false });
    expect(packDelta(owner, 0, 500, 0, 0)).toBeUndefined();
  });
});

describe("HashTree", () => {
  it("has the hashes, the numbers and the order of a plain list of items, of any length", () => {
    const rng = new Rng(1);
    const tree = new HashTree();
    const items = new Map<string, number>();
    const check = (node: number) => {
      const under = [...items].filter(([name]) => isUnder(name, node));
      const sorted = under.map(([name]) => name).sort((a, b) => leafOf(a) - leafOf(b));
      expect(tree.names(node)).toEqual(sorted);
      expect(tree.count(node)).toBe(under.length);
      expect(tree.hash(node)).toBe(under.reduce((sum, [, hash]) => (sum + hash) >>> 0, 0));
    };
    for (let i = 0; i < 4000; i++) {
      const name = `n${rng.below(2500)}`;
      if (rng.below(4) === 0) {
        tree.delete(name);
        items.delete(name);
      } else {
        const hash = rng.uint32();
        tree.set(name, hash);
        items.set(name, hash);
      }
      if (i % 100 === 0) for (const node of [0, 1 + rng.below(16), 17 + rng.below(256), leafOf(name)]) check(node);
    }
  });

  it("does not depend on the order of changes, and locates differences", () => {
    const a = new HashTree();
    const b = new HashTree();
    for (let i = 0; i < 1000; i++) a.set(`n${i}`, i * 2654435761);
    for (let i = 999; i >= 0; i--) b.set(`n${i}`, 7);
    for (let i = 0; i < 1000; i++) b.set(`n${i}`, i * 2654435761);
    expect(b.root).toBe(a.root);
    expect(a.size).toBe(1000);
    b.set("n500", 1);
    expect(b.root).not.toBe(a.root);
    expect(b.hash(leafOf("n500"))).not.toBe(a.hash(leafOf("n500")));
    const top = Array.from({ length: 16 }, (_, i) => 1 + i).filter((node) => a.hash(node) !== b.hash(node));
    expect(top).toHaveLength(1);
    expect(isUnder("n500", top[0]!)).toBe(true);
    expect([...a.names(top[0]!)]).toContain("n500");
    expect([...a.names(0)]).toHaveLength(1000);
    for (let i = 0; i < 1000; i++) b.delete(`n${i}`);
    expect([b.root, b.size, b.count(leafOf("n500"))]).toEqual([0, 0, 0]);
  });
});

/** Whether the item of that name lies under the node of a `HashTree`, whose nodes have 16 children. */
function isUnder(name: string, node: number): boolean {
  let at = leafOf(name);
  while (at > node) at = Math.floor((at - 1) / 16);
  return at === node;
}

it("finds the writes above any version of a large map, and of its copy", () => {
  const rng = new Rng(1);
  const [map, copy] = [new OwnerMap("o", 1), new OwnerMap("o", 1)];
  for (let step = 0; step < 100; step++) {
    for (let i = 0; i < 20; i++) map.write(`k${rng.below(300)}`, rng.below(5) > 0 ? Uint8Array.of(i) : null, 0);
    const from = copy.maxVersion;
    copy.apply({ ...map.line(), from, to: map.maxVersion, writes: map.entriesAbove(from) }, 1000, 0, () => {});
    map.collect(-1, 30);
    const version = Math.max(0, map.maxVersion - rng.below(300));
    for (const one of [map, copy])
      expect(one.entriesAbove(version)).toEqual([...one.entries()].filter((entry) => entry.version > version));
  }
});
