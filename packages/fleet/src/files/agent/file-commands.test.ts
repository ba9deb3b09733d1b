/** Files that clients send to an agent or get from it. */

import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import timers, { setImmediate as nextTurn } from "node:timers/promises";
import { RpcServer } from "@hearsay/agent/rpc/server";
import type { HearsayNode, PoolFile } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { needsFileModes } from "../../../../../tests/needs.ts";
import { examples } from "../../../../agent/test/examples.ts";
import { connectClient } from "../../../../agent/test/feature-client.ts";
import { TestHost } from "../../../../agent/test/host.ts";
import { Peer, request } from "../../../../agent/test/peer.ts";
import { AgentPool } from "../../../../agent/test/pool.ts";
import { withoutWaits } from "../../../../agent/test/sleeps.ts";
import { fetchFor } from "./agent-fetches.ts";

let folder: string;
let pool: AgentPool;
let node: HearsayNode;
let server: RpcServer;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-files-"));
  vi.stubEnv("TMPDIR", folder);
  pool = await AgentPool.start("a");
  node = pool.node;
  server = await RpcServer.listen(new TestHost(pool), { host: "127.0.0.1", port: 0 });
});
afterEach(async () => {
  await server.close();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

const connect = () => connectClient({ host: "127.0.0.1", port: server.port });
const file = (fields: Partial<PoolFile>): PoolFile => ({ ...examples(new Date(0), "").files.at(-1)!, ...fields });

/** Descriptors of this process for files in the folder, removed ones included. Only Linux shows them. */
function openFiles(): string[] {
  if (process.platform !== "linux") return [];
  return readdirSync("/proc/self/fd").flatMap((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).startsWith(folder) ? [fd] : [];
    } catch {
      return [];
    }
  });
}

async function* parts(...contents: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* contents;
}

test(
  "the parts of a file arrive in a file that only the agent can read, which is removed after it",
  needsFileModes,
  async () => {
    const content = Buffer.alloc(600_000, "0123456789");
    let received: unknown;
    const publishFile = async (path: string) => {
      received = [readFileSync(path).equals(content), statSync(path).mode & 0o777];
      return file({});
    };
    Object.assign(node, { publishFile });
    await using client = await connect();
    const sent: number[] = [];
    await client.files.publish({ name: "f" }, parts(content.subarray(0, 5), content.subarray(5)), (bytes) =>
      sent.push(bytes),
    );
    expect([received, sent, readdirSync(folder)]).toEqual([[true, 0o600], [5, 245_765, 491_525, 600_000], []]);
    // The first error of the agent ends the upload.
    Object.assign(node, { publishFile: () => Promise.reject(new Error("no space")) });
    await expect(client.files.publish({ name: "f" }, parts(content))).rejects.toThrow("no space");
    expect([readdirSync(folder), openFiles()]).toEqual([[], []]);
  },
);

test("an upload that its client does not finish is removed", async () => {
  const peer = await Peer.greeted(server.port);
  const part = (Offset: number, Data: string) => ({ Name: "f", Version: "", Offset, Data: Buffer.from(Data) });
  peer.send(request("file-upload", 1), part(0, "abc"), request("file-upload", 2), part(2, "cd"));
  expect(await peer.header()).toEqual({ seq: 1, error: "" });
  expect(await peer.header()).toEqual({ seq: 2, error: "The file's chunks arrived out of order" });
  expect(readdirSync(folder)).toHaveLength(1);
  // The same client begins again.
  peer.send(request("file-upload", 3), part(0, "x"));
  expect([(await peer.header()) && readdirSync(folder).length]).toEqual([1]);
  peer.socket.destroy();
  await expect.poll(() => readdirSync(folder)).toEqual([]);
});

test("a file of the agent is read in parts of 1 MiB", async () => {
  const path = join(folder, "content");
  const content = Buffer.alloc(2 * 1024 * 1024 + 1, "0123456789");
  writeFileSync(path, content);
  const unfinished = { ...examples(new Date(0), "").files[0]!, name: "none" };
  Object.assign(node, {
    files: async () => [file({ path, size: content.length }), unfinished],
  });
  await using client = await connect();
  const read: Uint8Array[] = [];
  for await (const part of client.files.read({ name: "report" }, content.length)) read.push(part);
  expect([read.map((part) => part.length), Buffer.concat(read).equals(content)]).toEqual([
    [1_048_576, 1_048_576, 1],
    true,
  ]);
  expect(openFiles()).toEqual([]);
  await expect(client.files.read({ name: "none" }, 1).next()).rejects.toThrow(
    "This agent does not have the whole file",
  );
});

test("clients share a download, which goes on without them; after a failure the next one begins again", async () => {
  const downloads: { resolve(file: PoolFile): void; reject(error: Error): void }[] = [];
  const fetchFile = () => new Promise((resolve, reject) => void downloads.push({ resolve, reject }));
  const partial = file({ state: "fetching", bytes: 5 });
  Object.assign(node, { fetchFile, files: async () => [file({ version: "1" }), partial, file({ name: "other" })] });
  const wanted = { name: "report", version: undefined, pin: false };
  expect(await Promise.all([fetchFor(node, wanted, 1), fetchFor(node, wanted, 1)])).toEqual([partial, partial]);
  expect(downloads).toHaveLength(1);
  // No client waits for it: the failure must not end the agent.
  downloads[0]!.reject(new Error("no member has it"));
  await nextTurn();
  const second = fetchFor(node, wanted, 60_000);
  downloads[1]!.resolve(file({}));
  expect(await second).toEqual(file({}));
  const third = fetchFor(node, { ...wanted, pin: true }, 60_000);
  downloads[2]!.reject(new Error("no member has it"));
  await expect(third).rejects.toThrow("no member has it");
});

test("a copy that the node is still checking is not reported as complete", async () => {
  Object.assign(node, { fetchFile: () => new Promise(() => {}), files: async () => [file({ path: "/copy" })] });
  const progress = await fetchFor(node, { name: "report", version: undefined, pin: false }, 1);
  expect([progress?.state, progress?.path]).toEqual(["fetching", undefined]);
});

test("a download that is complete ends the wait for its progress", async () => {
  const wait = vi.spyOn(timers, "setTimeout");
  syncBuiltinESMExports();
  try {
    Object.assign(node, { fetchFile: async () => file({}) });
    expect(await fetchFor(node, { name: "report", version: undefined, pin: false }, 60_000)).toEqual(file({}));
    expect(wait.mock.calls.map(([ms, , options]) => [ms, options?.signal?.aborted])).toEqual([[60_000, true]]);
  } finally {
    wait.mockRestore();
    syncBuiltinESMExports();
  }
});

test("a client that fetches a file gets the progress every half a second", async () => {
  const partial = file({ state: "fetching", bytes: 5 });
  Object.assign(node, { fetchFile: () => new Promise(() => {}), files: async () => [partial] });
  await using client = await connect();
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  expect(await client.files.fetch({ name: "report" }, false)).toMatchObject({ state: "fetching", bytes: 5 });
  expect(waits).toEqual([500]);
});
