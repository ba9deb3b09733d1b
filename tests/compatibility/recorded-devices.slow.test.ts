/**
 * Gateways serve the devices of all releases. Each file of `recorded-devices/` has the requests with which a real device of that release
 * has installed an image, and the replies that it has understood: see `record-device.mjs`. The device of 0.2.0 knows no operators.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { StreamMessage } from "@hearsay/core";
import { decodeGreetingReply } from "@hearsay/fleet/devices/protocol/messages";
import { createCodec } from "@hearsay/wire";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { archiveOf, storedFile } from "./samples.ts";

const recordings = new URL("recorded-devices/", import.meta.url);
const { publicKey } = JSON.parse(storedFile("0.13.0", "public-keys.json").toString());

/** The content of a reply, without the addresses of peers. */
function contentOf(reply: Uint8Array) {
  const { payload } = createCodec().streamReader(false).push(reply) as StreamMessage & { payload: Uint8Array };
  const greeting = decodeGreetingReply(payload, 0);
  return greeting ? { ...greeting, orders: Buffer.from(greeting.orders).toString(), peers: [] } : [...payload];
}

/** A gateway gives such replies until it has counted the device, so their number varies. */
const ordersNoVersion = (content: ReturnType<typeof contentOf>) =>
  "orders" in content && JSON.parse(content.orders)[2] === "";

test.each(readdirSync(recordings))("a gateway gives the recorded replies, and counts the device: %s", async (file) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  execFileSync("tar", ["-xzf", "-"], { cwd: folder, input: archiveOf("0.13.0") });
  await using gateway = await createNode({
    name: "stored",
    bind: "127.0.0.1:0",
    stateFile: join(folder, "state"),
    files: { folder: join(folder, "files") },
    devices: true,
    insecure: true,
    rolloutOperators: [publicKey],
  });
  await gateway.ready();
  const healthyDevices = async () =>
    (await gateway.rollouts.status("app"))?.devices?.versions.find(({ version }) => version === "2")?.healthy ?? 0;
  expect(await healthyDevices()).toBe(0);

  const streams: Record<"request" | "reply", string>[] = JSON.parse(readFileSync(new URL(file, recordings), "utf8"));
  for (const { request, reply } of streams) {
    const expected = contentOf(Buffer.from(reply, "base64"));
    if (ordersNoVersion(expected)) continue;
    const ask = async () => {
      const socket = connect(gateway.port, "127.0.0.1");
      socket.write(Buffer.from(request, "base64"));
      return contentOf(await buffer(socket));
    };
    await expect.poll(ask).toEqual(expected);
  }
  await expect.poll(healthyDevices).toBe(1);
  expect(gateway.stats().drops).toEqual({});
});
