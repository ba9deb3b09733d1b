/** Tests how a running download handles each kind of reply, in virtual time and without a disk. */

import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { type ChunkReply, type ChunkRequest, decodeRequest, encodeReplyHead } from "../protocol/messages.ts";
import { Pacer } from "../protocol/pacer.ts";
import { type DownloadHooks, RunningDownload } from "./running-download.ts";

const chunkBytes = 1000;
const second = 1000;

/** A reply, malformed bytes, an error, or undefined: none. With `"late"`, the test replies itself. */
type Answer = Partial<ChunkReply> | Uint8Array | Error | undefined | "late";
type Member = (request: ChunkRequest, ms: number) => Answer;

interface Options {
  readonly chunks?: number;
  readonly hasHashes?: boolean;
  /** Bytes a second. */
  readonly rate?: number;
  readonly network?: object;
  readonly file?: object;
  readonly hooks?: Partial<DownloadHooks>;
}

/** The content of chunk `n` begins with `n`, and the hashes with 7. */
const chunk = (number: number) => ({ data: new Uint8Array(chunkBytes).fill(number) });
const bytesOf = ({ data = new Uint8Array(0), ...head }: Partial<ChunkReply>) =>
  Uint8Array.of(
    ...encodeReplyHead({ status: "ok", waitMs: 0, peers: [], have: Uint8Array.of(0xff), ...head }),
    ...data,
  );
const holder: Member = ({ wants, chunk: number }) =>
  wants === "hashes" ? { data: Uint8Array.of(7) } : wants === "chunk" ? chunk(number) : {};

function stand(members: Readonly<Record<string, Member>>, options: Options = {}) {
  const { chunks = 2, hasHashes = true, rate = Number.POSITIVE_INFINITY } = options;
  const time = new FakeTime();
  const startedAt = time.now();
  const { logger, lines } = recordingLogger();
  /** `SECONDS MEMBER WANTED` */
  const asked: string[] = [];
  const notes: string[] = [];
  const late: ((answer: Partial<ChunkReply> | undefined) => void)[] = [];
  const note = (text: string) => void notes.push(text);
  const network = {
    name: "self",
    time,
    logger,
    seed: 1,
    isNear: () => true,
    servers: () => Object.keys(members),
    async request(member: string, body: Uint8Array, timeoutMs: number) {
      expect(timeoutMs).toBe(30 * second);
      const request = decodeRequest(body)!;
      const ms = time.now() - startedAt;
      asked.push(`${ms / second} ${member} ${request.wants}${request.wants === "chunk" ? ` ${request.chunk}` : ""}`);
      const answer = members[member]?.(request, ms);
      if (answer === "late") return new Promise((resolve) => late.push((reply) => resolve(reply && bytesOf(reply))));
      if (answer instanceof Error) throw answer;
      return answer === undefined || answer instanceof Uint8Array ? answer : bytesOf(answer);
    },
    ...options.network,
  };
  const file = {
    manifest: { name: "image", root: new Uint8Array(32), size: chunks * chunkBytes, chunkBytes, publisher: "self" },
    chunks,
    have: new Uint8Array(Math.ceil(chunks / 8)),
    hashes: hasHashes ? new Uint8Array(1) : undefined,
    isChunk: (number: number, data: Uint8Array) => data[0] === number,
    setHashes: async (hashes: Uint8Array) => hashes[0] === 7,
    write: async (number: number) => note(`write ${number}`),
    finish: async () => note("finish"),
    ...options.file,
  };
  const download = new RunningDownload(file as never, network as never, {
    maxRequests: 8,
    pacer: new Pacer(rate, time.now()),
    onProgress: () => note("progress"),
    onPeer: (peer) => note(`peer ${peer}`),
    makeSpace: async (bytes) => note(`space for ${bytes}`),
    ...options.hooks,
  });
  void download.done.then(
    () => note("done"),
    (error) => note(`failed: ${error.message}`),
  );
  const run = async (ms: number) => {
    await turns();
    for (let passed = 0; passed < ms; passed += 100) {
      time.advance(Math.min(100, ms - passed));
      await turns();
    }
  };
  download.start();
  return { asked, download, file, late, lines, notes, run, time };
}

/** The seconds at which a member was asked. */
const timesOf = (asked: readonly string[], member: string) =>
  asked.filter((one) => one.split(" ")[1] === member).map((one) => Number(one.split(" ")[0]));

