/** Calls and streams that a member refuses, and what it answers. */
import { describe, expect, it } from "vitest";
import { type DropReason, MessageType } from "../../packages/core/src/index.ts";
import { Solo } from "../solo.ts";

const from = { address: "127.0.0.2", port: 50_000 };

describe("impossible arguments are refused without an effect:", () => {
  it.each([
    ["an address of three bytes", { addr: new Uint8Array(3) }, "addr must be 4 or 16 bytes"],
    ["no name", { name: "" }, "name must not be empty"],
    ["metadata of 513 bytes", { meta: new Uint8Array(513) }, "meta must be at most 512 bytes long, received 513"],
  ])("%s at the start", (_, options, problem) => {
    expect(() => new Solo({}, options)).toThrow(problem);
  });

  it("a later address and later metadata", () => {
    const solo = new Solo({}, { meta: new Uint8Array(512) });
    const before = solo.swim.local();
    expect(() => solo.swim.setAddress(new Uint8Array(5), 0)).toThrow("addr must be 4 or 16 bytes");
    expect(() => solo.swim.updateMeta(new Uint8Array(513), 0)).toThrow("meta must be at most 512 bytes");
    expect(solo.swim.local()).toEqual(before);
    solo.swim.updateMeta(new Uint8Array(512), 0);
    expect(solo.swim.local().incarnation).toBe(before.incarnation + 1);
  });
});

// A peer without the pool's key learns nothing about the reason.
it.each<[DropReason, boolean]>([
  ["stream-truncated", false],
  ["label-mismatch", false],
  ["label-malformed", false],
  ["decrypt-failed", true],
  ["not-encrypted", true],
  ["unknown-type", true],
])("a stream that cannot be read because of %s gets the same text as others, if any: %s", (reason, isAnswered) => {
  const solo = new Solo();
  const { bytes } = solo.swim.handleStreamRequestError(from, reason, 0);
  const answer = bytes && solo.codec.streamReader(false).push(bytes);
  expect(answer).toEqual(isAnswered ? { type: MessageType.err, error: "message refused" } : undefined);
  solo.drain();
  expect(solo.eventsOf("dropped")).toEqual([{ type: "dropped", reason, peer: "127.0.0.2:50000" }]);
});

it("user messages that have ended do not raise the limit of exchanges", () => {
  const solo = new Solo();
  for (let i = 0; i < 3; i++) solo.swim.sendUserStream(from, Uint8Array.of(i), 0);
  solo.drain();
  for (const { id } of solo.streams.slice(1)) solo.swim.handleStreamEnd(id, "refused", 0);
  for (let i = 0; i < 300; i++) solo.swim.join(from, 0);
  solo.drain();
  expect(solo.streams).toHaveLength(3 + 256);
});

it("no more than 256 exchanges run at a time", () => {
  const solo = new Solo();
  for (let i = 0; i < 257; i++) solo.swim.join(from, 0);
  solo.drain();
  expect(solo.streams).toHaveLength(256);
  expect(solo.eventsOf("join-result")).toMatchObject([{ error: "too many state exchanges are in progress" }]);
  solo.swim.handleStreamEnd(solo.streams[0]!.id, "refused", 0);
  solo.swim.join(from, 0);
  solo.drain();
  expect(solo.streams).toHaveLength(257);
});
