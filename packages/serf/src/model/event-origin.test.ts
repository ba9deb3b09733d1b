import { Reader } from "@hearsay/wire";
import { expect, test } from "vitest";
import { readUserEvent } from "./decode.ts";
import { encodeUserEvent } from "./encode.ts";

const payload = Uint8Array.of(1, 2);
const event = { lTime: 7, name: "deploy", payload, coalesce: false };
const origin = { id: Number.MAX_SAFE_INTEGER, scope: "all", zone: "eu-west" };

test("the origin is an additional field, which other programs skip", () => {
  const message = encodeUserEvent({ ...event, origin });
  expect(readUserEvent(new Reader(message, 1))).toEqual({ ...event, origin });
  // The fields that Serf's agents know.
  const known: Record<string, unknown> = {};
  const reader = new Reader(message, 1);
  reader.struct(["LTime", "Name", "Payload", "CC"], (field) => {
    known[field] =
      field === 0 ? reader.uint(100) : field === 1 ? reader.text() : field === 2 ? reader.blobCopy() : reader.bool();
  });
  expect(reader.failure).toBeUndefined();
  expect(known).toEqual({ 0: 7, 1: "deploy", 2: payload, 3: false });
});

test.each([
  { ...origin, id: 0 },
  { ...origin, zone: "z".repeat(65) },
  { ...origin, scope: "s".repeat(65) },
])("an origin out of range is refused: %j", (wrong) => {
  const reader = new Reader(encodeUserEvent({ ...event, origin: wrong }), 1);
  readUserEvent(reader);
  expect(reader.failure).toBe("field-range");
});
