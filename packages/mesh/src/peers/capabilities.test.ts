import { expect, test } from "vitest";
import { Capability, capabilityTag, revisionOf, withCapabilities } from "./capabilities.ts";

test("letters have one order on the wire, whichever extension announces them", () => {
  const letters = Object.values(Capability).reverse().join("");
  expect(withCapabilities({}, letters)).toEqual({ [capabilityTag]: "9scaiplbgueyrdwqkohtfvzxjn" });
  expect(withCapabilities({ role: "web" }, "tcs")).toEqual({ role: "web", [capabilityTag]: "9sct" });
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
