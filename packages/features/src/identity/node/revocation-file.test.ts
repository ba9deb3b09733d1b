import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { issueRevocation } from "../protocol/revocation.ts";
import { revocationText } from "./authority.ts";
import { createSigner, newKeyPair } from "./ed25519.ts";
import { RevocationFile } from "./revocation-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-revocations-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const authority = createSigner(newKeyPair(), 0);
const revocations = ["A", "B", "C"].map((letter) => issueRevocation(authority, letter.repeat(43)));
const [first, second, third] = revocations as [Uint8Array, Uint8Array, Uint8Array];

test("revocations survive a restart, and changes during a write are written together", async () => {
  const path = join(folder, "kept.json");
  const { logger, lines } = recordingLogger();
  const file = await RevocationFile.open(path, logger, realDisk);
  expect(file.saved).toEqual([]);
  const known = [first];
  let reads = 0;
  const save = () =>
    file.save(() => {
      reads++;
      return [...known];
    });
  const writes = [save(), save()];
  known.push(second);
  await writes[0];
  expect(reads).toBe(1);
  const running = save();
  await undefined;
  known.push(third);
  void save();
  await file.close();
  await running;
  expect((await RevocationFile.open(path, logger, realDisk)).saved).toEqual(revocations);
  expect(readFileSync(path, "utf8")).toBe(`${JSON.stringify(revocations.map(revocationText), undefined, 2)}\n`);
  expect(lines).toEqual([]);
});

test("what is no revocation is left out, and a damaged file is reported", async () => {
  const path = join(folder, "damaged.json");
  const read = async (text: string) => {
    writeFileSync(path, text);
    const { logger, lines } = recordingLogger();
    const { saved } = await RevocationFile.open(path, logger, realDisk);
    return [saved.length, ...lines.map(({ level, message }) => `${level} ${message.replaceAll(path, "FILE")}`)];
  };
  expect([
    await read(JSON.stringify([5, "AAAA", ` ${revocationText(first)}\n`])),
    await read(JSON.stringify({ 0: revocationText(first) })),
    await read("[5"),
  ]).toEqual([
    [1],
    [0, "warn FILE cannot be read (expected an array); this node will fetch the revoked keys from other members"],
    [
      0,
      expect.stringMatching(
        /^warn FILE cannot be read \(FILE:1:\d: .*\); this node will fetch the revoked keys from other members$/,
      ),
    ],
  ]);
});

test("a file that cannot be written is reported, and the revocation still counts", async () => {
  const { logger, lines } = recordingLogger();
  const path = join(folder, "missing", "file.json");
  const file = await RevocationFile.open(path, logger, realDisk);
  await file.save(() => [first]);
  expect(lines.map(({ level, message }) => `${level} ${message}`)).toEqual([
    `warn ${path} cannot be written (ENOENT); after a restart this node will fetch the revoked keys from other members`,
  ]);
});
