/** Tests the rules of published and fetched files, with several services in one pool, real folders and virtual time. */

import {
  appendFileSync,
  existsSync,
  linkSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSigner, newKeyPair } from "@hearsay/features/identity/node/ed25519";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, afterEach, expect, test } from "vitest";
import { turns, until } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { type ChunkRequest, decodeReply, decodeRequest, encodeRequest } from "../protocol/messages.ts";
import type { PoolFile } from "./file-api.ts";
import type { FileNetwork } from "./file-network.ts";
import { fileSettings } from "./file-options.ts";
import { FileService } from "./file-service.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-service-rules-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const chunkBytes = 262_144;

class Pool {
  readonly folder = mkdtempSync(join(folder, "pool-"));
  readonly time = new FakeTime();
  readonly keys = new Map<string, Uint8Array>();
  readonly services = new Map<string, FileService>();
  readonly asked: ChunkRequest[] = [];
  /** How long a chunk takes to arrive: ms. Infinity: there is no reply. */
  chunkMs = 0;
  /** Chunks that are on their way. */
  #travelling = 0;

  async start(name: string, options: object = {}, more: Partial<FileNetwork> = {}) {
    const { time, keys } = this;
    const signer = createSigner(newKeyPair(), 1);
    const { logger, lines } = recordingLogger();
    const network: FileNetwork = {
      disk: realDisk,
      name,
      time,
      logger,
      seed: 1,
      isNear: () => true,
      isNeeded: () => false,
      signer: async () => signer,
      servers: () => [...this.services.keys()].filter((other) => other !== name),
      request: async (member, body) => {
        const request = decodeRequest(body)!;
        this.asked.push(request);
        const ms = request.wants === "chunk" ? this.chunkMs : 0;
        if (ms === Number.POSITIVE_INFINITY) return new Promise(() => {});
        this.#travelling++;
        if (ms > 0) await new Promise<void>((resolve) => time.setTimer(resolve, ms));
        this.#travelling--;
        return this.ask(member, name, body);
      },
      published: () => Array.from(keys, ([key, value]) => ({ key, value })),
      publish: async (key, value) => void keys.set(key, value),
      unpublish: async (key) => void keys.delete(key),
      ...more,
    };
    const events: { readonly at: number; readonly file: PoolFile }[] = [];
    const settings = fileSettings({ folder: join(this.folder, name), ...options });
    const service = await FileService.open(network, settings, (file) => events.push({ at: time.now(), file }));
    this.services.set(name, service);
    return { events, lines, service };
  }

  ask(member: string, from: string, body: Uint8Array): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      const service = this.services.get(member)!;
      service.answer(from, body, service.forMembers, async (head, data) =>
        resolve(head && Buffer.concat([head, data])),
      );
    });
  }

  /** Waits for the end of a call, and returns its result or the text of its error. */
  async during<T>(call: Promise<T>): Promise<T | string> {
    let result: { readonly value: T | string } | undefined;
    call.then(
      (value) => (result = { value }),
      (error) => (result = { value: errorText(error) }),
    );
    await this.until(() => result !== undefined);
    return result!.value;
  }

  /**
   * Waits until the condition holds. Time passes only while chunks are on their way: otherwise a slow disk would look like members that
   * do not answer.
   */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      await until(() => condition() || this.#travelling > 0, String(condition));
      if (this.#travelling > 0) await this.run(10);
    }
  }

  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 10) {
      await turns();
      this.time.advance(10);
    }
    await turns();
  }

  /** Publishes a file of this many chunks. */
  publish(service: FileService, name: string, version: string, chunks = 1) {
    const path = join(this.folder, "source");
    const bytes = Buffer.alloc(chunks * chunkBytes, name + version);
    for (let chunk = 0; chunk < chunks; chunk++) bytes.writeUInt32BE(chunk, chunk * chunkBytes);
    writeFileSync(path, bytes);
    return service.publish(path, name, version, false, undefined);
  }
}

let pool: Pool;
const begin = () => (pool = new Pool());
afterEach(async () => {
  for (const service of pool.services.values()) await service.close();
});

const states = async (service: FileService) =>
  (await service.list()).map(({ name, version, state }) => `${name} ${version} ${state}`);

