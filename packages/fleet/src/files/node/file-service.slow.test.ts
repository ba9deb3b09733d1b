/** Several services that distribute files, connected in memory. The folders are real. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSigner, newKeyPair } from "@hearsay/features/identity/node/ed25519";
import type { StoredKey } from "@hearsay/features/state/node/state-port";
import { realDisk } from "@hearsay/node/disk/disk";
import { removeLeftovers } from "@hearsay/node/disk/temporary-folder";
import { systemTime } from "@hearsay/node/time/scheduler";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { leaveLock } from "../../../../node/src/testing/leave-lock.ts";
import { decodeReply, decodeRequest, encodeRequest } from "../protocol/messages.ts";
import type { FileNetwork } from "./file-network.ts";
import { fileSettings } from "./file-options.ts";
import { FileService } from "./file-service.ts";
import { StoredFile } from "./stored-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-file-test-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

type Meddler = (from: string, to: string, reply: Uint8Array | undefined, body: Uint8Array) => Uint8Array | undefined;

/** The replicated keys and the streams of a pool. */
class Pool {
  readonly keys = new Map<string, Uint8Array>();
  readonly services = new Map<string, FileService>();
  readonly lines: string[] = [];
  /** Changes what a member receives. */
  meddle: Meddler = (_from, _to, reply) => reply;
  /** Names and versions that roll-outs need. */
  readonly needed = new Set<string>();
  /** Replies are sent when this has resolved. */
  sending: Promise<void> | undefined;

  async start(name: string, options: object = {}): Promise<FileService> {
    const signer = createSigner(newKeyPair(), 1);
    const log = (_fields: object, line: string) => void this.lines.push(`${name}: ${line}`);
    const network: FileNetwork = {
      disk: realDisk,
      name,
      time: systemTime,
      logger: { trace: log, debug: log, info: () => {}, warn: log, error: log },
      seed: 1,
      servers: () => [...this.services.keys()].filter((other) => other !== name),
      isNear: () => true,
      request: (member, body) => this.ask(member, name, body),
      published: () => Array.from(this.keys, ([key, value]): StoredKey => ({ key, value })),
      publish: async (key, value) => void this.keys.set(key, value),
      isNeeded: (file, version) => this.needed.has(`${file} ${version}`),
      unpublish: async (key) => void this.keys.delete(key),
      signer: async () => signer,
    };
    const settings = fileSettings({ folder: join(folder, name), ...options });
    const service = await FileService.open(network, settings, () => {});
    this.services.set(name, service);
    return service;
  }

  ask(member: string, from: string, body: Uint8Array): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      const service = this.services.get(member);
      if (service === undefined) return void setImmediate(resolve, undefined);
      service.answer(from, body, service.forMembers, async (head, data) => {
        resolve(this.meddle(member, from, head && Buffer.concat([head, data]), body));
        await this.sending;
      });
    });
  }

  async stop(name: string): Promise<void> {
    const service = this.services.get(name);
    this.services.delete(name);
    await service?.close();
  }
}

let pool = new Pool();
afterEach(async () => {
  for (const name of [...pool.services.keys()]) await pool.stop(name);
  pool = new Pool();
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
});

/** A file of about this many chunks of 256 KiB. No two chunks are equal. */
function fileOf(chunks: number, name = "image"): string {
  const path = join(folder, `${name}.source`);
  const bytes = Buffer.alloc(Math.ceil(chunks * 256 * 1024));
  for (let at = 0; at < bytes.length; at += 4096) bytes.writeUInt32BE(at + chunks, at);
  writeFileSync(path, bytes);
  return path;
}

const isSame = (a: string, b: string) => Buffer.compare(readFileSync(a), readFileSync(b)) === 0;

test("a file arrives whole, empty and odd sizes too", async () => {
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  for (const [name, chunks] of Object.entries({ empty: 0, one: 1, odd: 2.3 })) {
    const path = fileOf(chunks, name);
    const published = await a.publish(path, name, "1", false, undefined);
    const fetched = await b.fetch(name, undefined, false, undefined);
    expect(fetched).toMatchObject({ name, version: "1", state: "complete", root: published.root, publisher: "a" });
    expect(isSame(fetched.path!, path), name).toBe(true);
  }
  expect((await b.list()).map(({ name }) => name)).toEqual(["empty", "odd", "one"]);
});

