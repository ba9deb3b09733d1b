import { expect, test } from "vitest";
import { type CapabilityOptions, capabilityTag, revisionOf, withCapabilities } from "./capabilities.ts";

test.each<[string, CapabilityOptions, string, object?]>([
  ["default settings", {}, "dwqkht"],
  ["phi accrual", { usesPhi: true }, "dwkht"],
  ["no search for ended processes", { findsCrashes: false }, "dwqht"],
  ["no broadcast tree", { usesTree: false }, "dwqkh"],
  ["the cut detector", { usesCuts: true }, "dwqkoht"],
  ["levels", { hasLevels: true }, "lbguedwqkhtx"],
  ["levels, but no port for a bridge", { hasLevels: true, canBridge: false }, "lguedwqkht"],
  ["levels and encryption", { hasLevels: true, isEncrypted: true }, "lbgueydwqkhtx"],
  ["encryption", { isEncrypted: true }, "dwqkht"],
  ["files for others", { servesFiles: true }, "dwqkhtf"],
  ["answers to devices", { servesDevices: true }, "dwqkhtv"],
  ["signed claims", { publicKey: "key" }, "ipdwqkht", { hk: "key" }],
  ["an authority", { publicKey: "key", hasAuthority: true }, "iprdwqkht", { hk: "key" }],
  ["a zone", {}, "dwqkhtz", { zone: "eu" }],
  ["a zone that is not learnt yet", {}, "dwqkht", { zone: "auto" }],
])("a member with %s announces that", (_, options, letters, tags = {}) => {
  const { hk: _key, ...own } = tags as Record<string, string>;
  expect(withCapabilities(own, options)).toEqual({ ...tags, [capabilityTag]: `2sca${letters}` });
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
