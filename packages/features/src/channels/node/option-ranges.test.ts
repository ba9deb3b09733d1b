import { settingsOf } from "@hearsay/node/testing/all-features";
import { expect, test } from "vitest";

test("a limit within its range is kept", () => {
  expect(settingsOf({ channels: { maxMessages: 5 } }).channels).toEqual({ maxMessages: 5 });
});

test.each([
  [{ channels: { maxMessages: 0 } }, "channels.maxMessages"],
  [{ channels: { maxMessages: 1.5 } }, "channels.maxMessages"],
  [{ channels: { maxMessages: 1_000_001 } }, "channels.maxMessages"],
  [{ channels: { maxBytes: 1023 } }, "channels.maxBytes"],
  [{ channels: { maxAgeMs: 999 } }, "channels.maxAgeMs"],
  [{ channels: { maxTotalBytes: 1023 } }, "channels.maxTotalBytes"],
])("%o is refused", (options, option) => {
  expect(() => settingsOf(options)).toThrow(expect.objectContaining({ code: "BAD_OPTION", option }));
});