test("wrong data is refused, and fetched from another member", async () => {
  const path = fileOf(6);
  const [a, b, c] = [await pool.start("a"), await pool.start("b"), await pool.start("c")];
  await a.publish(path, "image", "1", false, undefined);
  await b.fetch("image", "1", false, undefined);
  pool.meddle = (from, _to, reply, body) => {
    if (from !== "b" || reply === undefined || decodeRequest(body)?.wants !== "chunk") return reply;
    const changed = reply.slice();
    changed[changed.length - 1]! ^= 1;
    return changed;
  };
  const fetched = await c.fetch("image", "1", false, undefined);
  expect(isSame(fetched.path!, path)).toBe(true);
  expect(
    pool.lines.filter((line) => line.startsWith("c: rejected corrupt data for image from b")).length,
  ).toBeGreaterThan(0);
});

test("a member does not send a chunk that was damaged on its disk", async () => {
  const path = fileOf(3);
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const { path: stored } = await a.publish(path, "image", "1", false, undefined);
  await b.fetch("image", "1", false, undefined);
  const bytes = readFileSync(stored!);
  bytes[5]! ^= 1;
  writeFileSync(stored!, bytes);
  const c = await pool.start("c");
  expect(isSame((await c.fetch("image", "1", false, undefined)).path!, path)).toBe(true);
  expect(pool.lines.filter((line) => line.includes("corrupt data"))).toEqual([]);
});

test("a copy that was damaged on the disk is not given to the program, but fetched again", async () => {
  const path = fileOf(3);
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await a.publish(path, "image", "1", false, undefined);
  const copy = (await b.fetch("image", "1", false, undefined)).path!;
  await pool.stop("b");
  const damaged = readFileSync(copy);
  damaged[300_000]! ^= 1;
  writeFileSync(copy, damaged);
  const again = await (await pool.start("b")).fetch("image", "1", false, undefined);
  expect(isSame(again.path!, path)).toBe(true);
});

test("a download continues after a restart, with the chunks that it has", async () => {
  const path = fileOf(8);
  const a = await pool.start("a");
  await a.publish(path, "image", "1", false, undefined);
  const b = await pool.start("b");
  // From the fourth chunk on, no reply arrives.
  let chunks = 0;
  pool.meddle = (_from, _to, reply, body) =>
    decodeRequest(body)?.wants === "chunk" && ++chunks > 3 ? undefined : reply;
  const unfinished = b.fetch("image", "1", false, undefined);
  unfinished.catch(() => {});
  await vi.waitFor(async () => expect((await b.list())[0]!.bytes).toBe(3 * 256 * 1024), { timeout: 60_000 });
  await pool.stop("b");
  await expect(unfinished).rejects.toMatchObject({ code: "CLOSED" });
  chunks = Number.NEGATIVE_INFINITY;
  const sent: number[] = [];
  pool.meddle = (_from, _to, reply, body) => {
    const request = decodeRequest(body)!;
    if (request.wants === "chunk") sent.push(request.chunk);
    return reply;
  };
  const again = await pool.start("b");
  again.resume();
  const fetched = await again.fetch("image", "1", false, undefined);
  expect(isSame(fetched.path!, path)).toBe(true);
  expect(new Set(sent).size).toBe(5);
});

test("an aborted download stops, and its files can be removed", async () => {
  const a = await pool.start("a");
  await a.publish(fileOf(2), "image", "1", false, undefined);
  const b = await pool.start("b");
  pool.meddle = () => undefined;
  const controller = new AbortController();
  const fetching = b.fetch("image", "1", false, controller.signal);
  await vi.waitFor(async () => expect((await b.list())[0]!.state).toBe("fetching"), { timeout: 60_000 });
  controller.abort();
  await expect(fetching).rejects.toMatchObject({ code: "ABORTED" });
  await vi.waitFor(async () => expect((await b.list())[0]!.state).toBe("paused"), { timeout: 60_000 });
  await b.remove("image", undefined, false);
  expect(readdirSync(join(folder, "b"))).toEqual(["lock"]);
  await expect(b.remove("image", undefined, false)).rejects.toMatchObject({ code: "UNKNOWN_FILE" });
});

