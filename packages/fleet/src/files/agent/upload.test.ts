/** Uploads in parts, as RPC clients send them. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { receivePart } from "./upload.ts";

test("an aborted upload whose file cannot be deleted causes a warning, not an unhandled rejection", async () => {
  const top = mkdtempSync(join(tmpdir(), "hearsay-upload-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const filesDir = join(top, "files");
  mkdirSync(filesDir);
  const connection = new AbortController();
  const log = { warn: vi.fn() };
  const context = { node: { files: async () => [] }, config: { filesDir }, log, signal: connection.signal };
  await receivePart(context as never, { name: "image", scope: "zone", offset: 0, data: Uint8Array.of(1) });
  expect(readdirSync(filesDir)).toHaveLength(1);

  rmSync(filesDir, { recursive: true });
  writeFileSync(filesDir, "");
  connection.abort();

  await expect.poll(() => log.warn.mock.calls).toEqual([[{}, expect.stringMatching(/aborted upload.*ENOTDIR/)]]);
});
