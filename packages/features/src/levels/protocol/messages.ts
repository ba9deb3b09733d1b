/**
 * Summaries of zones, in MessagePack. Bridges replicate the summary of their zone in the upper pool. From all summaries they make a
 * notice, and send it to the members of their zone:
 *
 *     0xf0   kind, u8   notice
 *
 * The other kinds are in `query-messages.ts`, `key-messages.ts` and `links.ts`.
 *
 * Structures are arrays of their fields in the order below. Later versions may append fields.
 */
import { type Endpoint, levelsMessageType } from "@hearsay/core";
import { Reader, Writer } from "@hearsay/wire";

/** Second byte of each message. */
export const messageKind = {
  notice: 0,
  query: 1,
  response: 2,
  link: 3,
  /** A query for the own region, on its way to a bridge. Not a field of `query`: older bridges would send it to all zones. */
  regionQuery: 4,
  /** As `link`, for the zones of one region. */
  regionLink: 5,
  /** On streams: see `key-messages.ts`. */
  keys: 6,
} as const;

/** A member that has failed. */
export interface RemoteFailure {
  readonly zone: string;
  readonly name: string;
  readonly incarnation: number;
  /** ms since 1970, by the clock of a bridge of its zone. */
  readonly wallMs: number;
  /** It is alive again. Older versions never say so. */
  readonly hasReturned: boolean;
}

/** An aggregate over the members of one zone, or of all zones. */
export interface AggregateSummary {
  readonly name: string;
  readonly count: number;
  readonly mean: number;
  readonly variance: number;
  readonly min: number;
  readonly max: number;
}

export interface ZoneSummary {
  /** Number of living members. */
  readonly members: number;
  /** The latest failures, latest first. */
  readonly failures: readonly RemoteFailure[];
  readonly aggregates: readonly AggregateSummary[];
  /** Aggregates over the region of the zone. */
  readonly regional: readonly AggregateSummary[];
}

export interface ZoneSize {
  readonly zone: string;
  readonly members: number;
  /** Undefined: the zone belongs to no region. */
  readonly region: string | undefined;
}

export interface RegionSize {
  readonly region: string;
  /** Zones that can be reached, and their living members. */
  readonly zones: number;
  readonly members: number;
}

/** What every member knows about all zones. Its size does not depend on the number of members, nor on that of zones. */
export interface Notice {
  /** Number of zones that can be reached, and of their living members. */
  readonly zones: number;
  readonly members: number;
  /** Addresses of some members of the upper pool, for new bridges. */
  readonly contacts: readonly Endpoint[];
  /** Zones whose bridges have all failed. */
  readonly lost: readonly string[];
  /** The latest failures in other zones, latest first. */
  readonly failures: readonly RemoteFailure[];
  readonly aggregates: readonly AggregateSummary[];
  /** Some of the zones that can be reached: all of them if they are few. */
  readonly sizes: readonly ZoneSize[];
  /** Lamport time of the next user event in the upper pool. */
  readonly eventTime: number;
  /** Region of the bridge that sends the notice. */
  readonly region: string | undefined;
  /** Some of the regions: all of them if they are few. */
  readonly regions: readonly RegionSize[];
  /** Aggregates over that region. */
  readonly regional: readonly AggregateSummary[];
}

/** Limits of the lists, for senders and receivers. */
export const maxFailures = 16;
/** In each scope. */
export const maxAggregates = 8;
const maxContacts = 5;
export const maxSizes = 32;
export const maxLost = 32;
export const maxRegions = 16;
const maxNameLength = 255;

const summaryFields = ["Members", "Failures", "Aggregates", "Regional"] as const;
const noticeFields = [
  ...(["Zones", "Members", "Contacts", "Lost", "Failures", "Aggregates", "Sizes", "EventTime"] as const),
  ...(["Region", "Regions", "Regional"] as const),
] as const;
/** Without regions, messages have only these fields, as those of older versions. */
const summaryFieldsWithoutRegions = 3;
const noticeFieldsWithoutRegions = 8;
const failureFields = ["Zone", "Name", "Incarnation", "WallMs", "HasReturned"] as const;
const aggregateFields = ["Name", "Count", "Mean", "Variance", "Min", "Max"] as const;
const sizeFields = ["Zone", "Members", "Region"] as const;
const regionFields = ["Region", "Zones", "Members"] as const;
const contactFields = ["Address", "Port"] as const;
const u16 = 0xffff;
const u32 = 0xffff_ffff;

