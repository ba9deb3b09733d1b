/** The rules of one download, step by step. Whole swarms are in `content.test.ts`. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { addChunk, allChunks, chunkSetBytes } from "./chunk-set.ts";
import { Download, type DownloadOptions, type WantedRequest } from "./download.ts";

/** Pauses have their mean length. */
class SteadyRng extends Rng {
  override jitter(value: number): number {
    return value;
  }
}

/** A download whose peers have these chunks. Names of peers in this zone begin with "near". */
function downloadOf(
  chunks: number,
  peers: Readonly<Record<string, readonly number[]>>,
  options: Partial<DownloadOptions> = {},
): Download {
  const own = new Uint8Array(chunkSetBytes(chunks));
  const isNear = (peer: string) => peer.startsWith("near");
  const download = new Download({ chunks, own, hasHashes: true, rng: new SteadyRng(1), isNear, ...options });
  for (const [name, has] of Object.entries(peers)) download.onMap(name, setOf(chunks, has), 0);
  return download;
}

function setOf(chunks: number, has: readonly number[]): Uint8Array {
  const set = new Uint8Array(chunkSetBytes(chunks));
  for (const chunk of has) addChunk(set, chunk);
  return set;
}

function requestsAt(download: Download, now: number): WantedRequest[] {
  const requests: WantedRequest[] = [];
  for (let next = download.next(now); next && requests.length < 99; next = download.next(now)) requests.push(next);
  return requests;
}

const text = ({ peer, wants, chunk }: WantedRequest) => `${peer} ${wants}${wants === "chunk" ? ` ${chunk}` : ""}`;
const textsAt = (download: Download, now: number) => requestsAt(download, now).map(text);
const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

/** Ends a request by a refusal whose pause is over already. */
const giveBack = (download: Download, request: WantedRequest) => download.onRefusal(request, 0, -1000);

test("at most eight requests are open, two for each peer, all for different chunks", () => {
  const all = numbers(100);
  const open = requestsAt(downloadOf(100, { a: all, b: all, c: all, d: all, e: all }), 0);
  expect(open).toHaveLength(8);
  expect(new Set(open.map(({ chunk }) => chunk)).size).toBe(8);
  const counts = ["a", "b", "c", "d", "e"].map((name) => open.filter(({ peer }) => peer === name).length);
  expect(Math.max(...counts)).toBe(2);
  expect(requestsAt(downloadOf(100, { a: all, b: all, c: all }), 0)).toHaveLength(6);
  const spread = requestsAt(downloadOf(100, { a: all, b: all, c: all, d: all }, { maxRequests: 4 }), 0);
  expect(new Set(spread.map(({ peer }) => peer)).size).toBe(4);
  expect(requestsAt(downloadOf(100, { a: all, b: all, c: all }, { maxRequests: 3 }), 0)).toHaveLength(3);
});

test("after time-outs fewer requests are open, and more again with each chunk that arrives", () => {
  const peers = Object.fromEntries(numbers(5).map((i) => [`p${i}`, numbers(100)]));
  const download = downloadOf(100, peers);
  const openAfter = (timeouts: number) => {
    for (let i = 0; i < timeouts; i++) download.onTimeout();
    const open = requestsAt(download, 0);
    for (const one of open) giveBack(download, one);
    return open.length;
  };
  expect([openAfter(1), openAfter(1), openAfter(9)]).toEqual([4, 2, 1]);
  const counts = numbers(12).map(() => {
    const open = requestsAt(download, 0);
    download.onChunk(open[0]!);
    for (const one of open.slice(1)) giveBack(download, one);
    return open.length;
  });
  expect(counts).toEqual([1, 2, 2, 2, 3, 3, 3, 4, 4, 4, 4, 4]);
  for (let i = 0; i < 80; i++) download.onChunk(download.next(0)!);
  expect(requestsAt(download, 0)).toHaveLength(8);
});

