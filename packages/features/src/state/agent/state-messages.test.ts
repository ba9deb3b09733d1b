import { expect, test } from "vitest";
import { decodeStatePage } from "./state-messages.ts";

test("a page that announces more entries than it has is refused at once", () => {
  const entries = [0xa7, ...new TextEncoder().encode("Entries")];
  expect(() => decodeStatePage(Uint8Array.of(0x81, ...entries, 0xdd, 0x7f, 0xff, 0xff, 0xff))).toThrow();
});
