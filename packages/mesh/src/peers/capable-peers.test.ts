import { Rng } from "@hearsay/core";
import { expect, it, vi } from "vitest";
import { type CapablePeer, CapablePeers, SeenPeers } from "./capable-peers.ts";

it("lists the live members with a capability, whatever changed since the last list", () => {
  const rng = new Rng(1);
  const peers = new CapablePeers();
  const expected = new Map<string, CapablePeer>();
  for (let i = 0; i < 500; i++) {
    const name = `member ${rng.below(12)}`;
    if (rng.below(4) === 0) expect(peers.delete(name)).toBe(expected.delete(name));
    else {
      const can = ["", "a", "b", "ab"][rng.below(4)]!;
      const endpoint = { address: `10.0.0.${rng.below(2)}`, port: rng.below(2) };
      const peer = { name, endpoint, can, alive: rng.below(3) > 0 };
      const isSame = JSON.stringify(expected.get(name)) === JSON.stringify(peer);
      expect(peers.set(peer)).toBe(!isSame);
      expected.set(name, peer);
    }
    expect(peers.find(name)).toEqual(expected.get(name));
    for (const letter of rng.below(2) === 0 ? ["a", "b"] : []) {
      const living = [...expected.values()].filter(({ can, alive }) => alive && can.includes(letter));
      expect([...peers.living(letter)].sort()).toEqual(living.map((peer) => peer.name).sort());
    }
  }
});

it("in a large pool, a failure neither rebuilds the list of live members nor searches its names", () => {
  const peers = new CapablePeers();
  const set = (i: number, alive: boolean) =>
    peers.set({ name: `member ${i}`, endpoint: { address: "10.0.0.1", port: i }, can: "s", alive });
  for (let i = 0; i < 1000; i++) set(i, true);
  const names = peers.living("s");
  const readFirst = vi.fn(() => "member 0");
  Object.defineProperty(names, 0, { get: readFirst });
  for (let i = 50; i < 75; i++) set(i, false);
  expect(readFirst.mock.calls.length).toBeLessThanOrEqual(1);
  expect(peers.living("s")).toBe(names);
  expect(names).toHaveLength(975);
});

it("machines of one process share equal records", () => {
  const seen = new SeenPeers();
  const peerAt = (port: number) => ({ name: "a", endpoint: { address: "10.0.0.1", port }, can: "s", alive: true });
  const [first, equal, moved] = [peerAt(1), peerAt(1), peerAt(2)];
  expect([first, equal, moved, peerAt(2)].map((peer) => seen.shared(peer))).toEqual([first, first, moved, moved]);
  expect([seen.shared(peerAt(2)) === moved, seen.shared(first) === first]).toEqual([true, true]);
});