test("the least recently used file makes way for a new one, a pinned one does not", async () => {
  const a = await pool.start("a");
  for (const name of ["one", "two", "three"]) await a.publish(fileOf(2, name), name, "1", false, undefined);
  const b = await pool.start("b", { maxBytes: 5 * 256 * 1024 });
  await b.fetch("one", "1", true, undefined);
  const { path } = await b.fetch("two", "1", false, undefined);
  await b.fetch("three", "1", false, undefined);
  expect(existsSync(path!)).toBe(false);
  expect((await b.list()).map(({ name, state }) => `${name} ${state}`)).toEqual([
    "one complete",
    "three complete",
    "two none",
  ]);
  await b.fetch("three", "1", true, undefined);
  await expect(b.fetch("two", "1", false, undefined)).rejects.toMatchObject({ code: "FILE_STORAGE" });
  expect(pool.lines.filter((line) => line.startsWith("b: failed to fetch two 1: "))).toHaveLength(1);
});

test("files of a roll-out are kept, and deleted only for another one of a roll-out", async () => {
  const a = await pool.start("a");
  for (const name of ["app", "other"])
    for (const version of ["1", "2", "3"])
      await a.publish(fileOf(2 + Number(version) / 4), name, version, false, undefined);
  const b = await pool.start("b", { maxBytes: 9 * 256 * 1024 });
  const here = async () =>
    (await b.list()).flatMap(({ name, version, state }) => (state === "none" ? [] : [`${name} ${version}`]));
  for (const version of ["1", "2"]) await b.fetch("app", version, false, undefined);
  await b.fetch("other", "1", false, undefined);
  expect(await here()).toEqual(["app 1", "app 2", "other 1"]);
  for (const version of ["1", "2", "3"]) pool.needed.add(`app ${version}`);
  await b.fetch("other", "2", false, undefined);
  expect(await here()).toEqual(["app 1", "app 2", "other 2"]);
  await b.fetch("app", "3", false, undefined);
  expect(await here()).toEqual(["app 1", "app 2", "app 3"]);
  await expect(b.fetch("other", "3", false, undefined)).rejects.toMatchObject({ code: "FILE_STORAGE" });
  expect(await here()).toEqual(["app 1", "app 2", "app 3"]);
  await b.fetch("app", "1", true, undefined);
});

test("unfinished files count, too, and stopped ones make way", async () => {
  const a = await pool.start("a");
  for (const name of ["one", "two", "three"]) await a.publish(fileOf(4, name), name, "1", false, undefined);
  const b = await pool.start("b", { maxBytes: 10 * 256 * 1024 });
  let chunks = 0;
  pool.meddle = (_from, _to, reply, body) =>
    decodeRequest(body)?.wants === "chunk" && ++chunks > 3 ? undefined : reply;
  const controller = new AbortController();
  const one = b.fetch("one", "1", false, controller.signal);
  one.catch(() => {});
  const bytes = async (name: string) => (await b.list()).find((file) => file.name === name)!.bytes;
  await vi.waitFor(async () => expect(await bytes("one")).toBe(3 * 256 * 1024), { timeout: 60_000 });
  const two = b.fetch("two", "1", false, undefined);
  two.catch(() => {});
  await expect.poll(async () => (await b.list()).find(({ name }) => name === "two")!.state).toBe("fetching");
  await expect(b.fetch("three", "1", false, undefined)).rejects.toMatchObject({ code: "FILE_STORAGE" });
  expect(await bytes("one")).toBe(3 * 256 * 1024);
  controller.abort();
  await expect.poll(async () => (await b.list()).find(({ name }) => name === "one")!.state).toBe("paused");
  pool.meddle = (_from, _to, reply) => reply;
  await b.fetch("three", "1", false, undefined);
  expect(await bytes("one")).toBe(0);
});

