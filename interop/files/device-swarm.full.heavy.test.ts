/** Ten devices that share a file with each other, while one of them ends and another peer sends wrong data. */

import { decodeDeviceRequest, encodeDeviceRequest } from "@hearsay/fleet/devices/protocol/messages";
import { allChunks } from "@hearsay/fleet/files/protocol/chunk-set";
import { decodeRequest, encodeReplyHead } from "@hearsay/fleet/files/protocol/messages";
import { expect, test } from "vitest";
import { Connection } from "../../packages/fleet/src/devices/node/connection.ts";
import { deviceSettings } from "../../packages/fleet/src/devices/node/device-options.ts";
import { deviceStand } from "../../packages/fleet/src/rollouts/node/testing/device-stand.ts";
import { systemPlatform } from "../../packages/node/src/platform/platform.ts";
import { codecFor, keyringOf } from "../../packages/node/src/platform/shared-parts.ts";

const { addressOf, device, fileOf, gateway, hasContent, host, keys, open } = deviceStand();

test("ten devices get a file, although some end on the way and one sends wrong data", async () => {
  const { path, content } = fileOf(8);
  const a = await gateway("a");
  const gateways = [a, await gateway("b", { seeds: [addressOf(a)] }), await gateway("c", { seeds: [addressOf(a)] })];
  await a.publishFile(path, { name: "firmware", version: "1" });
  const seeds = gateways.map(addressOf);
  // Claims to have all chunks, and sends others.
  const settings = deviceSettings({ name: "liar", bind: `${host}:0`, seeds, keys });
  const platform = systemPlatform();
  let lies = 0;
  const liar = await Connection.open({ platform, codec: codecFor(settings, keyringOf(settings.keys)) }, settings, 0, {
    serves: () => true,
    onRequest(id, _from, body) {
      const request = decodeDeviceRequest(body, 0)?.request;
      const wants = request?.kind === "chunk" ? decodeRequest(request.body)?.wants : undefined;
      if (wants === "chunk") lies++;
      const status = wants === "hashes" ? "missing" : "ok";
      const head = encodeReplyHead({ status, waitMs: 0, peers: [], have: allChunks(8) });
      void liar.answer(id, head, new Uint8Array(wants === "chunk" ? 256 * 1024 : 0));
    },
    onDrop() {},
    onFailure() {},
  });
  open.push({ [Symbol.asyncDispose]: () => liar.close() });
  const greeting = { kind: "greeting", isHomeSilent: true, report: new Uint8Array(0), peers: [] } as const;
  const sender = { name: "liar", port: liar.port, schedule: { wokeAt: 0, awakeMs: 60_000, periodMs: 60_000 } };
  for (const { port } of gateways) {
    await liar.request({ address: host, port }, encodeDeviceRequest(sender, greeting, 0), 30_000);
  }
  const devices = await Promise.all(
    Array.from({ length: 10 }, (_, i) => device(`d${i}`, [seeds[i % 3]!], { power: i < 7 ? "mains" : "battery" })),
  );
  const [killed, ...others] = devices.map((one) => ({ one, file: one.fetchFile("firmware") }));
  await Promise.all([killed!.one.close(), expect(killed!.file).rejects.toMatchObject({ code: "CLOSED" })]);
  for (const { file } of others) expect(hasContent(await file, content)).toBe(true);
  expect(lies).toBeGreaterThan(0);
});
