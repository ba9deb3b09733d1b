/** Tests how requests for parts of files are answered, in virtual time. */

import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { addChunk, allChunks } from "../protocol/chunk-set.ts";
import { type ChunkRequest, decodeReply, encodeRequest } from "../protocol/messages.ts";
import { FixedSlots } from "../protocol/upload-slots.ts";
import { fileSettings } from "./file-options.ts";
import type { StoredFile } from "./stored-file.ts";
import { SentChunks, type UploadFiles, Uploads } from "./uploads.ts";

const root = new Uint8Array(32).fill(1);
const chunkBytes = 1000;

function stand(options: object = {}, changes: object = {}, slots?: FixedSlots) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const lost: number[] = [];
  const file = {
    manifest: { root, size: 10 * chunkBytes, chunkBytes },
    chunks: 10,
    hashes: Uint8Array.of(7, 7),
    have: allChunks(10),
    keepOpen: () => async () => {},
    chunk: async (chunk: number) => (chunk === 8 ? undefined : new Uint8Array(chunkBytes).fill(chunk)),
    ...changes,
  } as unknown as StoredFile;
  const files: UploadFiles = {
    slots,
    find: async (wanted) => (wanted[0] === 1 ? file : undefined),
    onPeer: () => Array.from({ length: 20 }, (_, i) => `peer-${i}`),
    offer: ({ have }) => have,
    grant: (_, chunk) => chunk !== 9,
    onLost: (_, chunk) => void lost.push(chunk),
  };
  const uploads = new Uploads({ time, logger } as never, fileSettings(options));
  /** Sends a request. `delivered` ends the transfer of the reply. */
  const ask = (request: Partial<ChunkRequest> | Uint8Array, isSlow = false) => {
    let delivered = () => {};
    const reply = { text: "waiting", delivered: () => delivered() };
    const body =
      request instanceof Uint8Array
        ? request
        : encodeRequest({ root, wants: "chunk", chunk: 0, have: new Uint8Array(0), ...request });
    void uploads.answer("web-1", body, files, (head, data) => {
      const decoded = head && decodeReply(Uint8Array.of(...head, ...data));
      reply.text = decoded
        ? `${decoded.status} ${decoded.waitMs} ms, ${decoded.data.length} bytes, ${decoded.peers.length} peers, ${decoded.have.length} have`
        : "no reply";
      return isSlow ? new Promise<void>((resolve) => (delivered = resolve)) : Promise.resolve();
    });
    return reply;
  };
  const answer = async (request: Partial<ChunkRequest> | Uint8Array) => {
    const reply = ask(request);
    await turns();
    return reply.text;
  };
  return { answer, ask, lines, lost, time };
}

test("each kind of request", async () => {
  const { answer, lost } = stand();
  expect([
    await answer({ wants: "map" }),
    await answer({ wants: "hashes" }),
    await answer({ chunk: 3 }),
    await answer({ chunk: 8 }),
    await answer({ chunk: 9 }),
    await answer({ chunk: 10 }),
    await answer({ root: new Uint8Array(32) }),
    await answer(new Uint8Array(5)),
  ]).toEqual([
    "ok 0 ms, 0 bytes, 16 peers, 2 have",
    "ok 0 ms, 2 bytes, 16 peers, 2 have",
    "ok 0 ms, 1000 bytes, 16 peers, 2 have",
    "missing 0 ms, 0 bytes, 16 peers, 2 have",
    "missing 0 ms, 0 bytes, 16 peers, 2 have",
    "no reply",
    "unknown 0 ms, 0 bytes, 0 peers, 0 have",
    "no reply",
  ]);
  expect(lost).toEqual([8]);
  const incomplete = stand({}, { hashes: undefined, have: new Uint8Array(2) });
  expect([
    await incomplete.answer({ wants: "hashes" }),
    await incomplete.answer({ chunk: 3 }),
    incomplete.lost,
  ]).toEqual(["missing 0 ms, 0 bytes, 16 peers, 2 have", "missing 0 ms, 0 bytes, 16 peers, 2 have", []]);
});

