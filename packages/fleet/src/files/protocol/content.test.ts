/** Many downloads of one file in virtual time: every chunk arrives everywhere, and the source sends little more than one copy. */
import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { leastSent } from "./choose-chunk.ts";
import { allChunks, chunkSetBytes, countChunks, hasChunk } from "./chunk-set.ts";
import { Download, type WantedRequest } from "./download.ts";
import { Pacer } from "./pacer.ts";

interface SwarmOptions {
  readonly members: number;
  readonly chunks: number;
  readonly zones?: number;
  /** Members whose chunks are all wrong. */
  readonly liars?: readonly string[];
  /** Members that never answer. */
  readonly dead?: readonly string[];
}

interface Waiting {
  readonly at: number;
  readonly run: () => void;
}

/** A chunk takes 10 ms to send; a member sends one at a time. Returns what happened. */
function swarm({ members, chunks, zones = 1, liars = [], dead = [] }: SwarmOptions) {
  const rng = new Rng(1);
  const names = Array.from({ length: members }, (_, i) => `m${i}`);
  const zoneOf = (name: string) => (name === "source" ? 0 : Number(name.slice(1)) % zones);
  const have = new Map<string, Uint8Array>(names.map((name) => [name, new Uint8Array(chunkSetBytes(chunks))]));
  have.set("source", allChunks(chunks));
  for (const liar of liars) have.set(liar, allChunks(chunks));
  const uplinks = new Map([...have.keys()].map((name) => [name, new Pacer(100_000)]));
  const sent = new Map([...have.keys()].map((name) => [name, 0]));
  let acrossZones = 0;
  let now = 0;
  const queue: Waiting[] = [];
  const at = (time: number, run: () => void) => queue.push({ at: time, run });
  const fetching = names.filter((name) => !liars.includes(name) && !dead.includes(name));
  const downloads = new Map(
    fetching.map((name) => {
      const isNear = (peer: string) => zoneOf(peer) === zoneOf(name);
      const download = new Download({ chunks, own: have.get(name)!, hasHashes: true, rng: rng.fork(name), isNear });
      for (const peer of [...names, "source"]) if (peer !== name) download.addPeer(peer, 0);
      return [name, download];
    }),
  );
  const wakes = new Map<string, number>();
  const step = (name: string) => {
    const download = downloads.get(name)!;
    for (let wanted = download.next(now); wanted; wanted = download.next(now)) send(name, download, wanted);
    const wake = download.nextDeadline(now);
    // As with a timer, only the last deadline counts.
    wakes.set(name, wake);
    if (wake !== Number.POSITIVE_INFINITY) at(wake, () => wakes.get(name) === wake && step(name));
  };
  const sentBySource = new Uint16Array(8 * chunkSetBytes(chunks));
  const mapOf = (peer: string, asker: string) =>
    peer === "source" ? leastSent(have.get(peer)!, have.get(asker)!, sentBySource) : have.get(peer)!;
  const send = (name: string, download: Download, wanted: WantedRequest) => {
    const { peer, wants, chunk } = wanted;
    const finish = (delayMs: number, run: () => void) =>
      at(now + delayMs, () => {
        run();
        step(name);
      });
    if (dead.includes(peer)) {
      finish(500, () => download.onRefusal(wanted, undefined, now));
      return;
    }
    downloads.get(peer)?.onMap(name, have.get(name)!, now);
    const uplink = uplinks.get(peer)!;
    const waitMs = uplink.waitMs(now);
    if (waitMs > 50) finish(1, () => download.onRefusal(wanted, waitMs, now));
    else if (wants === "map") {
      finish(1, () => {
        download.onMap(peer, mapOf(peer, name), now);
        download.onAnswer(wanted);
      });
    } else {
      expect(hasChunk(have.get(peer)!, chunk)).toBe(true);
      uplink.take(1000, now);
      if (peer === "source") sentBySource[chunk]!++;
      sent.set(peer, sent.get(peer)! + 1);
      if (zoneOf(peer) !== zoneOf(name)) acrossZones++;
      finish(waitMs + 10, () => {
        download.onMap(peer, mapOf(peer, name), now);
        if (liars.includes(peer)) download.onWrongData(wanted, now);
        else download.onChunk(wanted);
      });
    }
  };
  for (const name of fetching) step(name);
  while (queue.length > 0 && now < 600_000 && fetching.some((name) => !downloads.get(name)!.isComplete)) {
    const index = queue.reduce((first, { at: time }, i) => (time < queue[first]!.at ? i : first), 0);
    const [next] = queue.splice(index, 1);
    now = Math.max(now, next!.at);
    next!.run();
  }
  const complete = fetching.filter((name) => countChunks(have.get(name)!) === chunks).length;
  return { now, complete, sent, acrossZones };
}

it("offers the chunks that were sent least often, of those that a member lacks", () => {
  const own = Uint8Array.of(0b1111_1111, 0b11);
  const sent = [0, 1, 2, 0, 1, 1, 1, 1, 0, 1];
  expect(leastSent(own, Uint8Array.of(0, 0), sent)).toEqual(Uint8Array.of(0b1001, 0b1));
  expect(leastSent(own, Uint8Array.of(0b1001, 0b1), sent)).toEqual(Uint8Array.of(0b1111_0010, 0b10));
  expect(leastSent(own, Uint8Array.of(0b1111_1011, 0b11), sent)).toEqual(Uint8Array.of(0b100, 0));
  expect(leastSent(own, own, sent)).toEqual(Uint8Array.of(0, 0));
});

describe("a download", () => {
  it("takes most chunks from other members, not from the source", () => {
    const { now, complete, sent } = swarm({ members: 20, chunks: 80 });
    expect(complete).toBe(20);
    expect(sent.get("source")).toBeLessThan(2.5 * 80);
    // From the source alone it would take 20 * 80 * 10 ms.
    expect(now).toBeLessThan((20 * 80 * 10) / 5);
  });

  it("drops members that send wrong data, and members that do not answer", () => {
    const { complete, sent } = swarm({ members: 12, chunks: 50, liars: ["m1", "m2"], dead: ["m3"] });
    expect(complete).toBe(9);
    // Each of the others has at most the requests that were open when the first one came back.
    expect(sent.get("m1")).toBeLessThanOrEqual(2 * 9);
  });

  it("fetches from other zones little more than one copy for each zone", () => {
    const { complete, acrossZones } = swarm({ members: 12, chunks: 60, zones: 2 });
    expect(complete).toBe(12);
    expect(acrossZones).toBeLessThan(3 * 60);
  });
});
