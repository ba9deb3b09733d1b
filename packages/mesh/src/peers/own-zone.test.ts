import { expect, it } from "vitest";
import { OwnZone } from "./own-zone.ts";

const member = (name: string, zone?: string, status: "alive" | "failed" = "alive") => ({
  name,
  tags: (zone === undefined ? {} : { zone }) as Record<string, string>,
  status,
});

it("has the members with the same tag, and those without one", () => {
  const zone = new OwnZone("a", { zone: "east" });
  for (const one of [member("a", "east"), member("b", "east"), member("c", "west"), member("d")]) zone.set(one);
  expect([zone.outside, ...["a", "b", "c", "d"].map((name) => zone.has(name))]).toEqual([1, true, true, false, true]);
  zone.set(member("b", "west"));
  expect(zone.outside).toBe(2);
  zone.set(member("b", "west", "failed"));
  zone.delete("c");
  zone.delete("c");
  expect(zone.outside).toBe(0);
});

it("changes with the tags of the node, and is the whole pool without a tag", () => {
  const zone = new OwnZone("a", { zone: "east" });
  for (const one of [member("b", "east"), member("c", "west"), member("d", "west")]) zone.set(one);
  zone.move({ zone: "west" });
  zone.set(member("a", "west"));
  expect([zone.outside, zone.has("b")]).toEqual([1, false]);
  zone.move({});
  expect(zone.outside).toBe(0);
});

it("has another version after each change of a zone, and only then: lists of near members are kept until that", () => {
  const zone = new OwnZone("a", { zone: "east" });
  const hasChanged = (change: () => unknown) => {
    const { version } = zone;
    const result = change();
    return [zone.version > version, ...(typeof result === "boolean" ? [result] : [])];
  };
  expect(hasChanged(() => zone.set(member("b", "west")))).toEqual([true, true]);
  expect(hasChanged(() => zone.set(member("b", "west")))).toEqual([false, false]);
  expect(hasChanged(() => zone.set(member("b", "east")))).toEqual([true, true]);
  expect(hasChanged(() => zone.set(member("c")))).toEqual([false, false]);
  expect(hasChanged(() => zone.set(member("b")))).toEqual([true, true]);
  expect(hasChanged(() => zone.delete("b"))).toEqual([false]);
  expect(hasChanged(() => zone.delete("a"))).toEqual([true]);
  expect(hasChanged(() => zone.move({ zone: "west" }))).toEqual([true]);
});
