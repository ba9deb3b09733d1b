import { isWide, requireScope } from "@hearsay/node/options/call-checks";
import { expect, test } from "vitest";
import { resultText } from "../../../../node/src/testing/plain-text.ts";
import { identityAbove, identityInZone, signerAbove } from "./zone-identity.ts";

const trust = {
  keys: { "a.eu": "A", "b.us": "B", c: "C" },
  authority: "AUTHORITY",
  firstUse: false,
  revoked: ["R"],
  unsigned: ["d.eu", "d", "e"],
};
const settings = { mode: "enforce", file: "/identity", ticket: undefined, trust } as const;

test("in the zone, members may be named with their zone", () => {
  expect(identityInZone(settings, "eu")).toEqual({
    ...settings,
    zone: "eu",
    trust: { ...trust, keys: { a: "A", "b.us": "B", c: "C", "a.eu": "A" }, unsigned: ["d", "e", "d.eu"] },
  });
});

test("among the bridges, members of this zone may be named without it", () => {
  const above = identityAbove(identityInZone({ ...settings, trust: { ...trust, keys: { c: "C" } } }, "eu"));
  expect(above).not.toHaveProperty("zone");
  expect(above.trust.keys).toEqual({ "c.eu": "C", c: "C" });
  expect(above.trust.unsigned).toEqual(expect.arrayContaining(["d.eu", "e.eu"]));
  expect(above).toMatchObject({ mode: "enforce", file: "/identity" });
});

test("a listed key counts more than one that is derived from another name", () => {
  const keys = { a: "PLAIN", "a.eu": "WITH ZONE" };
  expect(identityInZone({ ...settings, trust: { ...trust, keys } }, "eu").trust.keys).toEqual(keys);
});

test("each entry into the pool of the bridges is a start of its own", () => {
  const signer = { start: 1000, publicKey: "P" } as never;
  expect([0, 1, 63].map((entries) => signerAbove(signer, entries).start)).toEqual([64_000, 64_001, 64_063]);
  expect(signerAbove(signer, 0)).toMatchObject({ publicKey: "P" });
});

test("scopes need the places that they name", () => {
  const inRegion = { region: "r" };
  const without = { region: undefined };
  const check = (scope: never, place: never) => resultText(() => requireScope(scope, place));
  const table = [undefined, "zone", "region", "all"].map((scope) =>
    [undefined, without, inRegion].map((place) => check(scope as never, place as never).split(" | ")[0]),
  );
  expect(table).toEqual([
    ["undefined", "undefined", "undefined"],
    ["undefined", "undefined", "undefined"],
    ["UNSUPPORTED", "UNSUPPORTED", "undefined"],
    ["UNSUPPORTED", "undefined", "undefined"],
  ]);
  expect(check("region" as never, without as never)).toContain("this node has no region");
  expect([undefined, "zone", "region", "all"].map((scope) => isWide(scope as never))).toEqual([
    false,
    false,
    true,
    true,
  ]);
});
