import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemPlatform } from "@hearsay/node/platform/platform";
import { afterAll, describe, expect, test } from "vitest";
import { needsUnix } from "../../../../../tests/needs.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { createSigner, newKeyPair } from "./ed25519.ts";
import { openIdentity } from "./identity-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-identity-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const posix = process.platform !== "win32";

describe("the identity file", () => {
  test("is created for its owner alone, keeps the key, and counts the starts", async () => {
    const path = join(folder, "new.json");
    const first = await openIdentity(path, 1000, undefined, systemPlatform());
    if (posix) expect(statSync(path).mode & 0o777).toBe(0o600);
    const second = await openIdentity(path, 5000, undefined, systemPlatform());
    // The clock was set back.
    const third = await openIdentity(path, 10, undefined, systemPlatform());
    expect([first.start, second.start, third.start]).toEqual([1000, 5000, 5001]);
    expect(new Set([first, second, third].map(({ publicKey }) => publicKey)).size).toBe(1);
    const bytes = Uint8Array.of(1, 2, 3);
    expect(third.verify(bytes, first.sign(bytes), first.publicKey)).toBe(true);
  });

  test("that other users can read causes a warning", needsUnix("file modes"), async () => {
    const path = join(folder, "open.json");
    await openIdentity(path, 1, undefined, systemPlatform());
    chmodSync(path, 0o644);
    const { logger, lines } = recordingLogger();
    await openIdentity(path, 2, logger, systemPlatform());
    expect(lines.map(({ message }) => message).join()).toContain(`chmod 600 ${path}`);
  });

  const pair = newKeyPair();
  test.each([
    ["nonsense", ":1:1: keys and strings"],
    ["null", ": does not contain a valid key pair"],
    [JSON.stringify({ ...pair, publicKey: newKeyPair().publicKey, start: 1 }), ": does not contain a valid key pair"],
    [JSON.stringify(pair), ": the start number must be an integer"],
    [JSON.stringify({ ...pair, start: 2 ** 48 }), ": the start number must be an integer"],
  ])("with wrong content is refused and kept: %#", async (content, problem) => {
    const path = join(folder, "wrong.json");
    writeFileSync(path, content);
    const error = await openIdentity(path, 1, undefined, systemPlatform()).catch((cause: unknown) => cause);
    expect(error).toMatchObject({ code: "IDENTITY_FILE", message: expect.stringContaining(`${path}${problem}`) });
    expect(String(error)).not.toContain(pair.privateKey);
    expect(readFileSync(path, "utf8")).toBe(content);
  });

  test("in a missing folder is an error", async () => {
    const opened = openIdentity(join(folder, "none", "a.json"), 1, undefined, systemPlatform());
    await expect(opened).rejects.toMatchObject({ code: "IDENTITY_FILE", option: "identityFile" });
  });

  test("is not needed: each start then has a new key", async () => {
    const [a, b] = [
      await openIdentity(undefined, 1, undefined, systemPlatform()),
      await openIdentity(undefined, 1, undefined, systemPlatform()),
    ];
    expect(a.publicKey).not.toBe(b.publicKey);
  });
});

describe("signatures", () => {
  // RFC 8032 section 7.1, test 2.
  const hex = (text: string) => Buffer.from(text, "hex");
  const pair = {
    publicKey: hex("3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c").toString("base64url"),
    privateKey: hex("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb").toString("base64url"),
  };
  const signature =
    "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00";

  test("are those of Ed25519", () => {
    const signer = createSigner(pair, 1);
    expect(Buffer.from(signer.sign(hex("72"))).toString("hex")).toBe(signature);
    expect(signer.verify(hex("72"), hex(signature), pair.publicKey)).toBe(true);
    expect(signer.verify(hex("73"), hex(signature), pair.publicKey)).toBe(false);
  });

  test.each(["", "A".repeat(43), "x"])("under the impossible key %j are invalid", (key) => {
    expect(createSigner(pair, 1).verify(hex("72"), hex(signature), key)).toBe(false);
  });
});