test("other zones are asked only for chunks that no peer of the own zone has", () => {
  const download = downloadOf(10, { near: [0, 1, 2, 9], far: numbers(10).toSpliced(3, 5) });
  const requests = requestsAt(download, 0);
  expect(requests.filter(({ peer }) => peer === "far").map(({ chunk }) => chunk)).toEqual([8]);
  // The near peer sends two chunks at a time.
  expect(requests).toHaveLength(3);
});

test("the rarest chunk is that of the present peers", () => {
  const peers = { a: [0, 1], b: [0], c: [0], d: [1] };
  expect(downloadOf(2, peers).next(0)!.chunk).toBe(1);
  const download = downloadOf(2, peers);
  for (const name of ["b", "c"]) download.removePeer(name);
  expect(download.next(0)).toEqual({ peer: "a", wants: "chunk", chunk: 0 });
  expect(download.peers).toEqual(["a", "d"]);
});

test("a chunk that takes three seconds is requested from a second peer, and counts once", () => {
  const download = downloadOf(1, { a: [0], b: [0], c: [0], d: [], e: [] }, { maxRefreshMs: () => 1e9 });
  const [first] = requestsAt(download, 500);
  for (const name of ["a", "b", "c"]) download.onMap(name, Uint8Array.of(1), 3499);
  for (const name of ["d", "e"]) download.onMap(name, Uint8Array.of(0), 3499);
  expect([textsAt(download, 3499), download.nextDeadline(3499)]).toEqual([[], 3500]);
  const [second, ...others] = requestsAt(download, 3500);
  expect([second!.wants, second!.chunk, others]).toEqual(["chunk", 0, []]);
  expect(["a", "b", "c"].filter((name) => name !== first!.peer)).toContain(second!.peer);
  download.onChunk(second!);
  expect([download.missing, download.isComplete, download.nextDeadline(3500)]).toEqual([
    0,
    true,
    Number.POSITIVE_INFINITY,
  ]);
  download.onChunk(first!);
  expect(download.missing).toBe(0);
});

test("a peer that has sent wrong data is not asked for a minute, and its chunk is requested elsewhere at once", () => {
  const download = downloadOf(1, { a: [0], b: [0] });
  const wrong = download.next(0)!;
  download.onWrongData(wrong, 0);
  expect(download.next(0)).toMatchObject({ peer: wrong.peer === "a" ? "b" : "a", chunk: 0 });
  download.addPeer(wrong.peer, 59_999);
  expect(download.peers).toHaveLength(1);
  download.addPeer(wrong.peer, 60_000);
  expect(download.peers).toHaveLength(2);
});

/** How long the only peer is not asked after each of these outcomes: ms. Undefined: it is given up. */
function pausesAfter(outcomes: readonly (number | "failed" | "sent" | "answered")[]): (number | undefined)[] {
  const download = downloadOf(100, { a: numbers(100) });
  let now = 0;
  return outcomes.map((outcome) => {
    const wanted = download.next(now)!;
    if (outcome === "sent") download.onChunk(wanted);
    else if (outcome === "answered") download.onAnswer(wanted);
    else download.onRefusal(wanted, outcome === "failed" ? undefined : outcome, now);
    if (download.peers.length === 0) return undefined;
    const since = now;
    let next = download.next(now);
    for (let i = 0; next === undefined && i < 99; next = download.next(now), i++) now = download.nextDeadline(now);
    giveBack(download, next!);
    return now - since;
  });
}

test("a peer that fails is asked ever later, and given up after five failures in a row", () => {
  const four = ["failed", "failed", "failed", "failed"] as const;
  expect(pausesAfter([...four, "failed"])).toEqual([500, 1000, 2000, 4000, undefined]);
  for (const success of ["sent", "answered"] as const)
    expect(pausesAfter([...four, success, "failed"])).toEqual([500, 1000, 2000, 4000, 0, 500]);
});

test("a busy peer is asked when it has said, but within 10 s, and is never given up", () => {
  expect(pausesAfter([0, 700, 60_000, 700, 700, 700, 700])).toEqual([20, 700, 10_000, 700, 700, 700, 700]);
});

