import { appendFileSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { createNode } from "hearsay";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { checkedContent } from "./true-content.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-true-content-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const path = join(folder, "source");
const chunkBytes = 262_144;
const start = () => createNode({ name: "a", bind: "127.0.0.1:0", profile: "local" });

test("content passes in parts of any size if it is what was published, and only then", async () => {
  await using node = await start();
  for (const size of [0, 1, chunkBytes, 2 * chunkBytes + 1]) {
    const content = Buffer.alloc(size, "0123456789a");
    writeFileSync(path, content);
    const file = await node.publishFile(path);
    const pass = (...parts: Buffer[]) => buffer(checkedContent(Readable.from(parts), file));
    expect((await pass(content.subarray(0, 7), content.subarray(7))).equals(content)).toBe(true);
    const wrong = [[content, Buffer.of(0)], ...(size > 0 ? [[content.subarray(0, -1)], [Buffer.alloc(size)]] : [])];
    for (const parts of wrong) await expect(pass(...parts)).rejects.toThrow("does not match the published content");
  }
});

const rewrite = () => writeFileSync(path, Buffer.alloc(2 * chunkBytes, "B"), { flag: "r+" });

test.each<[string, () => void, boolean]>([
  ["written again in place", rewrite, false],
  [
    "written again with its old time",
    () => {
      rewrite();
      utimesSync(path, 1000, 1000);
    },
    false,
  ],
  ["extended", () => appendFileSync(path, "B"), false],
  ["emptied", () => writeFileSync(path, ""), false],
  [
    "replaced by a rename",
    () => {
      writeFileSync(`${path}.next`, "B");
      renameSync(`${path}.next`, path);
    },
    true,
  ],
])("a file that is %s while it is published", async (_, change, isPublished) => {
  writeFileSync(path, Buffer.alloc(2 * chunkBytes, "A"));
  utimesSync(path, 1000, 1000);
  await using node = await start();
  await node.files();
  const handle = await open(path);
  const { ctimeMs } = await handle.stat();
  await handle.close();
  // The file system's clock ticks every few milliseconds.
  await expect.poll(Date.now).toBeGreaterThan(ctimeMs + 20);
  // The first write is that of the first chunk of the copy.
  const write = vi.spyOn(Object.getPrototypeOf(handle), "writeFile").mockImplementationOnce(function (
    this: typeof handle,
    data,
  ) {
    change();
    return this.writeFile(data as Uint8Array);
  });
  onTestFinished(() => write.mockRestore());
  const outcome = await node.publishFile(path).then(({ size }) => size, errorText);
  expect(outcome).toBe(
    isPublished ? 2 * chunkBytes : `FILE_STORAGE | ${path} changed while it was being read; publish it again`,
  );
  expect(await node.files()).toHaveLength(Number(isPublished));
});
