/** Nodes and devices with disks in memory. Their folder does not exist on the real disk. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { afterAll, expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { MemoryDisk } from "./memory-disk.ts";
import { createTestPool } from "./test-pool.ts";

const folder = "/hearsay-in-memory";
afterAll(() => expect(existsSync(folder)).toBe(false));

const stateFile = `${folder}/state`;
const image = Buffer.alloc(600_000, "0123456789a");
const poolOf = (...nodes: TestNodeOptions[]) => createTestPool({ nodes, disk: "memory" });

function recordingLogger(lines: string[]) {
  const log = (_: object, text: string) => void lines.push(text);
  return { trace() {}, debug() {}, info() {}, warn: log, error: log };
}

test.each([
  ["a graceful end", [1, 2, 3n]],
  ["a crash", [1, 2, 3n]],
  ["a power cut", [1, undefined, 1n]],
])("the state file after %s", async (end, expected) => {
  const lines: string[] = [];
  const pool = await poolOf({ stateFile, stateSaveIntervalMs: 60_000, logger: recordingLogger(lines) });
  const [node] = pool.nodes as [HearsayNode];
  await node.shared.set("saved", 1);
  await node.counter("n").add(1);
  await pool.advance("61s");
  await node.shared.set("unsaved", 2);
  await node.counter("n").add(2);
  if (end === "a graceful end") await node.close();
  else pool.crash(0, { powerCut: end === "a power cut" });
  const again = await pool.restart(0);
  expect([again.shared.get("saved"), again.shared.get("unsaved"), again.counter("n").value()]).toEqual(expected);
  expect(lines).toEqual([]);
});

test("a full disk refuses saves and downloads, and keeps the old files", async () => {
  const pool = await poolOf({}, { stateFile });
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  pool.disk(0).write("/image", image);
  await pool.until(a.publishFile("/image"));
  await b.files();
  const saved = pool.disk(1).read(stateFile);
  pool.disk(1).isFull = true;
  await expect(b.shared.set("key", 1)).rejects.toThrow("the disk is full");
  await expect(b.saveState()).rejects.toThrow("the disk is full");
  await expect(b.counter("n").add(1)).rejects.toThrow("the disk is full");
  await expect(pool.until(b.fetchFile("image"))).rejects.toThrow("the disk is full");
  expect(pool.disk(1).read(stateFile)).toEqual(saved);
  pool.disk(1).isFull = false;
  await b.saveState();
  const { path } = await pool.until(b.fetchFile("image"));
  expect(image.equals(pool.disk(1).read(path!)!)).toBe(true);
  await pool.restart(1);
  expect(pool.disk(1).paths()).toEqual([
    stateFile,
    `${stateFile}.keys`,
    expect.stringContaining(`${stateFile}.lock-`),
    `${stateFile}.log`,
  ]);
});

test("the keyring, the identity and the snapshot survive a crash", async () => {
  const [first, second] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64"));
  const keyringFile = `${folder}/keyring`;
  const options = {
    keyringFile,
    snapshotPath: `${folder}/snapshot`,
    identityFile: `${folder}/identity`,
    signedClaims: "enforce" as const,
    disk: { [keyringFile]: JSON.stringify([first]) },
  };
  const pool = await poolOf(options, options);
  await pool.until(pool.nodes[0]!.keys.install(second!));
  const keyOf = (node: number) => JSON.parse(String(pool.disk(node).read(options.identityFile))).publicKey;
  const key = keyOf(1);
  expect(key).not.toBe(keyOf(0));
  await pool.restart(1);
  expect(keyOf(1)).toBe(key);
  expect(JSON.parse(String(pool.disk(1).read(keyringFile)))).toEqual([first, second]);
  expect(String(pool.disk(1).read(options.snapshotPath))).toContain("alive: node-0 10.0.0.1:7946\n");
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 1));
});

test("a device keeps its files across a power cut, and a member its roll-out", async () => {
  const pool = await poolOf({ devices: true, stateFile, files: { folder }, disk: { "/app": image } });
  const [gateway] = pool.nodes as [HearsayNode];
  await gateway.rollout("app", { version: "1", apply() {} });
  await pool.until(gateway.publishFile("/app", { version: "2" }));
  const applied: boolean[] = [];
  const options = (version: string) => ({
    name: "d",
    files: { folder },
    periodMs: 10_000,
    awakeMs: 5000,
    rollouts: { app: { version, apply: (_: string, { file }: { file?: string }) => void applied.push(has(file!)) } },
  });
  const device = await pool.addDevice(options("1"));
  const has = (path: string) => image.equals(pool.disk(device).read(path) ?? Buffer.alloc(0));
  await pool.advance("1m");
  await pool.until(gateway.rollouts.start("app", "2", { stages: [1], requireFiles: false }));
  await pool.until(() => applied.length > 0, "5m");
  await pool.advance("1m");
  expect(applied).toEqual([true]);
  expect(pool.disk(0).paths()).toContain(`${stateFile}.rollout-app`);
  pool.crash(device, { powerCut: true });
  pool.crash(0);
  const again = await pool.addDevice(options("2"));
  expect(await pool.until(again.files())).toMatchObject([{ name: "app", state: "complete" }]);
  expect(pool.disk(again).paths()).toEqual(
    expect.arrayContaining([`${folder}/device.json`, `${folder}/rollout-app.state`]),
  );
});

test("one seed gives the same files and the same traffic", async () => {
  const play = async (seed: number) => {
    const node = (zone: string) => ({
      stateFile,
      snapshotPath: `${folder}/snapshot`,
      identityFile: `${folder}/identity`,
      signedClaims: "enforce" as const,
      tags: { zone },
      levels: {},
      // The file is published in this zone only.
      devices: zone === "a",
      files: { folder: `${folder}/files` },
    });
    const pool = await createTestPool({ nodes: ["a", "a", "a", "b"].map(node), disk: "memory", seed });
    pool.disk(0).write("/image", image);
    pool.setLink(1, { loss: 0.1 });
    await pool.until(pool.nodes[0]!.publishFile("/image"));
    // The device's gateway has to know the manifest.
    await pool.advance("10s");
    await pool.until(pool.nodes[1]!.counter("n", { scope: "all" }).add(1));
    await pool.until((await pool.addDevice()).fetchFile("image"), "30m");
    pool.crash(2, { powerCut: true });
    await pool.until((await pool.restart(2)).fetchFile("image"));
    await pool.advance("1m");
    const hash = createHash("sha256");
    for (const [i, one] of pool.nodes.entries()) {
      hash.update(JSON.stringify([pool.now(), one.stats()]));
      for (const path of pool.disk(i).paths()) hash.update(path).update(pool.disk(i).read(path)!);
    }
    return hash.digest("hex");
  };
  const first = await play(1);
  expect([(await play(1)) === first, (await play(2)) === first]).toEqual([true, false]);
});

test("a power cut restores the synced content, also where later writes have replaced it", async () => {
  const memory = new MemoryDisk(() => 0);
  const killed = new AbortController();
  const disk = memory.mount(killed.signal);
  await replaceFile("/a", ["synced"], { disk });
  const file = await disk.open("/a", "r+");
  await file.write(Buffer.from("!"), 0, 1, 6);
  await file.write(Buffer.from("S"), 0, 1, 0);
  expect(String(memory.read("/a"))).toBe("Synced!");
  killed.abort();
  await expect(file.sync()).rejects.toMatchObject({ code: "EIO" });
  memory.cutPower();
  expect(String(memory.read("/a"))).toBe("synced");
  await (await memory.mount(new AbortController().signal).open("/a", "r+")).write(Buffer.from("?"), 0, 1, 7);
  expect(String(memory.read("/a"))).toBe("synced\0?");
});
