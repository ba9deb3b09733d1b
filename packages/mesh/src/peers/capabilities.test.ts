import { encodeTags } from "@hearsay/serf";
import { expect, test } from "vitest";
import {
  Capability,
  capabilityTag,
  drainTag,
  fits,
  hasBegunStop,
  revisionOf,
  withCapabilities,
  withStopEntry,
} from "./capabilities.ts";

test("letters have one order on the wire, whichever extension announces them", () => {
  const letters = Object.values(Capability).reverse().join("");
  expect(withCapabilities({}, letters)).toEqual({ [capabilityTag]: "9scaiplbgueyrdwqkohtfvzxjnm" });
  expect(withCapabilities({ role: "web" }, "tcs")).toEqual({ role: "web", [capabilityTag]: "9sct" });
});

test("the letter for packet copies takes no space from other tags, entries or letters", () => {
  const ring = { [drainTag]: "+abcde123" };
  for (let length = 470; length <= 497; length++) {
    const own = { t: "x".repeat(length) };
    const [before, after] = [withCapabilities(own, "scadwn"), withCapabilities(own, "scadwnm")];
    expect(after[capabilityTag]!.replace("m", "")).toBe(before[capabilityTag]);
    expect(fits({ ...after, ...ring })).toBe(fits({ ...before, ...ring }));
    expect(hasBegunStop(withStopEntry(after))).toBe(hasBegunStop(withStopEntry(before)));
    expect(() => encodeTags(withStopEntry(after))).not.toThrow();
  }
});

test.each([
  ["1sca", 1],
  ["2scadwqkht", 2],
  ["17sca", 17],
  ["02sca", 0],
  ["sca", 0],
  ["2 sca", 0],
])("the tag %s has revision %i", (value, revision) => {
  expect(revisionOf({ [capabilityTag]: value })).toBe(revision);
});
