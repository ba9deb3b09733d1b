import { encodeTags } from "@hearsay/serf";
import { expect, test } from "vitest";
import {
  Capability,
  capabilityTag,
  fits,
  hasBegunStop,
  revisionOf,
  stopEntry,
  withCapabilities,
  withEntry,
} from "./capabilities.ts";

test("letters have one order on the wire, whichever extension announces them", () => {
  const letters = Object.values(Capability).reverse().join("");
  expect(withCapabilities({}, letters)).toEqual({ [capabilityTag]: "11scaqkjhztoirplbgeuyfvnm" });
  expect(withCapabilities({ role: "web" }, "tcs")).toEqual({ role: "web", [capabilityTag]: "11sct" });
});

test.each([
  ["files", {}, "sca", "f"],
  ["a learned zone", { zone: "auto" }, "sca", "fz"],
  ["a bridge", { zone: "eu" }, "scazl", "fbxy"],
])("the longest tags that fit leave space for the letters of %s", (_, own, letters, later) => {
  const tagsOf = (length: number, all: string) => withCapabilities({ ...own, t: "x".repeat(length) }, all);
  const longest = Array.from({ length: 512 }, (_, i) => i).findLast((length) => fits(tagsOf(length, letters)))!;
  expect(encodeTags(tagsOf(longest, letters + later))).toHaveLength(512);
  expect(hasBegunStop(withEntry(tagsOf(longest, letters), stopEntry))).toBe(false);
  expect(hasBegunStop(withEntry(tagsOf(longest - 14, letters), stopEntry))).toBe(true);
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
