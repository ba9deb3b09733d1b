/** Tests which chunks gateways and devices send to devices. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import type { StoredFile } from "../../files/node/stored-file.ts";
import type { UploadFiles } from "../../files/node/uploads.ts";
import { allChunks, countChunks } from "../../files/protocol/chunk-set.ts";
import { decodeManifest, type Manifest } from "../../files/protocol/manifest.ts";
import { decodeFilesReply } from "../protocol/messages.ts";
import { DeviceUploads, filesReply } from "./device-uploads.ts";

function stand(isGateway: boolean) {
  const calls: string[] = [];
  const state = { now: 1_000_000 };
  let files: UploadFiles | undefined;
  const service = {
    now: () => state.now,
    withRoot: () => calls.push("stored"),
    obtain: () => calls.push("stored or fetched"),
    onMap: (_file: unknown, peer: string) => calls.push(`map of ${peer}`),
    onLost: (_file: unknown, chunk: number) => calls.push(`lost ${chunk}`),
    answer: (peer: string, _body: unknown, given: UploadFiles) => {
      files = given;
      calls.push(`answer to ${peer}`);
    },
  };
  const rng = isGateway ? new Rng(1) : undefined;
  const uploads = new DeviceUploads(service as never, (address) => address !== "asleep", rng);
  const forPeer = (peer: string, isStarving = false) => {
    uploads.answer(peer, { kind: "chunk", isStarving, body: new Uint8Array(1) }, async () => {});
    return files!;
  };
  return { calls, forPeer, state };
}

const file = { chunks: 10, have: allChunks(10) } as StoredFile;
const none = new Uint8Array(2);

test("a device sends what it has, and names others that are awake", () => {
  const { calls, forPeer } = stand(false);
  const files = forPeer("a");
  expect(files.onPeer(file, "a", none)).toEqual([]);
  expect(files.onPeer(file, "asleep", none)).toEqual(["a"]);
  expect(files.onPeer(file, "", none)).toEqual(["a"]);
  expect([files.offer(file, none), files.grant(file, 3)]).toEqual([file.have, true]);
  void files.find(none);
  files.onLost(file, 4);
  expect(calls).toEqual(["answer to a", "map of a", "map of asleep", "stored", "lost 4"]);
});

test("a gateway offers one chunk to a device that passes it on, and sends it once a minute", () => {
  const { calls, forPeer, state } = stand(true);
  const files = forPeer("a");
  void files.find(none);
  files.onPeer(file, "a", none);
  expect(calls).toEqual(["answer to a", "stored or fetched"]);
  const offered = files.offer(file, none);
  expect(countChunks(offered)).toBe(1);
  expect([files.grant(file, 3), forPeer("b").grant(file, 3), forPeer("b").grant(file, 4)]).toEqual([true, false, true]);
  state.now += 59_999;
  expect(forPeer("b").grant(file, 3)).toBe(false);
  state.now += 1;
  expect(forPeer("b").grant(file, 3)).toBe(true);
});

test("devices that get no chunks from others get all from the gateway, and the rest none without an address", () => {
  const { forPeer } = stand(true);
  const hidden = forPeer("");
  expect([countChunks(hidden.offer(file, none)), hidden.grant(file, 1)]).toEqual([0, false]);
  const starving = forPeer("", true);
  expect([starving.offer(file, none), starving.grant(file, 1), starving.grant(file, 1)]).toEqual([
    file.have,
    true,
    true,
  ]);
  // No device passes on what one without an address got.
  expect(forPeer("a").grant(file, 1)).toBe(true);
  expect([forPeer("b", true).grant(file, 2), forPeer("a").grant(file, 2)]).toEqual([true, false]);
});

test("a question for files is answered with the latest ones first", () => {
  const manifest = (name: string, version: string, publishedAt: number): Manifest => ({
    name,
    version,
    publishedAt,
    size: 5,
    chunkBytes: 262_144,
    publisher: "a",
    root: new Uint8Array(32),
    publicKey: new Uint8Array(32),
    signature: new Uint8Array(64),
  });
  const all = [manifest("app", "1", 10), manifest("maps", "1", 20), manifest("app", "2", 30)];
  const list = (name?: string) => all.filter((one) => (name ?? one.name) === one.name);
  const ask = (name: string, version: string) => {
    const reply = decodeFilesReply(filesReply({ publications: { list } } as never, 77, name, version))!;
    const found = reply.manifests.map((bytes) => decodeManifest(bytes)!);
    return [reply.files, ...found.map((one) => `${one.name} ${one.version}`)];
  };
  expect([ask("", ""), ask("app", ""), ask("app", "1"), ask("app", "3"), ask("", "1")]).toEqual([
    [77, "app 2", "maps 1", "app 1"],
    [77, "app 2"],
    [77, "app 1"],
    [77],
    [77, "app 2", "maps 1", "app 1"],
  ]);
});