test("a download asks for the map and the hashes, then for the chunks, and leaves no timer", async () => {
  const { asked, notes, run, time } = stand({ a: holder }, { hasHashes: false });
  await run(0);
  expect(asked.map((one) => one.slice(2)).sort()).toEqual(["a chunk 0", "a chunk 1", "a hashes", "a map"]);
  expect(notes.filter((one) => one !== "peer a").sort()).toEqual([
    "done",
    "finish",
    "progress",
    "progress",
    "write 0",
    "write 1",
  ]);
  expect([notes.filter((one) => one === "peer a").length, time.timers]).toEqual([4, []]);
});

test.each<[string, Member, Options]>([
  ["another content", () => chunk(99), {}],
  ["something else than a reply", () => Uint8Array.of(1, 2, 3), {}],
  ["other hashes", () => ({ data: Uint8Array.of(8) }), { hasHashes: false }],
])("a member that sends %s is reported, and not asked for a minute", async (_, answer, options) => {
  const { asked, lines, notes, run } = stand({ liar: answer }, { chunks: 1, ...options });
  await run(63 * second);
  const times = timesOf(asked, "liar");
  expect(times.filter((at) => at > 0 && at < 60)).toEqual([]);
  expect([times.at(-1)! >= 60, notes.some((one) => /write|finish/.test(one))]).toEqual([true, false]);
  expect(lines[0]).toMatchObject({
    level: "warn",
    fields: { file: "image", peer: "liar" },
    message: "rejected corrupt data for image from liar; fetching it from other members",
  });
});

test("a member without the file is asked again after 30 s, one without the hashes after two", async () => {
  const { asked, run } = stand(
    { stranger: () => ({ status: "unknown" }), busy: () => ({ status: "missing" }) },
    { hasHashes: false },
  );
  await run(40 * second);
  const [first, next, ...rest] = timesOf(asked, "stranger");
  expect([first! < 1, next! >= 30 && next! <= 32.5, rest]).toEqual([true, true, []]);
  // The pause applies to requests for the hashes. A request for the member's map may come between them.
  const times = timesOf(
    asked.filter((one) => one.endsWith("hashes")),
    "busy",
  );
  const pauses = times.slice(1).map((at, i) => at - times[i]!);
  expect(Math.min(...pauses)).toBeGreaterThanOrEqual(1.6);
  expect(times.length).toBeGreaterThan(10);
});

test("an error of the network is no reply", async () => {
  const { asked, run } = stand({ a: () => new Error("closed") }, { chunks: 1 });
  await run(2 * second);
  // The pauses between the requests grow.
  expect(timesOf(asked, "a").length).toBeGreaterThan(1);
  expect(timesOf(asked, "a").length).toBeLessThan(4);
});

test("replies name further members, but this one is not asked", async () => {
  const { asked, run } = stand(
    { a: () => ({ have: new Uint8Array(1), peers: ["self", "b"] }), b: holder },
    { network: { servers: () => ["a"] } },
  );
  await run(2 * second);
  expect(new Set(asked.map((one) => one.split(" ")[1]))).toEqual(new Set(["a", "b"]));
});

test("with a limited rate, each chunk waits for its time, and a refused one does not count", async () => {
  const { asked, run } = stand({ a: holder }, { chunks: 3, rate: chunkBytes });
  await run(5 * second);
  expect(
    timesOf(
      asked.filter((one) => one.includes("chunk")),
      "a",
    ),
  ).toEqual([0, 1, 2]);
  const refusing = stand({ a: () => ({ status: "busy", waitMs: 9000 }), b: holder }, { chunks: 1, rate: 100 });
  await refusing.run(second);
  // Both were asked within a second, although a chunk takes ten.
  expect(refusing.notes).toContain("done");
});

test("on a full disk, a download makes space once, and ends if that fails", async () => {
  let failures = 1;
  const write = async () => {
    if (failures-- > 0) throw new Error("ENOSPC");
  };
  const { notes, run } = stand({ a: holder }, { chunks: 1, file: { write } });
  await run(0);
  expect(notes.filter((one) => one !== "peer a")).toEqual(["space for 1000", "progress", "finish", "done"]);
  failures = 9;
  const makeSpace = () => Promise.reject(new Error("no space"));
  const full = stand({ a: holder }, { chunks: 1, file: { write }, hooks: { makeSpace } });
  await full.run(5 * second);
  expect([full.notes.at(-1), full.asked.length, full.time.timers]).toEqual(["failed: no space", 2, []]);
});