test("a download that has failed keeps no space from others", async () => {
  const a = await pool.start("a");
  for (const name of ["one", "two"]) await a.publish(fileOf(2, name), name, "1", false, undefined);
  const b = await pool.start("b", { maxBytes: 3 * 256 * 1024 });
  let blocked = "";
  pool.meddle = (_from, _to, reply) => {
    const [id] = readdirSync(join(folder, "b")).filter((name) => name.endsWith(".json") && name.length === 45);
    // A folder cannot be written as a file.
    if (blocked === "") mkdirSync((blocked = join(folder, "b", id!.replace(".json", ".part"))));
    return reply;
  };
  await expect(b.fetch("one", "1", false, undefined)).rejects.toMatchObject({ code: "FILE_STORAGE" });
  rmdirSync(blocked);
  await b.fetch("two", "1", false, undefined);
  expect((await b.list()).map(({ state }) => state)).toEqual(["paused", "complete"]);
});

test("a file that can never fit deletes no other one", async () => {
  const a = await pool.start("a");
  await a.publish(fileOf(1, "small"), "small", "1", false, undefined);
  await a.publish(fileOf(4, "large"), "large", "1", false, undefined);
  const b = await pool.start("b", { maxBytes: 3 * 256 * 1024 });
  const { path } = await b.fetch("small", "1", false, undefined);
  await expect(b.fetch("large", "1", false, undefined)).rejects.toMatchObject({ code: "FILE_STORAGE" });
  expect(existsSync(path!)).toBe(true);
});

test("only listed publishers are accepted, and only with their signature", async () => {
  const path = fileOf(1);
  const [a, rogue] = [await pool.start("a"), await pool.start("rogue")];
  const { publicKey } = await a.publish(path, "image", "1", false, undefined);
  await rogue.publish(path, "other", "1", false, undefined);
  const b = await pool.start("b", { publishers: [publicKey] });
  expect((await b.list()).map(({ name }) => name)).toEqual(["image"]);
  for (const value of pool.keys.values()) value[20]! ^= 1;
  expect(await b.list()).toEqual([]);
});

test("a version keeps its content", async () => {
  const a = await pool.start("a");
  await a.publish(fileOf(1), "image", "1", false, undefined);
  await a.publish(fileOf(1), "image", "1", false, undefined);
  await expect(a.publish(fileOf(2), "image", "1", false, undefined)).rejects.toMatchObject({ code: "FILE_EXISTS" });
  await expect(a.publish(join(folder, "missing"), "image", "2", false, undefined)).rejects.toMatchObject({
    code: "FILE_STORAGE",
  });
  expect(readdirSync(join(folder, "a")).filter((name) => name.endsWith(".new"))).toEqual([]);
  expect(await a.list()).toHaveLength(1);
});

test("several peers may send the hashes at the same time", async () => {
  const a = await pool.start("a");
  await a.publish(fileOf(2), "image", "1", false, undefined);
  const [own] = readdirSync(join(folder, "a")).filter((name) => name.endsWith(".hashes"));
  const hashes = readFileSync(join(folder, "a", own!));
  const { manifest } = (await StoredFile.read(join(folder, "a"), own!.slice(0, -".hashes".length), realDisk))!;
  const file = await StoredFile.create(mkdtempSync(join(folder, "b")), manifest, false, 0, realDisk);
  const changes = [true, false, true].map((pinned) => file.set({ pinned }));
  expect(await Promise.all([file.setHashes(hashes), file.setHashes(hashes), ...changes])).toContain(true);
  expect(hashes.equals(file.hashes!)).toBe(true);
});

test("a chunk counts as an upload until it was sent", async () => {
  const a = await pool.start("a", { maxUploads: 2 });
  const { root } = await a.publish(fileOf(5), "image", "1", false, undefined);
  const replies: string[] = [];
  let sent = () => {};
  pool.sending = new Promise((resolve) => (sent = resolve));
  const ask = async (chunk: number) => {
    const body = encodeRequest({ root: Buffer.from(root, "hex"), wants: "chunk", chunk, have: new Uint8Array(0) });
    replies.push(decodeReply((await pool.ask("a", "b", body))!)!.status);
  };
  for (const chunk of [0, 1, 2, 3]) await ask(chunk);
  expect(replies).toEqual(["ok", "ok", "busy", "busy"]);
  sent();
  await pool.sending;
  await expect
    .poll(async () => {
      await ask(4);
      return replies.at(-1);
    })
    .toBe("ok");
});