test("progress is reported four times a second, and the end at once", async () => {
  begin().chunkMs = 100;
  const [a, b] = [await pool.start("a"), await pool.start("b", { maxRequests: 1 })];
  await pool.publish(a.service, "app", "1", 12);
  await pool.during(b.service.fetch("app", "1", false, undefined));
  const gaps = b.events.slice(1, -1).map(({ at }, i) => at - b.events[i]!.at);
  expect(gaps).toEqual([300, 300, 300]);
  expect(b.events[0]!.file).toMatchObject({ name: "app", state: "fetching", bytes: chunkBytes, peers: 1 });
  expect(b.events.at(-1)!.file).toMatchObject({ state: "complete", bytes: 12 * chunkBytes });
  expect(b.events.filter(({ file }) => file.state === "complete")).toHaveLength(1);
  // The next download of the file reports at once.
  const before = b.events.length;
  await b.service.remove("app", "1", false);
  b.service.fetch("app", "1", false, undefined).catch(() => {});
  await pool.until(() => b.events.length > before);
  expect(b.events[before]!.file.bytes).toBe(chunkBytes);
});

test("a paused service requests nothing until it is resumed", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await pool.publish(a.service, "app", "1");
  b.service.pause();
  const fetching = b.service.fetch("app", "1", false, undefined);
  await pool.until(() => b.service.isFetching);
  await pool.run(1000);
  expect(pool.asked).toEqual([]);
  b.service.resume();
  expect(await pool.during(fetching)).toMatchObject({ state: "complete" });
  expect(b.service.isFetching).toBe(false);
});

/** Changes a byte of the second chunk, and keeps the size and the times. */
function flip(path: string): void {
  const { atime, mtime } = statSync(path);
  const bytes = readFileSync(path);
  bytes[chunkBytes + 9]! ^= 1;
  writeFileSync(path, bytes);
  utimesSync(path, atime, mtime);
}

const damagedLine = "app 1 is corrupt on disk and is being fetched again; if no other member has it, publish it again";
const chunksAsked = () =>
  [...new Set(pool.asked.filter(({ wants }) => wants === "chunk").map(({ chunk }) => chunk))].sort();

test.each<[string, (path: string) => void, number[]]>([
  ["has a changed byte", flip, [1]],
  ["is cut", (path) => truncateSync(path, 2 * chunkBytes + 1), [2]],
  ["is longer", (path) => appendFileSync(path, "x"), []],
  ["is gone", (path) => rmSync(path), [0, 1, 2]],
])(
  "a pinned copy that %s is repaired before a program gets it, from the chunks that are sound",
  async (_, damage, asked) => {
    begin();
    const [a, b] = [await pool.start("a"), await pool.start("b")];
    const content = readFileSync((await pool.publish(a.service, "app", "1", 3)).path!);
    const fetch = async (pin: boolean) => (await pool.during(b.service.fetch("app", "1", pin, undefined))) as PoolFile;
    damage((await fetch(true)).path!);
    pool.asked.length = 0;
    for (const file of await Promise.all([fetch(false), fetch(false)]))
      expect([readFileSync(file.path!).equals(content), file.pinned]).toEqual([true, true]);
    expect(chunksAsked()).toEqual(asked);
    const warnings = b.lines.filter(({ level }) => level === "warn").map(({ message }) => message);
    expect(warnings).toEqual(asked.length > 0 ? [damagedLine] : []);
  },
);

test("a repair leaves a file alone that a program has linked to the copy", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const content = readFileSync((await pool.publish(a.service, "app", "1", 2)).path!);
  const fetch = async () => ((await pool.during(b.service.fetch("app", "1", false, undefined))) as PoolFile).path!;
  const installed = join(pool.folder, "installed");
  linkSync(await fetch(), installed);
  writeFileSync(installed, "edited");
  expect([readFileSync(await fetch()).equals(content), readFileSync(installed, "utf8")]).toEqual([true, "edited"]);
});

test("a disk that damages each download ends the call", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await pool.publish(a.service, "app", "1", 2);
  b.events.push = ({ file }) => Number(file.path && flip(file.path));
  expect(await pool.during(b.service.fetch("app", "1", false, undefined))).toMatch(
    /^FILE_STORAGE \| .*: app 1 was corrupt after every download attempt; check the disk$/,
  );
});