test("while all uploads are taken, a member waits as long as the last one took, from 0.1 to 5 s", async () => {
  const { ask, answer, time } = stand({ maxUploads: 2 });
  const waits: string[] = [];
  for (const ms of [0, 300, 9000]) {
    const open = [ask({ chunk: 1 }, true), ask({ chunk: 2 }, true)];
    await turns();
    waits.push((await answer({ chunk: 3 })).split(",")[0]!);
    time.advance(ms);
    for (const { delivered } of open) delivered();
    await turns();
  }
  const open = [ask({ chunk: 1 }, true), ask({ chunk: 2 }, true)];
  await turns();
  waits.push((await answer({ chunk: 3 })).split(",")[0]!, await answer({ wants: "map" }));
  for (const { delivered } of open) delivered();
  expect(waits).toEqual([
    "busy 100 ms",
    "busy 100 ms",
    "busy 300 ms",
    "busy 5000 ms",
    "ok 0 ms, 0 bytes, 16 peers, 2 have",
  ]);
});

test.each([
  [8, {}, undefined],
  [20, {}, new FixedSlots(20)],
  [8, { maxUploads: 8 }, new FixedSlots(20)],
])("separate slots count only without maxUploads: %i uploads with %o", async (expected, options, slots) => {
  const { ask } = stand(options, {}, slots);
  const replies = Array.from({ length: 30 }, () => ask({ chunk: 1 }, true));
  await turns();
  expect(replies.filter(({ text }) => text.startsWith("ok"))).toHaveLength(expected);
});

test("with a limited rate a reply waits up to half a second, and a longer wait is left to the member", async () => {
  // 2 bytes a ms.
  const { ask, answer, time } = stand({ uploadRate: 2000 });
  expect(await answer({ chunk: 1 })).toContain("ok");
  const second = ask({ chunk: 2 });
  await turns();
  expect(second.text).toBe("waiting");
  expect(await answer({ chunk: 3 })).toContain("busy 1000 ms");
  time.advance(499);
  await turns();
  expect(second.text).toBe("waiting");
  time.advance(1);
  await turns();
  expect(second.text).toContain("ok");
});

test("an error of the disk is logged, and the member gets no reply", async () => {
  const { answer, lines } = stand({}, { chunk: () => Promise.reject(new Error("EIO")) });
  expect(await answer({ chunk: 1 })).toBe("no reply");
  expect(lines.map(({ message }) => message)).toEqual(["failed to send a file chunk to web-1: Error: EIO"]);
});

test("a publisher offers the chunks that it has sent least often", () => {
  const file = { have: allChunks(3) } as StoredFile;
  const sent = new SentChunks();
  const lacking = new Uint8Array(1);
  const offered = () => [...sent.offer(file, lacking)];
  sent.count(file, 0);
  expect(offered()).toEqual([0b111]);
  sent.count(file, 0);
  sent.count(file, 2);
  expect(offered()).toEqual([0b010]);
  addChunk(lacking, 1);
  expect(offered()).toEqual([0b101]);
});

test.each([
  ["devices give up one slot", new FixedSlots(20), 1],
  ["members keep their slots", undefined, 0],
])("when maxUploads has stalled for 5 s, %s", async (_, slots, reclaimed) => {
  const { ask, time } = stand({ maxUploads: 2 }, {}, slots);
  const admittedAfter = async (ms: number) => {
    time.advance(ms);
    const replies = Array.from({ length: 5 }, () => ask({ chunk: 1 }, true));
    await turns();
    return replies.filter(({ text }) => text.startsWith("ok"));
  };
  const rounds = [await admittedAfter(0), await admittedAfter(4999), await admittedAfter(1)];
  expect(rounds.map(({ length }) => length)).toEqual([2, 0, reclaimed]);
  for (const { delivered } of rounds.flat()) delivered();
  await turns();
  expect(await admittedAfter(0)).toHaveLength(2);
});
