import { expect, test } from "vitest";
import { resultText } from "../testing/plain-text.ts";
import { checkKey, checkKeys, keyBytes } from "./encryption-key.ts";

const bytes = Uint8Array.from({ length: 16 }, (_, i) => 255 - i);
const text = Buffer.from(bytes).toString("base64");

test.each([
  ["bytes", bytes],
  ["a Buffer", Buffer.from(bytes)],
  ["base64", text],
  ["base64 without padding", text.replace(/=+$/, "")],
  ["URL-safe base64", Buffer.from(bytes).toString("base64url")],
  ["base64 with white space", ` ${text.slice(0, 5)}\n\t${text.slice(5)}\r\n`],
])("%s", (_, key) => {
  expect(text).toMatch(/[+/].*=/);
  const read = checkKey("keys", key);
  expect(read).toEqual(bytes);
  expect(read.constructor).toBe(Uint8Array);
});

test("the key is a copy", () => {
  const given = Uint8Array.from(bytes);
  const read = checkKey("keys", given);
  given.fill(0);
  expect(read).toEqual(bytes);
});

test("the message of an error has the place of the key, and not the key", () => {
  const secret = Buffer.alloc(17, "s").toString("base64");
  const calls = [
    ...[16, 24, 32].map((length) => () => checkKey("keys", new Uint8Array(length)).length),
    ...[0, 15, 17, 23, 31, 33].map((length) => () => checkKey("keys", new Uint8Array(length))),
    () => checkKeys("keys", [bytes, secret]),
    () => checkKeys("encrypt", secret),
    () => checkKeys("keys", [[...bytes]]),
    () => checkKey("key", `${text}===`),
    () => checkKey("key", "s=cret", "file keys.json"),
    () => checkKey("key", undefined),
    () => keyBytes("key", "c2VjcmV0").length,
  ];
  expect(calls.map(resultText).join("\n")).toMatchInlineSnapshot(`
    "16
    24
    32
    BAD_KEY keys | keys: is 0 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys: is 15 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys: is 17 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys: is 23 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys: is 31 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys: is 33 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY keys | keys[1]: is 17 bytes long; want 16, 24 or 32 (AES-128, -192, -256)
    BAD_KEY encrypt | encrypt: is no list; want keys as bytes or base64, the primary first
    BAD_KEY keys | keys[0]: is neither bytes nor base64; make one with: hearsay keygen
    BAD_KEY key | key: is neither bytes nor base64; make one with: hearsay keygen
    BAD_KEY key | file keys.json: is neither bytes nor base64; make one with: hearsay keygen
    BAD_KEY key | key: is neither bytes nor base64; make one with: hearsay keygen
    6"
  `);
});
