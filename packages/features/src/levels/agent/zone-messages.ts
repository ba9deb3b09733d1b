/**
 * The answer to the command `zones`, which Serf does not have:
 *
 *     { Zone, IsBridge, ZoneCount, MemberCount, Zones: [ { Name, Members, Region }, … ], Lost: [ name, … ],
 *       Failures: [ { Zone, Name, Time }, … ], Bridges: [ { Zone, Name, Address, Port, Alive }, … ],
 *       Region, Regions: [ { Name, Zones, Members }, … ] }
 *
 * `Time` is in ms since 1970. `Region` is empty for a zone without one. Older agents do not send the last two fields.
 */

import { decodeStruct, readTexts } from "@hearsay/agent/rpc/messages";
import type { ZoneOverview } from "@hearsay/node";
import type { MsgpackInput, Reader } from "@hearsay/wire";

const UINT16 = 0xffff;

export function zonesBody(overview: ZoneOverview): MsgpackInput {
  const { zone, region = "", isBridge, zoneCount, memberCount, zones, regions, lost, failures, bridges } = overview;
  return {
    Zone: zone,
    IsBridge: isBridge,
    ZoneCount: zoneCount,
    MemberCount: memberCount,
    Zones: zones.map((one) => ({ Name: one.name, Members: one.members, Region: one.region ?? "" })),
    Lost: lost,
    Failures: failures.map((failure) => ({ Zone: failure.zone, Name: failure.name, Time: failure.time.getTime() })),
    Bridges: bridges.map((bridge) => ({
      Zone: bridge.zone,
      Name: bridge.name,
      Address: bridge.address,
      Port: bridge.port,
      Alive: bridge.isAlive,
    })),
    Region: region,
    Regions: regions.map((one) => ({ Name: one.name, Zones: one.zones, Members: one.members })),
  };
}

const FIELDS = [
  ...(["Zone", "IsBridge", "ZoneCount", "MemberCount", "Zones", "Lost", "Failures", "Bridges"] as const),
  ...(["Region", "Regions"] as const),
] as const;

/** Throws RefusedRequest for an invalid body. */
export function decodeZones(bytes: Uint8Array): ZoneOverview {
  const overview = { zone: "", isBridge: false, zoneCount: 0, memberCount: 0 };
  let zones: ZoneOverview["zones"] = [];
  let lost: readonly string[] = [];
  let failures: ZoneOverview["failures"] = [];
  let bridges: ZoneOverview["bridges"] = [];
  let region = "";
  let regions: ZoneOverview["regions"] = [];
  decodeStruct(bytes, FIELDS, (field, reader) => {
    if (field === 0) overview.zone = reader.textLossy();
    else if (field === 1) overview.isBridge = reader.bool();
    else if (field === 2) overview.zoneCount = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 3) overview.memberCount = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 4) zones = readAll(reader, readZone);
    else if (field === 5) lost = readTexts(reader);
    else if (field === 6) failures = readAll(reader, readFailure);
    else if (field === 7) bridges = readAll(reader, readBridge);
    else if (field === 8) region = reader.textLossy();
    else regions = readAll(reader, readRegion);
  });
  return { ...overview, ...regionOf(region), zones, regions, lost, failures, bridges };
}

function readAll<T>(reader: Reader, read: (reader: Reader) => T): T[] {
  const items: T[] = [];
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) items.push(read(reader));
  return items;
}

function readZone(reader: Reader): ZoneOverview["zones"][number] {
  const zone = { name: "", members: 0 };
  let region = "";
  reader.struct(["Name", "Members", "Region"], (field) => {
    if (field === 0) zone.name = reader.textLossy();
    else if (field === 1) zone.members = reader.uint(Number.MAX_SAFE_INTEGER);
    else region = reader.textLossy();
  });
  return { ...zone, ...regionOf(region) };
}

function regionOf(region: string): { readonly region?: string } {
  return region === "" ? {} : { region };
}

function readRegion(reader: Reader): ZoneOverview["regions"][number] {
  const region = { name: "", zones: 0, members: 0 };
  reader.struct(["Name", "Zones", "Members"], (field) => {
    if (field === 0) region.name = reader.textLossy();
    else if (field === 1) region.zones = reader.uint(Number.MAX_SAFE_INTEGER);
    else region.members = reader.uint(Number.MAX_SAFE_INTEGER);
  });
  return region;
}

function readFailure(reader: Reader): ZoneOverview["failures"][number] {
  const failure = { zone: "", name: "", time: new Date(0) };
  reader.struct(["Zone", "Name", "Time"], (field) => {
    if (field === 0) failure.zone = reader.textLossy();
    else if (field === 1) failure.name = reader.textLossy();
    else failure.time = new Date(reader.uint(Number.MAX_SAFE_INTEGER));
  });
  return failure;
}

function readBridge(reader: Reader): ZoneOverview["bridges"][number] {
  const bridge = { zone: "", name: "", address: "", port: 0, isAlive: false };
  reader.struct(["Zone", "Name", "Address", "Port", "Alive"], (field) => {
    if (field === 0) bridge.zone = reader.textLossy();
    else if (field === 1) bridge.name = reader.textLossy();
    else if (field === 2) bridge.address = reader.textLossy();
    else if (field === 3) bridge.port = reader.uint(UINT16);
    else bridge.isAlive = reader.bool();
  });
  return bridge;
}