test("publishing again repairs the only copy, also for a call that waits for it", async () => {
  begin();
  const a = await pool.start("a");
  const { path } = await pool.publish(a.service, "app", "1", 2);
  const content = readFileSync(path!);
  flip(path!);
  await pool.publish(a.service, "app", "1", 2);
  expect(readFileSync(path!).equals(content)).toBe(true);
  flip(path!);
  const fetching = a.service.fetch("app", "1", false, undefined);
  await pool.until(() => a.service.isFetching);
  expect(await a.service.list()).toMatchObject([{ state: "fetching", bytes: chunkBytes, pinned: true }]);
  await pool.publish(a.service, "app", "1", 2);
  expect(readFileSync((await fetching).path!).equals(content)).toBe(true);
  expect(readdirSync(join(pool.folder, "a")).filter((name) => /part|have|new/.test(name))).toEqual([]);
});

test("an earlier version that is published again is the latest, whichever member publishes it", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const latest = async () =>
    ((await pool.during(b.service.fetch("app", undefined, false, undefined))) as PoolFile).version;
  const seen: string[] = [];
  for (const [{ service }, version] of [
    [a, "1"],
    [a, "2"],
    [a, "1"],
    [b, "2"],
    [b, "1"],
  ] as const) {
    await pool.publish(service, "app", version);
    seen.push(await latest());
  }
  expect(seen).toEqual(["1", "2", "1", "2", "1"]);
  // A device that starts without a gateway has only the manifests of its folder.
  await b.service.close();
  const stored = (await pool.start("b")).service.stored().sort((x, y) => x.publishedAt - y.publishedAt);
  expect(stored.map(({ version }) => version)).toEqual(["2", "1"]);
});

test("with publishers, only a listed member makes an earlier version the latest, also a withdrawn one", async () => {
  begin();
  const signer = createSigner(newKeyPair(), 1);
  const options = { publishers: [signer.publicKey] };
  const listed = { signer: async () => signer };
  const [a, b, c] = [
    await pool.start("a", options, listed),
    await pool.start("b", options),
    await pool.start("c", options, listed),
  ];
  for (const version of ["1", "2"]) await pool.publish(a.service, "app", version);
  expect(await pool.publish(b.service, "app", "1").catch(errorText)).toMatch(
    /^NOT_PUBLISHER \| .* ignore the publication;/,
  );
  await c.service.remove("app", "1", true);
  await pool.publish(a.service, "app", "1");
  expect(await states(b.service)).toEqual(["app 2 none", "app 1 none"]);
});

test("a file that only others want is given up without a member that has it, and tried again a minute later", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const { root } = await pool.publish(a.service, "app", "1");
  const obtain = async () => (await b.service.obtain(Buffer.from(root, "hex")))?.isComplete;
  const publisher = pool.services.get("a")!;
  pool.services.delete("a");
  expect([await obtain(), await states(b.service)]).toEqual([false, ["app 1 fetching"]]);
  while (b.service.isFetching) await pool.run(1000);
  await pool.until(() => b.service.stored().length === 0);
  expect(await states(b.service)).toEqual(["app 1 none"]);
  pool.services.set("a", publisher);
  await pool.run(50_000);
  expect(await obtain()).toBeUndefined();
  await pool.run(10_000);
  expect(await obtain()).toBe(false);
  await pool.until(() => !b.service.isFetching);
  expect([await obtain(), await states(b.service)]).toEqual([true, ["app 1 complete"]]);
});

test("a download ends when the last call that waits for it is aborted, and does not continue by itself", async () => {
  begin().chunkMs = Number.POSITIVE_INFINITY;
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await pool.publish(a.service, "app", "1");
  const calls = [new AbortController(), new AbortController()];
  const outcomes = calls.map(({ signal }) => b.service.fetch("app", "1", false, signal).catch(errorText));
  await pool.until(() => pool.asked.length > 1);
  calls[0]!.abort();
  expect(await outcomes[0]).toBe("ABORTED | fetching was aborted");
  expect(await states(b.service)).toEqual(["app 1 fetching"]);
  calls[1]!.abort();
  expect(await outcomes[1]).toBe("ABORTED | fetching was aborted");
  b.service.resume();
  expect(await states(b.service)).toEqual(["app 1 paused"]);
  pool.chunkMs = 0;
  expect(await pool.during(b.service.fetch("app", "1", false, undefined))).toMatchObject({ state: "complete" });
});

