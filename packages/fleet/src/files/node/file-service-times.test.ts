/** Tests the waits and limits of the distribution of files, in virtual time and with a real folder. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSigner, newKeyPair } from "@hearsay/features/identity/node/ed25519";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { encodeManifest, type Manifest, signedBytes } from "../protocol/manifest.ts";
import { decodeReply, encodeRequest } from "../protocol/messages.ts";
import type { FileNetwork } from "./file-network.ts";
import { fileSettings } from "./file-options.ts";
import { FileService } from "./file-service.ts";
import { keyOf } from "./publications.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-service-times-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let services = 0;

async function stand(options: object = {}, more: Partial<FileNetwork> = {}) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const signer = createSigner(newKeyPair(), 1);
  const keys = new Map<string, Uint8Array>();
  const network: Partial<FileNetwork> = {
    name: "me",
    time,
    logger,
    seed: 1,
    servers: () => [],
    isNear: () => true,
    isNeeded: () => false,
    disk: realDisk,
    request: async () => undefined,
    published: () => Array.from(keys, ([key, value]) => ({ key, value })),
    publish: async (key, value) => void keys.set(key, value),
    unpublish: async (key) => void keys.delete(key),
    signer: async () => signer,
    ...more,
  };
  const settings = fileSettings({ folder: join(folder, `${++services}`), ...options });
  const service = await FileService.open(network as FileNetwork, settings, () => {});
  /** Adds a publication of another member. */
  const announce = (name: string, size: number): Manifest => {
    const unsigned = {
      name,
      version: "1",
      publishedAt: 5,
      size,
      chunkBytes: 262_144,
      publisher: "other",
      root: new Uint8Array(32).fill(name.length),
      publicKey: new Uint8Array(Buffer.from(signer.publicKey, "base64url")),
    };
    const manifest = { ...unsigned, signature: signer.sign(signedBytes(unsigned)) };
    keys.set(keyOf(manifest), encodeManifest(manifest));
    return manifest;
  };
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) {
      time.advance(100);
      await turns();
    }
  };
  return { announce, lines, run, service, time };
}

test("a fetch waits ten seconds for a file that is not published yet", async () => {
  const { run, service } = await stand();
  const outcomes: string[] = [];
  const abort = new AbortController();
  service.fetch("app", undefined, false, undefined).catch((error) => outcomes.push(errorText(error)));
  service.fetch("app", "2", false, abort.signal).catch((error) => outcomes.push(errorText(error)));
  await run(5000);
  abort.abort();
  await run(4900);
  expect(outcomes).toEqual(["ABORTED | fetching was aborted"]);
  await run(200);
  expect(outcomes[1]).toBe(
    "UNKNOWN_FILE | the file app has not been published, or its publisher is not in files.publishers",
  );
  await service.close();
});

test("a file for which there is no space is tried again after a minute", async () => {
  const { announce, lines, run, service, time } = await stand({ maxBytes: 10 });
  const { root } = announce("app", 100);
  const errors = () => lines.filter(({ level }) => level === "error").length;
  expect(await service.obtain(new Uint8Array(32))).toBeUndefined();
  expect([await service.obtain(root), await service.obtain(root), errors()]).toEqual([undefined, undefined, 1]);
  expect(lines[0]!.message).toMatch(
    /^failed to fetch app 1: .* does not have room for 100 bytes: files.maxBytes is 10;/,
  );
  time.advance(59_900);
  await service.obtain(root);
  expect(errors()).toBe(1);
  await run(200);
  await service.obtain(root);
  expect(errors()).toBe(2);
  await service.close();
});

test("a bridge fetches for its zone what all zones have, and for other zones what its own has published", async () => {
  const isWide = (key: string) => key.includes("wide");
  const isOwnZone = (key: string) => key.includes("wide-own");
  const { announce, service } = await stand({}, { remote: () => ["b.us"], isWide, isOwnZone });
  const manifests = ["zone", "wide-x", "wide-own-x"].map((name) => announce(name, 10));
  const ask = ({ root }: Manifest, isOtherZone: boolean) =>
    new Promise<string | undefined>((resolve) => {
      const body = encodeRequest({ root, wants: "map", chunk: 0, have: new Uint8Array(0) });
      const send = async (head: Uint8Array | undefined) => resolve(head && decodeReply(head)?.status);
      if (isOtherZone) service.answer("b.us", body, service.forZones, send);
      else {
        const files = { ...service.forZones, find: async (wanted: Uint8Array) => service.withRoot(wanted) };
        service.answer("a", body, files, send);
      }
    });
  const known: (string | undefined)[] = [];
  for (const manifest of manifests) known.push(await ask(manifest, true));
  for (const manifest of manifests) known.push(await ask(manifest, false));
  expect(known).toEqual(["unknown", "unknown", "ok", "unknown", "unknown", "ok"]);
  expect((await service.list()).map(({ name, state }) => `${name} ${state}`)).toEqual([
    "wide-own-x fetching",
    "wide-x none",
    "zone none",
  ]);
  await service.close();
});

test("a version that is published twice keeps its content, and its name can be derived from it", async () => {
  const { service } = await stand();
  const path = join(folder, "source");
  const publish = async (content: string, version?: string) => {
    writeFileSync(path, content);
    return service.publish(path, "app", version, false, undefined).then((file) => file.version, errorText);
  };
  const derived = await publish("one");
  expect([
    derived,
    await publish("one"),
    await publish("one", "1"),
    await publish("one", "1"),
    await publish("two", "1"),
  ]).toEqual([
    expect.stringMatching(/^[0-9a-f]{12}$/),
    derived,
    "1",
    "1",
    "FILE_EXISTS | app 1 was already published with different content; choose another version",
  ]);
  expect(await service.publish(path, "app", "9", false, AbortSignal.abort()).catch(errorText)).toBe(
    "ABORTED | publishing was aborted",
  );
  await service.close();
});