export function encodeSummary({ members, failures, aggregates, regional }: ZoneSummary): Uint8Array {
  const hasRegional = regional.length > 0;
  const writer = new Writer().array(hasRegional ? summaryFields.length : summaryFieldsWithoutRegions).uint(members);
  writeList(writer, failures, writeFailure);
  writeList(writer, aggregates, writeAggregate);
  if (hasRegional) writeList(writer, regional, writeAggregate);
  return writer.finish();
}

/** Undefined if the bytes are malformed. */
export function decodeSummary(bytes: Uint8Array): ZoneSummary | undefined {
  const reader = new Reader(bytes);
  const summary = {
    members: 0,
    failures: [] as RemoteFailure[],
    aggregates: [] as AggregateSummary[],
    regional: [] as AggregateSummary[],
  };
  reader.struct(summaryFields, (field) => {
    if (field === 0) summary.members = reader.uint(u32);
    else if (field === 1) summary.failures = readList(reader, maxFailures, readFailure);
    else if (field === 2) summary.aggregates = readList(reader, maxAggregates, readAggregate);
    else summary.regional = readList(reader, maxAggregates, readAggregate);
  });
  return reader.ok ? summary : undefined;
}

/**
 * Encodes a notice, type byte first. Lists that are too long are shortened.
 * @param maxBytes largest message
 */
export function encodeNotice(notice: Notice, maxBytes: number): Uint8Array {
  let { sizes, lost, failures, aggregates, regions, regional } = notice;
  sizes = sizes.slice(0, maxSizes);
  lost = lost.slice(0, maxLost);
  failures = failures.slice(0, maxFailures);
  aggregates = aggregates.slice(0, maxAggregates);
  regions = regions.slice(0, maxRegions);
  regional = regional.slice(0, maxAggregates);
  for (;;) {
    const bytes = encodeWhole({ ...notice, sizes, lost, failures, aggregates, regions, regional });
    if (bytes.length <= maxBytes) return bytes;
    // The least important list first.
    if (sizes.length > 0) sizes = half(sizes);
    else if (failures.length > 4) failures = half(failures);
    else if (lost.length > 4) lost = half(lost);
    else if (regions.length > 4) regions = half(regions);
    else if (aggregates.length > 0) aggregates = half(aggregates);
    else if (regional.length > 0) regional = half(regional);
    else if (failures.length > 0) failures = half(failures);
    else if (lost.length > 0) lost = half(lost);
    else if (regions.length > 0) regions = half(regions);
    else return bytes;
  }
}

/** Undefined if the message is malformed. */
export function decodeNotice(bytes: Uint8Array): Notice | undefined {
  const reader = new Reader(bytes, 2);
  const notice = {
    zones: 0,
    members: 0,
    contacts: [] as Endpoint[],
    lost: [] as string[],
    failures: [] as RemoteFailure[],
    aggregates: [] as AggregateSummary[],
    sizes: [] as ZoneSize[],
    eventTime: 0,
    region: undefined as string | undefined,
    regions: [] as RegionSize[],
    regional: [] as AggregateSummary[],
  };
  reader.struct(noticeFields, (field) => {
    if (field === 0) notice.zones = reader.uint(u32);
    else if (field === 1) notice.members = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 2) notice.contacts = readList(reader, maxContacts, readContact);
    else if (field === 3) notice.lost = readList(reader, maxLost, readName);
    else if (field === 4) notice.failures = readList(reader, maxFailures, readFailure);
    else if (field === 5) notice.aggregates = readList(reader, maxAggregates, readAggregate);
    else if (field === 6) notice.sizes = readList(reader, maxSizes, readSize);
    else if (field === 7) notice.eventTime = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 8) notice.region = readRegion(reader);
    else if (field === 9) notice.regions = readList(reader, maxRegions, readRegionSize);
    else notice.regional = readList(reader, maxAggregates, readAggregate);
  });
  return reader.ok ? notice : undefined;
}

function encodeWhole(notice: Notice): Uint8Array {
  const { zones, members, contacts, lost, failures, aggregates, sizes, eventTime, region, regions, regional } = notice;
  const hasRegions = region !== undefined || regions.length > 0;
  const writer = new Writer().byte(levelsMessageType).byte(messageKind.notice);
  writer.array(hasRegions ? noticeFields.length : noticeFieldsWithoutRegions);
  writer.uint(zones).uint(members);
  writeList(writer, contacts.slice(0, maxContacts), (_, { address, port }) =>
    writer.array(contactFields.length).text(address).uint(port),
  );
  writeList(writer, lost, (_, zone) => writer.text(zone));
  writeList(writer, failures, writeFailure);
  writeList(writer, aggregates, writeAggregate);
  writeList(writer, sizes, writeSize);
  writer.uint(eventTime);
  if (hasRegions) {
    writer.text(region ?? "");
    writeList(writer, regions, (_, size) =>
      writer.array(regionFields.length).text(size.region).uint(size.zones).uint(size.members),
    );
    writeList(writer, regional, writeAggregate);
  }
  return writer.finish();
}

