/** How a download looks for the members that have the file, in virtual time. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import type { Manifest } from "../protocol/manifest.ts";
import { decodeRequest, encodeReplyHead } from "../protocol/messages.ts";
import { Pacer } from "../protocol/pacer.ts";
import type { FileNetwork } from "./file-network.ts";
import { RunningDownload } from "./running-download.ts";
import { StoredFile } from "./stored-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-download-test-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const manifest: Manifest = {
  name: "image",
  version: "1",
  publishedAt: 0,
  size: 7,
  chunkBytes: 256 * 1024,
  root: new Uint8Array(32),
  publisher: "publisher",
  publicKey: new Uint8Array(32),
  signature: new Uint8Array(64),
};
const minute = 60_000;

/** `fetches`: the member fetches the file itself and has nothing of it yet. `silent`: it does not answer. */
type Member = "fetches" | "unknown" | "silent";

/**
 * Runs a download until the condition holds, or for `limitMs`. Returns the members that were asked, in order.
 * `device`: a member that only fetches, and has requested a chunk from this node.
 */
async function search(
  servers: readonly string[],
  stateOf: (member: string, ms: number) => Member,
  limitMs: number,
  {
    isNear = (_: string): boolean => true,
    isDone = (_asked: readonly string[], _ms: number): boolean => false,
    device = undefined as string | undefined,
  } = {},
): Promise<readonly string[]> {
  const time = new FakeTime();
  const startedAt = time.now();
  const asked: string[] = [];
  const network = {
    name: "self",
    time,
    logger: undefined,
    seed: 1,
    isNear,
    servers: () => servers,
    async request(member: string, body: Uint8Array) {
      asked.push(member);
      const state = stateOf(member, time.now() - startedAt);
      if (state === "silent") return undefined;
      const isMissing = state === "fetches" && decodeRequest(body)!.wants === "hashes";
      const status = state === "unknown" ? "unknown" : isMissing ? "missing" : "ok";
      return encodeReplyHead({ status, waitMs: 0, peers: [], have: new Uint8Array(1) });
    },
  } satisfies Partial<FileNetwork>;
  const file = await StoredFile.create(folder, manifest, false, 0, realDisk);
  const running = new RunningDownload(file, network as unknown as FileNetwork, {
    maxRequests: 8,
    pacer: new Pacer(Number.POSITIVE_INFINITY),
    onProgress() {},
    onPeer() {},
    makeSpace: async () => {},
  });
  if (device !== undefined) running.onMap(device, Uint8Array.of(1));
  running.start();
  while (time.now() - startedAt < limitMs && !isDone(asked, time.now() - startedAt)) {
    time.advance(20);
    await new Promise((resolve) => setImmediate(resolve));
  }
  running.stop(new Error("the test has ended"));
  await file.remove();
  return asked;
}

const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

test("members that wait for an absent publisher do not keep asking each other", async () => {
  const others = names("n", 4);
  const asked = await search(others, (name) => (others.includes(name) ? "fetches" : "silent"), minute);
  // At most two requests a second to each of them.
  expect(asked.filter((name) => name !== "publisher").length).toBeLessThan(2 * 60 * others.length);
});

test("a publisher that returns is asked again, although many others fetch the file", async () => {
  const others = names("n", 30);
  const isBack = (ms: number) => ms > minute;
  const asked: number[] = [];
  await search(
    others,
    (name, ms) => {
      if (name !== "publisher") return "fetches";
      asked.push(ms);
      return isBack(ms) ? "fetches" : "silent";
    },
    3 * minute,
    { isDone: () => asked.some(isBack) },
  );
  expect(asked.some(isBack)).toBe(true);
});

test.each([
  ["among many that fetch the file", "fetches", () => true],
  ["in another zone", "unknown", (name: string) => name !== "holder"],
] as const)("a member with the file is found %s", async (_, state, isNear) => {
  const servers = [...names("n", 150), "holder"];
  const asked = await search(servers, (name) => (name === "publisher" ? "silent" : state), 10 * minute, {
    isNear,
    isDone: (members) => members.includes("holder"),
  });
  expect(asked).toContain("holder");
});

test("a member that only fetches is not asked for its chunks", async () => {
  const asked = await search(["n0"], () => "fetches", 5000, { device: "device" });
  expect(new Set(asked)).toEqual(new Set(["publisher", "n0"]));
});