test("a paused download stores what arrives, and requests nothing more until it is resumed", async () => {
  const { asked, download, late, notes, run, time } = stand({ a: () => "late" }, { chunks: 9 });
  await run(0);
  expect(asked).toHaveLength(1);
  late.shift()!({});
  await run(0);
  expect(asked).toHaveLength(3);
  download.pause();
  expect(time.timers).toEqual([]);
  const number = Number(asked[1]!.split(" ").at(-1));
  late.shift()!(chunk(number));
  await run(60 * second);
  expect([asked.length, notes.includes(`write ${number}`)]).toEqual([3, true]);
  download.resume();
  download.resume();
  await run(0);
  // The chunk has come at once, so four requests are open.
  expect(asked).toHaveLength(6);
  download.stop(new Error("enough"));
  late.pop()!(chunk(Number(asked.at(-1)!.split(" ").at(-1))));
  await run(10 * second);
  expect([asked.length, time.timers, notes.filter((one) => one.startsWith("write")).length]).toEqual([6, [], 1]);
  expect(notes.at(-1)).toBe("failed: enough");
});

test("a chunk that arrives twice is written once, also if the first write has not ended", async () => {
  for (const isAtOnce of [true, false]) {
    const { late, notes, run } = stand({ a: () => "late", b: () => "late" }, { chunks: 2 });
    await run(0);
    for (const reply of late.splice(0)) reply({ have: Uint8Array.of(1) });
    await run(4 * second);
    const replies = late.splice(0);
    expect(replies.length).toBeGreaterThan(1);
    for (const reply of replies) {
      reply(chunk(0));
      if (!isAtOnce) await run(0);
    }
    await run(0);
    expect(notes.filter((one) => /write|failed/.test(one))).toEqual(["write 0"]);
  }
});

test("while the disk is slow, a chunk that has arrived is requested from one further member at most", async () => {
  const written: (() => void)[] = [];
  const write = () => new Promise<void>((resolve) => written.push(resolve));
  let requests = 0;
  const member: Member = (request, ms) => (++requests > 50 ? "late" : holder(request, ms));
  const { asked, notes, run } = stand({ a: member, b: member, c: member }, { chunks: 1, file: { write } });
  await run(10 * second);
  expect([asked.filter((one) => one.endsWith("chunk 0")).length, written.length]).toEqual([2, 1]);
  written[0]!();
  await run(0);
  expect(notes.at(-1)).toBe("done");
});

test("after requests that stall for 10 s or time out, fewer requests are open", async () => {
  const names = ["a", "b", "c", "d"];
  const members = Object.fromEntries(
    names.map((name) => [name, (request: ChunkRequest) => (request.wants === "map" ? {} : "late")] as const),
  );
  const openAfter = async (ms: number) => {
    const { asked, late, run } = stand(members as Record<string, Member>, { chunks: 64 });
    await run(0);
    const before = late.length;
    await run(ms);
    for (const reply of late.splice(0)) reply(undefined);
    asked.length = 0;
    await run(2 * second);
    return [before, late.length];
  };
  expect([await openAfter(9 * second), await openAfter(10 * second), await openAfter(30 * second)]).toEqual([
    [8, 8],
    [8, 1],
    [8, 1],
  ]);
});

test("a download for others ends when no member has the missing parts; one for a program continues and logs warnings", async () => {
  const empty = { a: () => ({ have: new Uint8Array(1) }) };
  const forOthers = stand(empty, { hooks: { isAwaited: () => false } });
  await forOthers.run(30 * second);
  expect(forOthers.notes).not.toContain("failed: no member has the missing chunks");
  await forOthers.run(3 * second);
  expect(forOthers.notes.at(-1)).toBe("failed: no member has the missing chunks");
  expect([forOthers.time.timers, forOthers.lines]).toEqual([[], []]);
  const { lines, run } = stand(empty);
  await run(100 * second);
  const text = "fetching image: no member with the missing chunks has responded; retrying";
  expect(lines.map(({ level, message }) => `${level} ${message}`)).toEqual([0, 1, 2].map(() => `warn ${text}`));
});