function half<T>(list: readonly T[]): readonly T[] {
  return list.slice(0, list.length >> 1);
}

function writeList<T>(writer: Writer, list: readonly T[], write: (writer: Writer, item: T) => void): void {
  writer.array(list.length);
  for (const item of list) write(writer, item);
}

function writeFailure(writer: Writer, { zone, name, incarnation, wallMs, hasReturned }: RemoteFailure): void {
  writer
    .array(hasReturned ? failureFields.length : failureFields.length - 1)
    .text(zone)
    .text(name)
    .uint(incarnation)
    .uint(Math.max(0, Math.round(wallMs)));
  if (hasReturned) writer.bool(true);
}

function writeAggregate(writer: Writer, { name, count, mean, variance, min, max }: AggregateSummary): void {
  writer.array(aggregateFields.length).text(name);
  writer.float(count).float(mean).float(variance).float(min).float(max);
}

function writeSize(writer: Writer, { zone, members, region }: ZoneSize): void {
  writer
    .array(region === undefined ? 2 : 3)
    .text(zone)
    .uint(members);
  if (region !== undefined) writer.text(region);
}

/** Items beyond the limit are read and dropped. */
function readList<T>(reader: Reader, limit: number, read: (reader: Reader) => T): T[] {
  const list: T[] = [];
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) {
    const item = read(reader);
    if (list.length < limit) list.push(item);
  }
  return list;
}

function readName(reader: Reader): string {
  const name = reader.text();
  if (name === "" || name.length > maxNameLength) reader.fail("field-range");
  return name;
}

/** Refuses a structure that lacks one of its names. */
function requireNames(reader: Reader, ...names: readonly string[]): void {
  if (names.includes("")) reader.fail("field-range");
}

function readNumber(reader: Reader): number {
  const value = reader.float();
  if (!Number.isFinite(value)) reader.fail("field-range");
  return value;
}

function readFailure(reader: Reader): RemoteFailure {
  const failure = { zone: "", name: "", incarnation: 0, wallMs: 0, hasReturned: false };
  reader.struct(failureFields, (field) => {
    if (field === 0) failure.zone = readName(reader);
    else if (field === 1) failure.name = readName(reader);
    else if (field === 2) failure.incarnation = reader.uint(u32);
    else if (field === 3) failure.wallMs = reader.uint(Number.MAX_SAFE_INTEGER);
    else failure.hasReturned = reader.bool();
  });
  requireNames(reader, failure.zone, failure.name);
  return failure;
}

function readAggregate(reader: Reader): AggregateSummary {
  const summary = { name: "", count: 0, mean: 0, variance: 0, min: 0, max: 0 };
  reader.struct(aggregateFields, (field) => {
    if (field === 0) summary.name = readName(reader);
    else if (field === 1) summary.count = Math.max(0, readNumber(reader));
    else if (field === 2) summary.mean = readNumber(reader);
    else if (field === 3) summary.variance = Math.max(0, readNumber(reader));
    else if (field === 4) summary.min = readNumber(reader);
    else summary.max = readNumber(reader);
  });
  requireNames(reader, summary.name);
  return summary;
}

/** Undefined for the empty text. */
function readRegion(reader: Reader): string | undefined {
  const region = reader.text();
  if (region.length > maxNameLength) reader.fail("field-range");
  return region === "" ? undefined : region;
}

function readSize(reader: Reader): ZoneSize {
  const size = { zone: "", members: 0, region: undefined as string | undefined };
  reader.struct(sizeFields, (field) => {
    if (field === 0) size.zone = readName(reader);
    else if (field === 1) size.members = reader.uint(u32);
    else size.region = readRegion(reader);
  });
  requireNames(reader, size.zone);
  return size;
}

function readRegionSize(reader: Reader): RegionSize {
  const size = { region: "", zones: 0, members: 0 };
  reader.struct(regionFields, (field) => {
    if (field === 0) size.region = readName(reader);
    else if (field === 1) size.zones = reader.uint(u32);
    else size.members = reader.uint(Number.MAX_SAFE_INTEGER);
  });
  requireNames(reader, size.region);
  return size;
}

function readContact(reader: Reader): Endpoint {
  const contact = { address: "", port: 0 };
  reader.struct(contactFields, (field) => {
    if (field === 0) contact.address = readName(reader);
    else contact.port = reader.uint(u16);
  });
  requireNames(reader, contact.address);
  return contact;
}
