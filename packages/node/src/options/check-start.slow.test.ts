/** Tests that the check of a start finds what is wrong, and changes nothing. */

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeOptions } from "hearsay/api";
import { createNode } from "hearsay/node";
import { afterAll, expect, test } from "vitest";
import { features } from "../testing/all-features.ts";
import { errorText } from "../testing/plain-text.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { checkStart } from "./check-start.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-check-start-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const key = Buffer.alloc(16, 1).toString("base64");

const write = (name: string, text: string) => {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
};
const missing = join(folder, "missing", "file");

async function problems(options: object): Promise<string[]> {
  const errors = await checkStart({ name: "a", bind: "127.0.0.1", ...options } as NodeOptions, features);
  return errors.map((error) => errorText(error).replaceAll(folder, "FOLDER"));
}

test("an address beyond loopback needs a key or insecure", async () => {
  expect(await problems({ bind: undefined })).toEqual([expect.stringMatching(/^BAD_KEY bind .*or set insecure/)]);
  expect(await problems({ seeds: ["10.0.0.1"] })).toEqual([expect.stringMatching(/^BAD_KEY seeds\[0\] /)]);
  expect(await problems({ bind: undefined, keys: [key] })).toEqual([]);
  expect(await problems({ bind: undefined, insecure: true })).toEqual([]);
});

test("all wrong options are found at once, each with its own error", async () => {
  expect(
    await problems({ bind: "x:y:z", profile: "lna", label: 5, seed: 1, tags: { zone: "eu" }, levels: { bridges: 99 } }),
  ).toEqual([
    expect.stringMatching(/^BAD_OPTION bind /),
    expect.stringMatching(/^BAD_OPTION profile /),
    expect.stringMatching(/^BAD_OPTION label /),
    expect.stringMatching(/^BAD_OPTION seed /),
    expect.stringMatching(/^BAD_OPTION levels.bridges /),
  ]);
  expect(await problems({ devices: true, state: false })).toEqual([expect.stringMatching(/^BAD_OPTION devices /)]);
  expect(await problems({ levels: {} })).toEqual([expect.stringMatching(/^BAD_OPTION tags.zone /)]);
  expect(await problems({ levels: {}, tags: { zone: "eu" } })).toEqual([]);
  expect(await problems({ name: "" })).toHaveLength(1);
});

test("all files are checked, and none is created or changed", async () => {
  const wrong = {
    tags: { a: "x".repeat(600) },
    signedClaims: "enforce",
    identityFile: write("identity", "{}"),
    keyringFile: write("keys", "[]"),
    snapshotPath: missing,
    stateFile: `${missing}.state`,
  };
  expect((await problems(wrong)).map((line) => line.split(" | ")[0])).toEqual([
    "TAGS_TOO_LARGE tags",
    "IDENTITY_FILE identityFile",
    "KEYRING_FILE keyringFile",
    "SNAPSHOT snapshotPath",
    "STATE_FILE stateFile",
  ]);
  const good = {
    signedClaims: "enforce",
    identityFile: join(folder, "new-identity"),
    keyringFile: write("keys", JSON.stringify([key])),
    snapshotPath: join(folder, "new-snapshot"),
    stateFile: join(folder, "new-state"),
  };
  const before = readdirSync(folder);
  expect(await problems(good)).toEqual([]);
  expect(readdirSync(folder)).toEqual(before);
});

test.each(["stateFile", "snapshotPath", "keyringFile", "identityFile"])(
  "%s: the only error is that of the start",
  async (option) => {
    const home = mkdtempSync(join(folder, "home-"));
    writeFileSync(join(home, "plain"), "");
    symlinkSync(join(home, "none", "file"), join(home, "link"));
    for (const path of ["none/file", "plain/file", "link"]) {
      const options: NodeOptions = {
        name: "a",
        bind: "127.0.0.1:0",
        [option]: join(home, path),
        ...(option === "identityFile" && { signedClaims: "enforce" }),
      };
      const found = (await checkStart(options, features)).map(errorText);
      expect(found).toEqual([await createNode(options).then(() => "none", errorText)]);
    }
  },
);

test("a damaged snapshot is a warning, and stays as it is", async () => {
  const text = "alive: b 10.0.0.1:7946\nodd line\nalive: c 10.0.0.2:79";
  const snapshotPath = write("damaged", text);
  const { logger, lines } = recordingLogger();
  expect(await problems({ snapshotPath, logger })).toEqual([]);
  expect(lines.map(({ level, message }) => `${level} ${message.replaceAll(folder, "FOLDER")}`)).toEqual([
    'warn snapshotPath: FOLDER/damaged is truncated: an incomplete record of 20 bytes was discarded; it has 1 invalid line (skipped), starting at line 2: "odd line"',
  ]);
  expect(readFileSync(snapshotPath, "utf8")).toBe(text);
  mkdirSync(join(folder, "sub"));
  expect(await problems({ snapshotPath: join(folder, "sub") })).toEqual([
    expect.stringMatching(/^SNAPSHOT .*is not a regular file/),
  ]);
});