test("a chunk that cannot be read at present is not lost", async () => {
  const path = fileOf(1);
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const { path: stored } = await a.publish(path, "image", "1", false, undefined);
  // Reading a folder fails with EISDIR.
  renameSync(stored!, `${stored}.kept`);
  mkdirSync(stored!);
  const fetching = b.fetch("image", "1", false, undefined);
  await vi.waitFor(() => expect(pool.lines.join()).toContain("failed to send a file chunk to b: "), {
    timeout: 60_000,
  });
  rmdirSync(stored!);
  renameSync(`${stored}.kept`, stored!);
  expect(isSame((await fetching).path!, path)).toBe(true);
});

test("a download can be aborted and fetched again at once, any number of times", async () => {
  const path = fileOf(2);
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await a.publish(path, "image", "1", false, undefined);
  pool.meddle = () => undefined;
  for (let i = 0; i < 10; i++) {
    const controller = new AbortController();
    const fetching = b.fetch("image", "1", i % 2 === 0, controller.signal);
    if (i < 2) await vi.waitFor(async () => expect((await b.list())[0]!.state).toBe("fetching"), { timeout: 60_000 });
    else for (let turn = 0; turn < i; turn++) await undefined;
    controller.abort();
    fetching.catch(() => {});
  }
  pool.meddle = (_from, _to, reply) => reply;
  expect(isSame((await b.fetch("image", "1", false, undefined)).path!, path)).toBe(true);
  await pool.stop("b");
  expect((await (await pool.start("b")).list())[0]).toMatchObject({ state: "complete" });
});

test("a file that is pinned while others are deleted is kept", async () => {
  const a = await pool.start("a");
  for (const name of ["one", "two", "three"]) await a.publish(fileOf(2, name), name, "1", false, undefined);
  const b = await pool.start("b", { maxBytes: 4 * 256 * 1024 });
  await b.fetch("one", "1", false, undefined);
  const { path } = await b.fetch("two", "1", false, undefined);
  await a.publish(fileOf(4, "large"), "large", "1", false, undefined);
  const large = b.fetch("large", "1", false, undefined);
  const pinned = b.fetch("two", "1", true, undefined);
  await Promise.allSettled([large, pinned]);
  expect(existsSync(path!)).toBe(true);
});

test("two nodes cannot have one folder", async () => {
  const a = await pool.start("a");
  const shared = { folder: join(folder, "a") };
  const reason = `${shared.folder} is in use by another node; give each node its own folder`;
  await expect(pool.start("b", shared)).rejects.toMatchObject({ code: "FILE_STORAGE", message: reason });
  await a.publish(fileOf(1), "image", "1", false, undefined);
  await pool.stop("a");
  expect(await (await pool.start("b", shared)).list()).toMatchObject([{ name: "image", state: "complete" }]);
});

test("the temporary folder of a killed process is deleted, that of a running one is kept", async () => {
  const temporary = join(folder, "tmp");
  mkdirSync(temporary);
  vi.stubEnv("TMPDIR", temporary);
  try {
    const [dead, unknown] = ["dead", "unknown"].map((name) => join(temporary, `hearsay-files-${name}`));
    for (const one of [dead!, unknown!]) mkdirSync(one);
    await leaveLock(dead!);
    writeFileSync(join(dead!, "large.data"), "content");
    await pool.start("a", { folder: undefined });
    await vi.waitFor(() => expect(existsSync(dead!)).toBe(false), { timeout: 60_000 });
    await removeLeftovers();
    expect(readdirSync(temporary)).toHaveLength(2);
    await pool.stop("a");
    expect(readdirSync(temporary)).toEqual(["hearsay-files-unknown"]);
  } finally {
    vi.unstubAllEnvs();
  }
});

test("a download that begins while the node closes ends", async () => {
  const a = await pool.start("a");
  await a.publish(fileOf(2), "image", "1", false, undefined);
  const b = await pool.start("b");
  const fetching = b.fetch("image", "1", false, undefined);
  const ended = expect(fetching).rejects.toMatchObject({ code: "CLOSED" });
  await pool.stop("b");
  await ended;
});
