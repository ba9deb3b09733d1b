import { describe, expect, it } from "vitest";
import { toBase64 } from "../model/base64.ts";
import type { KeyOperation, KeyringPort } from "../model/types.ts";
import { key, ring } from "../testing/ring.ts";
import { answerKeyQuery } from "./key-answers.ts";
import { encodeKeyRequest, encodeKeyResponse, readKeyResponse } from "./key-messages.ts";

/** Arguments for a response limit of this many bytes, part of which the enclosing message takes. */
function answer(operation: KeyOperation, payload: Uint8Array | null, keyring?: KeyringPort, limit = 1024) {
  const bytes = answerKeyQuery(operation, payload, keyring, (length) => length + 60 <= limit, limit);
  expect(bytes.length + 60).toBeLessThanOrEqual(limit);
  return readKeyResponse(bytes)!;
}

const no = (message: string) => ({ result: false, message, keys: null, primaryKey: "" });
const yes = { result: true, message: "", keys: null, primaryKey: "" };

describe("a key query", () => {
  it("changes the keyring", () => {
    const keys = ring(1);
    expect(answer("install", encodeKeyRequest(key(2)), keys)).toEqual(yes);
    expect(answer("install", encodeKeyRequest(key(2)), keys)).toEqual(yes);
    expect(keys.keys()).toEqual([key(1), key(2)]);
    expect(answer("use", encodeKeyRequest(key(2)), keys)).toEqual(yes);
    expect(keys.keys()).toEqual([key(2), key(1)]);
    expect(answer("remove", encodeKeyRequest(key(1)), keys)).toEqual(yes);
    expect(answer("remove", encodeKeyRequest(key(1)), keys)).toEqual(yes);
    expect(keys.keys()).toEqual([key(2)]);
  });

  it.each([16, 24, 32])("installs a key of %i bytes", (length) => {
    const keys = ring(1);
    expect(answer("install", encodeKeyRequest(new Uint8Array(length)), keys)).toEqual(yes);
    expect(keys.keys()).toHaveLength(2);
  });

  it("reports why the keyring refuses", () => {
    const keys = ring(1, 2);
    expect(answer("use", encodeKeyRequest(key(3)), keys)).toEqual(no("requested key is not in the keyring"));
    expect(answer("remove", encodeKeyRequest(key(1)), keys)).toEqual(no("removing the primary key is not allowed"));
    expect(keys.keys()).toEqual([key(1), key(2)]);
  });

  it.each([0, 1, 15, 17, 33, 64])(
    "with a key of %d bytes installs and uses nothing; there is nothing to remove",
    (n) => {
      const keys = ring(1);
      const request = encodeKeyRequest(new Uint8Array(n));
      expect(answer("install", request, keys)).toEqual(no("key size must be 16, 24 or 32 bytes"));
      expect(answer("use", request, keys)).toEqual(no("requested key is not in the keyring"));
      expect(answer("remove", request, keys)).toEqual(yes);
      expect(keys.keys()).toEqual([key(1)]);
    },
  );

  it.each(["install", "use", "remove"] as const)("to %s with a malformed payload is refused", (operation) => {
    const keys = ring(1);
    for (const payload of [null, new Uint8Array(0), Uint8Array.of(7, 0xc1), Uint8Array.of(8, 0x80)]) {
      expect(answer(operation, payload, keys)).toEqual(no("Invalid key request"));
    }
    expect(keys.keys()).toEqual([key(1)]);
  });

  it.each([undefined, ring()])("is answered with Serf's error text by a node without encryption", (keys) => {
    for (const operation of ["install", "use", "remove"] as const) {
      const refused = answer(operation, encodeKeyRequest(key(1)), keys);
      expect(refused).toEqual(no("No keyring to modify (encryption not enabled)"));
    }
    expect(answer("list", encodeKeyRequest(new Uint8Array(0)), keys)).toEqual(
      no("Keyring is empty (encryption not enabled)"),
    );
  });

  it("truncates a long reason to the limit", () => {
    const broken: KeyringPort = {
      ...ring(1),
      install: () => {
        throw new Error("long ".repeat(1000));
      },
    };
    const { result, message } = answer("install", encodeKeyRequest(key(2)), broken);
    expect(result).toBe(false);
    expect(message.length).toBeGreaterThan(200);
  });
});

describe("a list", () => {
  const list = (count: number, limit?: number) =>
    answer("list", encodeKeyRequest(new Uint8Array(0)), ring(...Array.from({ length: count }, (_, i) => i)), limit);

  it("is complete if it fits, with the primary first", () => {
    const { result, message, keys, primaryKey } = list(3);
    expect([result, message, primaryKey]).toEqual([true, "", toBase64(key(0))]);
    expect(keys).toEqual([0, 1, 2].map((n) => toBase64(key(n))));
  });

  // Each key takes 24 characters and one header byte. The lists are shorter than, as long as, and longer than limit / 25,
  // Serf's estimate of the keys that fit. Old Serf releases can crash on such lists.
  it.each([
    [30, 1024],
    [39, 1024],
    [40, 1024],
    [41, 1024],
    [200, 1024],
    [8, 300],
    [2, 200],
  ])("of %d keys in %d bytes shows as many as fit, and says so", (count, limit) => {
    const { result, message, keys } = list(count, limit);
    expect(result).toBe(true);
    const shown = keys!.length;
    expect(shown).toBeLessThanOrEqual(count);
    expect(shown).toBeGreaterThan(0);
    expect(message).toBe(shown === count ? "" : `truncated key list response, showing first ${shown} of ${count} keys`);
    expect(keys).toEqual(Array.from({ length: shown }, (_, n) => toBase64(key(n))));
    // As many keys as fit.
    const more = Array.from({ length: Math.min(count, shown + 1) }, (_, n) => toBase64(key(n)));
    const longer = encodeKeyResponse({ result: true, message, keys: more, primaryKey: more[0]! });
    expect(shown === count || longer.length + 60 > limit).toBe(true);
  });

  it("is an error if the limit has no space for a single key", () => {
    expect(list(4, 160)).toMatchObject({ result: false, keys: null });
  });
});

describe("the counts of a key's users", () => {
  const [held, removed] = [toBase64(key(1)), toBase64(key(2))];
  const usage = { keys: { [held]: 7, [removed]: 3 }, countedMs: 5000, longestPeriodMs: 60_000 };
  const counted = (operation: KeyOperation, payload: Uint8Array | null, limit = 1024) =>
    answerKeyQuery(operation, payload, ring(1), (length) => length <= limit, limit, usage);

  it("name only the keys of the response or of the request", () => {
    expect(readKeyResponse(counted("list", null))!.usage).toEqual({ ...usage, keys: { [held]: 7 } });
    expect(readKeyResponse(counted("remove", encodeKeyRequest(key(2))))!.usage!.keys).toEqual({ [removed]: 3 });
    expect(readKeyResponse(counted("remove", null))!.usage!.keys).toEqual({});
  });

  it("are left out of a response that they would make too large", () => {
    const response = readKeyResponse(counted("list", null, counted("list", null).length - 1));
    expect(response).toEqual({ ...yes, keys: [held], primaryKey: held });
  });
});
