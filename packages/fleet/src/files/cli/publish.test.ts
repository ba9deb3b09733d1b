/** `hearsay publish`: its progress on a terminal, and standard input. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";
import { examples, show } from "../../../../agent/test/examples.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-publish-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

test("the bytes sent so far, with the size of the file if it is known", async () => {
  const path = join(folder, "image.bin");
  writeFileSync(path, Buffer.alloc(5000));
  await using stand = await CliStand.open();
  show(stand.node, examples(new Date(0), path));
  let err = "";
  const io = { errColumns: 60, err: (text: string) => void (err += text) };
  expect(await stand.run(["publish", path], io)).toMatchObject({
    code: 0,
    out: "Published image.bin, version 2 (11 B)\n",
  });
  expect(err).toMatch(/^\r5\.0 kB of 5\.0 kB\r +\r$/);
  err = "";
  vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from([Buffer.alloc(700)]) as never);
  expect(await stand.run(["publish", "-name=notes", "-"], io)).toMatchObject({
    code: 0,
    out: "Published notes, version 2 (11 B)\n",
  });
  expect(err).toMatch(/^\r700 B\r +\r$/);
});
