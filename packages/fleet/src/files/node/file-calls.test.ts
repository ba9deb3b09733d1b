import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-file-calls-"));
const nodes = new Nodes(variants[0]);
afterAll(async () => {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
});

test("one error says that the files of the last run are not served, and a line says when they are again", async () => {
  const path = join(folder, "image");
  writeFileSync(path, "content");
  const files = { folder: join(folder, "files") };
  const first = await nodes.start("first", { files });
  await first.publishFile(path, { version: "1" });
  const { logger, lines } = recordingLogger();
  const second = await nodes.start("second", { files, logger });
  const about = () => lines.filter(({ message }) => message.includes("serve"));
  await until(() => about().length > 0, "the error");
  expect(about()).toMatchObject([{ level: "error", message: expect.stringContaining("is in use by another node") }]);
  await first.close();
  await until(() => about().length > 1, "the files");
  expect(about()[1]).toMatchObject({ level: "info", message: `files in ${files.folder} are served now` });
  expect(await second.files()).toMatchObject([{ name: "image", state: "complete" }]);
});