test("the map of a peer without new chunks is requested ever later", () => {
  const times = (maxRefreshMs?: () => number) => {
    const download = downloadOf(8, {}, maxRefreshMs ? { maxRefreshMs } : {});
    download.addPeer("a", 0);
    const found: number[] = [];
    for (let now = 0; now < 20_000 && found.length < 99; now = download.nextDeadline(now)) {
      const wanted = download.next(now);
      if (!wanted) continue;
      expect(wanted).toEqual({ peer: "a", wants: "map", chunk: 0 });
      found.push(now);
      download.onMap("a", new Uint8Array(1), now);
      download.onAnswer(wanted);
    }
    return found;
  };
  expect(times().slice(0, 4)).toEqual([0, 1000, 2000, 3000]);
  expect(times(() => 4000)).toEqual([0, 2000, 6000, 10_000, 14_000, 18_000]);
});

test("no chunk is requested before the hashes are known, which one peer at a time is asked for", () => {
  const download = downloadOf(1, { a: [0], b: [0], c: [0] }, { hasHashes: false });
  const [first, ...others] = requestsAt(download, 0);
  expect([first!.wants, others]).toEqual(["hashes", []]);
  expect(textsAt(download, 999)).toEqual([]);
  // The peer does not have them.
  download.onAnswer(first!);
  const again = download.next(999)!;
  expect(again.wants).toBe("hashes");
  download.onRefusal(again, undefined, 999);
  expect(download.next(999)!.wants).toBe("hashes");
  const isWanted = (now: number) => requestsAt(download, now).some(({ wants }) => wants === "hashes");
  expect([isWanted(3998), isWanted(3999)]).toEqual([false, true]);
  download.setHashes();
  expect(download.next(4000)).toMatchObject({ wants: "chunk", chunk: 0 });
});

test("the hashes are requested from one peer, and a refused request for a map does not repeat that", () => {
  expect(downloadOf(1, {}, { hasHashes: false }).next(0)).toBeUndefined();
  expect(downloadOf(1, { a: [0] }, { hasHashes: false }).next(0)).toMatchObject({ peer: "a", wants: "hashes" });
  const download = downloadOf(1, { a: [], b: [] }, { hasHashes: false });
  download.next(0);
  const map = download.next(1000)!;
  download.onRefusal(map, 20, 1000);
  expect([map.wants, download.next(1100)?.wants]).toEqual(["map", "map"]);
});

test("a chunk is not requested from a peer that does not have it, however long it takes", () => {
  const download = downloadOf(1, { a: [0], b: [] }, { maxRefreshMs: () => 1e9 });
  expect(textsAt(download, 0)).toEqual(["a chunk 0"]);
  download.onMap("b", Uint8Array.of(0), 9000);
  expect(textsAt(download, 9000)).toEqual([]);
});

test("a slow chunk is requested from another peer three seconds after the last request for it", () => {
  const download = downloadOf(1, { a: [0], b: [0], c: [0] }, { maxRefreshMs: () => 1e9 });
  const isAsked = (now: number) => requestsAt(download, now).some(({ wants }) => wants === "chunk");
  download.onRefusal(download.next(0)!, 60_000, 0);
  for (const at of [2000, 4999, 5000]) {
    for (const name of ["a", "b", "c"]) download.onMap(name, Uint8Array.of(1), at);
    expect(isAsked(at), `${at} ms`).toBe(at !== 4999);
  }
});

test("late results of peers that were removed, and of chunks that were requested anew, change nothing", () => {
  const all = numbers(40);
  const download = downloadOf(40, { a: all });
  const [first, second] = requestsAt(download, 0);
  download.onWrongData(first!, 0);
  download.onRefusal(second!, undefined, 0);
  download.onMap("a", setOf(40, all), 60_000);
  const open = requestsAt(download, 60_000);
  download.removePeer("a");
  download.onMap("a", setOf(40, all), 60_000);
  for (const one of open) download.onRefusal(one, 20, 60_000);
  // Still two at a time.
  expect([open.length, requestsAt(download, 61_000).length]).toEqual([2, 2]);

  const twice = downloadOf(1, { a: [0], b: [0] }, { maxRefreshMs: () => 1e9 });
  const slow = twice.next(0)!;
  twice.onMap("a", Uint8Array.of(1), 3000);
  twice.onMap("b", Uint8Array.of(1), 3000);
  twice.onChunk(twice.next(3000)!);
  twice.onLost(0);
  expect(twice.next(3000)?.wants).toBe("chunk");
  giveBack(twice, slow);
  expect(textsAt(twice, 3000)).toEqual([]);
});

