import { hashText } from "@hearsay/mesh/peers/hash";
import { expect, test } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { encodeDeletionLine, encodeDigest, MessageBuilder } from "../codec/encode.ts";
import { noStamp } from "../codec/hlc.ts";
import { keyIdOf } from "../codec/key-id.ts";
import { type DeletionLine, maxDeletions, Section, Tree } from "../codec/messages.ts";
import { decodeSnapshot, encodeSnapshot } from "../codec/snapshot.ts";
import { bytes, endpointOf, Net, wallStartMs } from "../testing/net.ts";

const line = (key: string, ms: number) => ({ id: keyIdOf(key), ms, count: 0 });
const lines = (from: number, length: number) => Array.from({ length }, (_, i) => line(`key ${from + i}`, from + i));
const recordOf = (net: Net, i: number) => decodeSnapshot(net.nodes[i]!.saveShared(), 99).digests[0]?.deletions ?? [];
const agree = (net: Net) => new Set(net.nodes.map((node) => node.checksum)).size === 1;

function restore(net: Net, i: number, deletions: DeletionLine[]): void {
  net.nodes[i]!.restoreShared(encodeSnapshot([], deletions), net.now);
}

function message(deletions: DeletionLine[]): Uint8Array {
  const builder = new MessageBuilder(Number.POSITIVE_INFINITY);
  builder.add(Section.digests, encodeDigest(Tree.deletions, 0, false, deletions.map(encodeDeletionLine)));
  return builder.finish({ mode: "push-pull", initiator: false, rumour: false, roots: undefined });
}

test("full records agree on the latest deletions, and one more costs a few packets", () => {
  const net = new Net({ nodes: 3 });
  restore(net, 0, lines(1, maxDeletions));
  restore(net, 1, lines(5000, maxDeletions));
  net.until(() => agree(net), 60_000);
  expect(recordOf(net, 2)).toEqual(lines(5000, maxDeletions));
  net.run(1000);
  const { streams, packetBytes } = net;
  restore(net, 0, lines(50_000, 1));
  net.until(() => agree(net), 60_000);
  expect(net.streams).toBe(streams);
  expect(net.packetBytes - packetBytes).toBeLessThan(10_000);
});

test.each(["push", "pull", "push-pull"] as const)("records agree by packets alone, with loss, in mode %s", (mode) => {
  const net = new Net({ nodes: 3, noStreams: true, loss: 0.1, config: { mode } });
  restore(net, 0, lines(1, 200));
  restore(net, 1, [line("key 1", 999)]);
  net.until(() => agree(net), 120_000);
  expect(recordOf(net, 2)).toEqual([...lines(2, 199), line("key 1", 999)]);
});

test("a leaving node hands its record to a peer", () => {
  const net = new Net({ nodes: 2 });
  const node = net.nodes[0]!;
  restore(net, 0, lines(1, 3000));
  node.beginLeaving();
  node.handOff({ endpoint: endpointOf(1) }, net.now);
  for (let i = 0; i < 20 && !node.isHandedOff; i++) {
    node.askHandoff();
    net.run(100);
  }
  expect([node.isHandedOff, recordOf(net, 1).length]).toEqual([true, 3000]);
});

test.each([5000, 60_000])("keys with a ttl leave no line in the record, with maxDriftMs %i", (maxDriftMs) => {
  const net = new Net({ nodes: 2, config: { maxDriftMs, tombstoneGraceMs: 20_000 } });
  for (const key of ["expired", "deleted"]) net.nodes[0]!.setShared(key, bytes("1"), net.now, 5000);
  net.run(3000);
  net.nodes[0]!.deleteShared("deleted", net.now);
  net.run(40_000);
  for (const node of net.nodes) expect(node.saveShared()).toEqual(encodeSnapshot([]));
});

test("a forged line does no more than a deletion: it spares own keys and later writes", () => {
  const net = new Net({ nodes: 2 });
  const node = net.nodes[0]!;
  node.set("near", bytes("1"), net.now);
  for (const key of ["near", "far"]) node.setShared(key, bytes("1"), net.now);
  const limit = wallStartMs + node.config.maxDriftMs;
  node.handlePacket(endpointOf(1), message([line("near", limit), line("far", limit + 1)]), net.now);
  expect(node.sharedEntries().map(({ key }) => key)).toEqual(["far"]);
  expect([...node.counters.drops]).toEqual([["clock-drift", 1]]);
  net.until(() => agree(net), 10_000);
  net.nodes[1]!.setShared("near", bytes("2"), net.now);
  net.run(5000);
  expect([node.get("near"), node.getShared("near")?.value]).toEqual([bytes("1"), bytes("2")]);
});

test("a corrected clock removes the lines that lie in the future", () => {
  const net = new Net({ nodes: 1 });
  net.setWall(0, 1e9);
  restore(net, 0, [line("past", 1), line("future", wallStartMs + 1e8)]);
  net.setWall(0, 0);
  expect(recordOf(net, 0)).toEqual([line("past", 1)]);
});

test("malformed ids and too many lines are refused", () => {
  expect(decodeStateMessage(message([{ ...noStamp, id: "x".repeat(19) }]), 99)).toBe("field-range");
  expect(decodeStateMessage(message(Array(4 * maxDeletions + 1).fill(line("k", 1))), 99)).toBe("count-too-large");
});

test("the stored format does not change", () => {
  const writes = [{ key: "k", ms: 5, count: 1, writer: "w", ttlMs: 7, value: null, coversMs: 99 }];
  const deletions = [line("allow/bob", 3)];
  const stored = encodeSnapshot(writes, deletions);
  expect(Array.from(stored, (byte) => byte.toString(16).padStart(2, "0")).join("")).toMatchInlineSnapshot(
    `"e09b040000c0c0c0c0c0c09197a16b0501a17707c063c0e09b040000c0c091940200c39193b3616663656137643830623130653662393039360300c0c0c0c0c0"`,
  );
  expect(decodeSnapshot(stored, 99)).toMatchObject({ writes, digests: [{ deletions }] });
});

test("a line spares a key with the same FNV hash", () => {
  const net = new Net({ nodes: 1 });
  for (const key of ["declinate", "macallums"]) net.nodes[0]!.setShared(key, bytes("1"), net.now);
  restore(net, 0, [line("declinate", wallStartMs + 1000)]);
  expect(hashText("declinate")).toBe(hashText("macallums"));
  expect(net.nodes[0]!.sharedEntries().map(({ key }) => key)).toEqual(["macallums"]);
});

test.each([1e6 / 3, Number.POSITIVE_INFINITY])("a write of 0.4.0 is saved with a grace period of %d ms", (grace) => {
  const node = new Net({ nodes: 1, config: { tombstoneGraceMs: grace } }).nodes[0]!;
  const writes = [{ key: "k", ms: wallStartMs, count: 0, writer: "w", ttlMs: 5000, value: bytes("1") }];
  node.restoreShared(encodeSnapshot(writes), 0);
  expect(decodeSnapshot(node.saveShared(), 99).writes).toMatchObject(writes);
});