test("removing a file here and everywhere", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  for (const version of ["1", "2", "3"]) {
    await pool.publish(a.service, "app", version);
    pool.time.advance(10);
  }
  await pool.publish(a.service, "a-tool", "1");
  await pool.during(b.service.fetch("app", "1", true, undefined));
  pool.chunkMs = Number.POSITIVE_INFINITY;
  const latest = b.service.fetch("app", undefined, false, undefined).catch(errorText);
  await pool.until(() => b.service.isFetching);
  expect(await b.service.publish(join(pool.folder, "source"), "app", "3", false, undefined).catch(errorText)).toBe(
    "FILE_EXISTS | app 3 was already published with different content; choose another version",
  );
  expect(await states(b.service)).toEqual(["a-tool 1 none", "app 1 complete", "app 2 none", "app 3 fetching"]);
  await b.service.remove("app", "3", false);
  expect(await latest).toBe(
    "UNKNOWN_FILE | the file app 3 has not been published, or its publisher is not in files.publishers",
  );
  expect(await states(b.service)).toEqual(["a-tool 1 none", "app 1 complete", "app 2 none", "app 3 none"]);
  expect(await b.service.remove("app", "3", false).catch(errorText)).toContain(
    "UNKNOWN_FILE | the file app 3 has not been published",
  );
  await b.service.remove("app", "2", true);
  expect(await states(b.service)).toEqual(["a-tool 1 none", "app 1 complete", "app 3 none"]);
  await b.service.remove("app", undefined, true);
  expect(await states(b.service)).toEqual(["a-tool 1 none"]);
  expect(readdirSync(join(pool.folder, "b")).filter((name) => name !== "lock")).toEqual([]);
  expect(existsSync(join(pool.folder, "source"))).toBe(true);
});

test("a reply names other members of the zone that have the file, the latest first", async () => {
  begin();
  const a = await pool.start("a", {}, { remote: () => ["b.us"], isWide: () => true });
  const { root } = await pool.publish(a.service, "app", "1", 2);
  const request = { root: Buffer.from(root, "hex"), wants: "map", chunk: 0, have: new Uint8Array(1) } as const;
  const peers = async (from: string) => decodeReply((await pool.ask("a", from, encodeRequest(request)))!)!.peers;
  expect([await peers("c"), await peers("b.us"), await peers("d"), await peers("c")]).toEqual([
    [],
    ["c"],
    ["c"],
    ["d"],
  ]);
  expect(await a.service.list()).toMatchObject([{ peers: 3, pinned: true, publisher: "a", size: 2 * chunkBytes }]);
});

test("a member that publishes a file that it has fetched pins it", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  await pool.publish(a.service, "app", "1");
  expect(await pool.during(b.service.fetch("app", "1", false, undefined))).toMatchObject({ pinned: false });
  expect(await pool.publish(b.service, "app", "1")).toMatchObject({ pinned: true, publisher: "a" });
  expect(await b.service.list()).toHaveLength(1);
});

test("a member that finds a damaged chunk while it sends a file repairs its copy", async () => {
  begin();
  const [a, b] = [await pool.start("a"), await pool.start("b")];
  const { path, root } = await pool.publish(a.service, "app", "1", 2);
  const content = readFileSync(path!);
  await pool.during(b.service.fetch("app", "1", false, undefined));
  flip(path!);
  const request = { root: Buffer.from(root, "hex"), wants: "chunk", chunk: 1, have: new Uint8Array(1) } as const;
  expect(decodeReply((await pool.ask("a", "b", encodeRequest(request)))!)!.status).toBe("missing");
  await pool.until(() => a.lines.length > 1);
  expect(a.lines.map(({ message }) => message)).toEqual([damagedLine, "fetched app 1"]);
  expect(readFileSync(path!).equals(content)).toBe(true);
});