test("the publisher and up to four bridges are asked, and of the others those in the own zone, four at each look", async () => {
  const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
  const asked = async (ms: number, network: object) => {
    const one = stand({}, { network, file: { manifest: { ...stand({}).file.manifest, publisher: "publisher" } } });
    await one.run(ms);
    one.download.stop(new Error("end"));
    return [...new Set(one.asked.map((line) => line.split(" ")[1]!))].sort();
  };
  const isNear = (name: string) => name.startsWith("near");
  const servers = () => [...names("near", 3), ...names("far", 9)];
  expect(await asked(0, { isNear, servers })).toEqual(["near0", "near1", "near2", "publisher"]);
  expect(await asked(0, { isNear, servers: () => names("far", 4) })).toEqual([...names("far", 4), "publisher"]);
  expect(await asked(0, { remote: () => names("bridge", 9), servers: () => [] })).toEqual([
    ...names("bridge", 4),
    "publisher",
  ]);
  expect(await asked(0, { source: () => "gateway", servers: () => [] })).toEqual(["gateway"]);
  expect(await asked(0, { source: () => undefined, servers: () => [] })).toEqual([]);
  expect(await asked(0, { servers: () => names("m", 50) })).toHaveLength(5);
});

test("no more chunks are on their way than the settings allow", async () => {
  const slow: Member = ({ wants }) => (wants === "chunk" ? "late" : {});
  const openWith = async (maxRequests: number) => {
    const { late, run } = stand({ a: slow, b: slow, c: slow }, { chunks: 64, hooks: { maxRequests } });
    await run(0);
    return late.length;
  };
  expect([await openWith(1), await openWith(5)]).toEqual([1, 5]);
});

test("sixteen members are asked while chunks arrive, and sixteen more at each look after 30 s without one", async () => {
  const members = Object.fromEntries(
    Array.from({ length: 99 }, (_, i) => [`m${i}`, () => ({ have: new Uint8Array(1) })] as const),
  );
  const { asked, run } = stand(members);
  const count = () => new Set(asked.map((line) => line.split(" ")[1]!)).size;
  await run(31_900);
  const before = count();
  await run(200);
  expect([before, count()]).toEqual([16, 32]);
});

test("a download counts as stuck 30 s after its last chunk", async () => {
  const late: Member = ({ wants, chunk: number }, ms) => {
    const have = Uint8Array.of(ms < 20 * second ? 0 : 1);
    return wants === "chunk" ? { ...chunk(number), have } : { have };
  };
  const { lines, notes, run } = stand({ late });
  await run(35 * second);
  expect([notes.includes("write 0"), lines]).toEqual([true, []]);
  await run(30 * second);
  expect(lines).toHaveLength(1);
});

test.each([1, 8].flatMap((maxRequests) => [0, 20].map((silentSeconds) => ({ maxRequests, silentSeconds }))))(
  "peers behind NAT do not delay a gateway that is down for $silentSeconds s, with $maxRequests requests at a time",
  async ({ maxRequests, silentSeconds }) => {
    const peers = Array.from({ length: 100 }, (_, i) => `device-${i}`);
    const members: Record<string, Member> = Object.fromEntries(peers.map((name) => [name, () => "late"]));
    members.gateway = (request, ms) => (ms < silentSeconds * second ? undefined : holder(request, ms));
    const network = { source: () => "gateway", isNear: (peer: string) => peer !== "gateway", mayHaveNat: true };
    const options = { chunks: 8, hasHashes: false, network, hooks: { maxRequests } };
    const { download, late, notes, run } = stand(members, options);
    for (let passed = 0; passed < silentSeconds + 6; passed++) {
      // Their requests arrive, and claim all chunks.
      for (const peer of peers) download.onMap(peer, Uint8Array.of(0xff));
      await run(second);
    }
    expect(notes).toContain("done");
    expect(late.length).toBeLessThanOrEqual(maxRequests);
  },
);

test.each([
  { answers: true, first: "0.5 device" },
  { answers: false, first: "1 gateway" },
])("a near peer has a limited head start (it answers: $answers)", async ({ answers, first }) => {
  const network = { source: () => "gateway", isNear: (peer: string) => peer === "device", headStartMs: second };
  const { asked, late, run } = stand({ gateway: holder, device: () => "late" }, { hasHashes: false, network });
  await run(second / 2);
  if (answers) late[0]!({});
  await run(second);
  expect(asked.find((one) => one.includes("chunk"))).toContain(`${first} chunk`);
});
