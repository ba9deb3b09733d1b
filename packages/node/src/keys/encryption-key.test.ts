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
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 0 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 15 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 17 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 23 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 31 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys must be 16, 24 or 32 bytes long, received 33 bytes; generate a key with: hearsay keygen
    BAD_KEY keys | keys[1] must be 16, 24 or 32 bytes long, received 17 bytes after decoding base64; generate a key with: hearsay keygen
    BAD_KEY encrypt | encrypt must be an array of Uint8Arrays or base64 strings, primary key first
    BAD_KEY keys | keys[0] must be a Uint8Array or a base64 string; generate a key with: hearsay keygen
    BAD_KEY key | key must be a Uint8Array or a base64 string; generate a key with: hearsay keygen
    BAD_KEY key | file keys.json must be a Uint8Array or a base64 string; generate a key with: hearsay keygen
    BAD_KEY key | key must be a Uint8Array or a base64 string; generate a key with: hearsay keygen
    6"
  `);
});
