/** Devices and gateways with real sockets on loopback, and real folders, for tests. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HearsayNode } from "hearsay/api";
import { createNode } from "hearsay/node";
import { afterAll, afterEach } from "vitest";
import type { Device } from "../../../devices/node/device-api.ts";
import type { PoolFile } from "../../../files/node/file-api.ts";
import { createDevice } from "../devices/create-device.ts";
import type { DeviceOptions } from "../model/rollout-api.ts";

/** To be called once in a test file. Closes and deletes everything after the tests. */
export function deviceStand() {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-devices-"));
  const open: AsyncDisposable[] = [];
  afterEach(async () => {
    await Promise.all(open.splice(0).map((one) => one[Symbol.asyncDispose]()));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const keys = [Buffer.alloc(16, 1).toString("base64")];
  const host = "127.0.0.1";
  let runs = 0;

  /** The folder of a gateway or a device, for the latest file. */
  const folderOf = (name: string) => join(folder, `${runs}-${name}`);

  async function gateway(name: string, options: object = {}, create = createNode): Promise<HearsayNode> {
    const node = await create({
      name,
      bind: `${host}:0`,
      keys,
      profile: "local",
      devices: true,
      rolloutOperators: "any",
      files: { folder: folderOf(name) },
      ...options,
    });
    open.push(node);
    return node;
  }

  async function device(name: string, seeds: readonly string[], options: Partial<DeviceOptions> = {}): Promise<Device> {
    const made = await createDevice({
      name,
      bind: `${host}:0`,
      seeds,
      keys,
      awakeMs: 10_000,
      periodMs: 10_100,
      rolloutOperators: "any",
      files: { folder: folderOf(name) },
      ...options,
    });
    open.push(made);
    return made;
  }

  const addressOf = ({ port }: HearsayNode) => `${host}:${port}`;

  /** A file of about this many chunks of 256 KiB. No two chunks are equal. */
  function fileOf(chunks: number): { path: string; content: Buffer } {
    const path = join(folder, `${++runs}.source`);
    const content = Buffer.alloc(Math.ceil(chunks * 256 * 1024));
    for (let at = 0; at < content.length; at += 4096) content.writeUInt32BE(at + chunks, at);
    writeFileSync(path, content);
    return { path, content };
  }

  const hasContent = (file: PoolFile, content: Buffer) => readFileSync(file.path!).equals(content);
  return { addressOf, device, fileOf, folder, folderOf, gateway, hasContent, host, keys, open };
}
