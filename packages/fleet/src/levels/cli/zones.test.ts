/** `hearsay zones`: the zones and bridges that an agent knows. */
import type { ZoneOverview } from "hearsay";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

const overview: ZoneOverview = {
  zone: "eu-west",
  isBridge: true,
  zoneCount: 2,
  memberCount: 121,
  zones: [
    { name: "eu-west", members: 120 },
    { name: "us-east", members: 1 },
  ],
  regions: [],
  lost: ["asia"],
  failures: [{ zone: "us-east", name: "web-2", time: new Date(1_800_000_000_000) }],
  bridges: [
    { zone: "asia", name: "web-1", address: "10.3.0.1", port: 8302, isAlive: false },
    { zone: "eu-west", name: "web-1", address: "2001:db8::1", port: 8302, isAlive: true },
  ],
};

test("text", async () => {
  stand.node.zones = async () => overview;
  expect(await stand.ok("zones")).toBe(`eu-west  120 members  this agent's
us-east  1 member
asia     lost
121 members in 2 zones

Bridges:
asia     web-1  10.3.0.1:8302       failed
eu-west  web-1  [2001:db8::1]:8302  alive
`);
  stand.node.zones = async () => ({ ...overview, lost: [], bridges: [] });
  expect(await stand.ok("zones")).not.toMatch(/lost|Bridges/);
});

/** The zone us-east belongs to no region. */
const withRegions: ZoneOverview = {
  ...overview,
  region: "europe",
  zones: [{ name: "eu-west", members: 120, region: "europe" }, overview.zones[1]!],
  regions: [{ name: "europe", zones: 1, members: 120 }],
  bridges: [],
};

test("regions", async () => {
  stand.node.zones = async () => withRegions;
  expect(await stand.ok("zones")).toBe(`eu-west  europe  120 members  this agent's
us-east          1 member
asia             lost
121 members in 2 zones

Regions:
europe  1 zone  120 members
`);
});

test.each([overview, withRegions])("JSON has everything", async (shown) => {
  stand.node.zones = async () => shown;
  expect(JSON.parse(await stand.ok("zones", "-format=json"))).toEqual(JSON.parse(JSON.stringify(shown)));
});

test("an agent without other zones", async () => {
  expect(await stand.fails("zones")).toBe(
    "1 Error: this node is not part of a federation: set the levels option, or -retry-join-wan on an agent\n",
  );
});
