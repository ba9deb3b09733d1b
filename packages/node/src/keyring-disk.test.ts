/** Tests a keyring file on a full disk, with real files and the built package. */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, test } from "vitest";
import { needsShell } from "../../../tests/needs.ts";
import { writeKeyringFile } from "./keys/keyring-file.ts";

/** The program of a separate process. */
const built = fileURLToPath(new URL("../dist/keys/keyring-file.js", import.meta.url));

const folder = mkdtempSync(join(tmpdir(), "hearsay-keyring-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test.skipIf(!existsSync(built))(
  "if the disk has space for a part of the new file only, the old file is unchanged",
  needsShell,
  () => {
    const path = join(folder, "keys.json");
    writeKeyringFile(path, [new Uint8Array(32).fill(1)]);
    const before = readFileSync(path, "utf8");
    const script = `
    import { writeKeyringFile } from ${JSON.stringify(built)};
    const keys = Array.from({ length: 200 }, (_, i) => new Uint8Array(16).fill(i));
    writeKeyringFile(process.argv[1], keys);
  `;
    // A size limit for files has the same effect as a full disk: the write succeeds, but only with the bytes that fit.
    const limited = 'ulimit -f 1; exec "$0" --input-type=module --eval "$1" "$2"';
    const { status, stderr } = spawnSync("sh", ["-c", limited, process.execPath, script, path]);
    expect([status, String(stderr)]).toEqual([1, expect.stringContaining("EFBIG")]);
    expect(readFileSync(path, "utf8")).toBe(before);
    expect(readdirSync(folder)).toEqual(["keys.json"]);
  },
);