test("a download with all chunks is complete when it has the hashes, too", () => {
  const download = new Download({
    chunks: 3,
    own: allChunks(3),
    hasHashes: false,
    rng: new Rng(1),
    isNear: () => true,
  });
  expect([download.missing, download.isComplete]).toEqual([0, false]);
  download.setHashes();
  expect(download.isComplete).toBe(true);
});

test("a chunk that could not be stored, or is damaged on the disk, is requested again", () => {
  const download = downloadOf(1, { a: [0] });
  const first = download.next(0)!;
  giveBack(download, first);
  expect(download.next(0)).toEqual(first);
  download.onChunk(first);
  expect(download.next(0)).toBeUndefined();
  for (let i = 0; i < 2; i++) download.onLost(0);
  expect([download.missing, download.next(0)]).toEqual([1, first]);
});

test("64 peers are known, and those without missing chunks make place for others", () => {
  const download = downloadOf(1, Object.fromEntries(numbers(70).map((i) => [`p${i}`, i < 10 ? [0] : []])));
  expect(download.peers).toEqual(numbers(64).map((i) => `p${i}`));
  const busy = requestsAt(download, 0).filter(({ wants }) => wants === "map");
  download.dropUseless(3);
  expect(download.peers).toHaveLength(61);
  for (const name of [...numbers(10).map((i) => `p${i}`), ...busy.map(({ peer }) => peer)])
    expect(download.peers).toContain(name);
});

test("chunks beyond the end of the file in a map are ignored", () => {
  const download = downloadOf(3, {});
  for (const map of [Uint8Array.of(0xf8, 0xff), Uint8Array.of(0, 0xff), new Uint8Array(0)]) {
    download.onMap("a", map, 0);
    expect(textsAt(download, 999)).toEqual([]);
  }
});

test("the map of a peer that has missing chunks is requested again after a second", () => {
  const download = downloadOf(1, { a: [0], b: [0] }, { maxRefreshMs: () => 1e9 });
  const [first] = requestsAt(download, 0);
  const other = first!.peer === "a" ? "b" : "a";
  expect([textsAt(download, 999), textsAt(download, 1000)]).toEqual([[], [`${other} map`]]);
});

test.each([
  { isSending: false, quickestMs: 10_000, at: 3000, count: 2 },
  { isSending: true, quickestMs: undefined, at: 3000, count: 1 },
  { isSending: true, quickestMs: 100, at: 3000, count: 2 },
  { isSending: true, quickestMs: 10_000, at: 30_000, count: 2 },
])("second requests follow the peer's bytes and the quickest chunk: %o", ({ isSending, quickestMs, at, count }) => {
  const download = downloadOf(2, { a: [0, 1] }, { isSending: () => isSending });
  requestsAt(download, 0);
  if (quickestMs) for (const ms of [quickestMs, 20_000]) download.onDuration(ms);
  download.onMap("b", allChunks(2), at - 1);
  expect([textsAt(download, at - 1), download.nextDeadline(at - 1)]).toEqual([[], at]);
  expect(requestsAt(download, at)).toHaveLength(count);
});

test.each([
  [100, 8],
  [5000, 4],
])("after a chunk in %i ms, a stalled connection leaves %i open requests", (quickestMs, count) => {
  const all = numbers(100);
  const download = downloadOf(100, { a: all, b: all, c: all, d: all });
  download.onDuration(quickestMs);
  download.onStall();
  expect(requestsAt(download, 0)).toHaveLength(count);
});
