/**
 * Messages between devices, and between a device and a gateway: a member that answers devices. Each request has a stream of its own,
 * and gets one reply. All numbers are big-endian.
 *
 *     request     0xf2   kind, u8   name   port, u16   ms since the wake-up, u32   ms awake, u32   period in ms, u32   body
 *       greeting    flags, u8   length, u16   report   peers
 *       files       file name   version            an empty text stands for all files, and for the latest version
 *       chunk       flags, u8   a request for a part of a file, see `../../files/protocol/messages.ts`
 *     reply       0xf2   kind, u8   body           a reply to a request for a chunk has the format of `../../files/protocol/messages.ts`
 *       greeting    flags, u8   files, u32   length, u16   orders   peers
 *       files       files, u32   { length, u16   manifest }
 *
 * A text is a length (u8) and UTF-8. The port is 0 if the device answers no requests. `files` in a reply is a checksum of all published
 * files: it changes when a file is published or withdrawn. Peers are a count (u8), then for each:
 *
 *     kind, u8   length of the address, u8   address   port, u16   of a device also: ms since its wake-up, ms awake, period: u32 each
 */
import { addressBytes, addressText, deviceMessageType, type Endpoint } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";
import { maxScheduleMs, msSinceWake, type Schedule } from "./schedule.ts";

/** Largest report: bytes. Devices before 0.3.0 accept no larger orders either. */
const maxReportBytes = 400;
/** Largest orders, which contain a signed plan if the device asks for it: bytes. */
export const maxOrderBytes = 16 * 1024;
/** Peers in one message. */
const maxPeersExchanged = 12;
/** Largest size of all manifests in one reply: bytes. */
const maxManifestBytes = 48 * 1024;

export interface DevicePeer {
  readonly endpoint: Endpoint;
  /** Undefined for a gateway, which never sleeps. */
  readonly schedule: Schedule | undefined;
}

/** The sender of a request. */
export interface DeviceSender {
  readonly name: string;
  /** Port at which the device answers others. 0: none. */
  readonly port: number;
  readonly schedule: Schedule;
}

export type DeviceRequest =
  | {
      readonly kind: "greeting";
      /** The home gateway of the device has not answered: any other may take its place. */
      readonly isHomeSilent: boolean;
      readonly report: Uint8Array;
      readonly peers: readonly DevicePeer[];
    }
  | { readonly kind: "files"; readonly name: string; readonly version: string }
  | {
      readonly kind: "chunk";
      /** The device gets no chunks from other devices: a gateway should not leave it to them. */
      readonly isStarving: boolean;
      readonly body: Uint8Array;
    };

export interface GreetingReply {
  /** Whether the sender is a gateway, not a device. */
  readonly isGateway: boolean;
  /** Whether the gateway is the device's home, and has read its report. */
  readonly isHome: boolean;
  readonly files: number;
  readonly orders: Uint8Array;
  /** The home gateway is the first one, if another gateway replies. */
  readonly peers: readonly DevicePeer[];
}

interface FilesReply {
  readonly files: number;
  /** Encoded manifests. */
  readonly manifests: readonly Uint8Array[];
}

const kinds = ["greeting", "files", "chunk"] as const;

/** @param now monotonic ms, for the schedules */
export function encodeDeviceRequest(sender: DeviceSender, request: DeviceRequest, now: number): Uint8Array {
  const writer = new FixedWriter().u8(deviceMessageType).u8(kinds.indexOf(request.kind));
  writer.text(sender.name);
  writer.u16(sender.port);
  writeSchedule(writer, sender.schedule, now);
  if (request.kind === "greeting") {
    writer.u8(request.isHomeSilent ? 1 : 0);
    writer.block("u16", request.report);
    writePeers(writer, request.peers, now);
  } else if (request.kind === "files") {
    writer.text(request.name);
    writer.text(request.version);
  } else {
    writer.u8(request.isStarving ? 1 : 0);
    writer.bytes(request.body);
  }
  return writer.finish();
}

/** Undefined for a malformed request. The result may refer to `bytes`. */
export function decodeDeviceRequest(
  bytes: Uint8Array,
  now: number,
): { readonly sender: DeviceSender; readonly request: DeviceRequest } | undefined {
  const reader = new FixedReader(bytes);
  if (reader.u8() !== deviceMessageType) return undefined;
  const kind = kinds[reader.u8()];
  const name = reader.text();
  const port = reader.u16();
  const sender = { name, port, schedule: readSchedule(reader, now) };
  let request: DeviceRequest;
  if (kind === "greeting") {
    const isHomeSilent = (reader.u8() & 1) === 1;
    request = { kind, isHomeSilent, report: reader.block("u16", maxReportBytes), peers: readPeers(reader, now) };
  } else if (kind === "files") request = { kind, name: reader.text(), version: reader.text() };
  else if (kind === "chunk") request = { kind, isStarving: (reader.u8() & 1) === 1, body: reader.rest() };
  else return undefined;
  return reader.ok && name !== "" ? { sender, request } : undefined;
}

export function encodeGreetingReply(reply: GreetingReply, now: number): Uint8Array {
  const { isGateway, isHome, files, orders, peers } = reply;
  const writer = new FixedWriter().u8(deviceMessageType).u8(kinds.indexOf("greeting"));
  writer.u8((isHome ? 1 : 0) + (isGateway ? 2 : 0));
  writer.u32(files);
  writer.block("u16", orders);
  writePeers(writer, peers, now);
  return writer.finish();
}

/** Undefined for a malformed reply. */
export function decodeGreetingReply(bytes: Uint8Array, now: number): GreetingReply | undefined {
  const reader = new FixedReader(bytes);
  if (reader.u8() !== deviceMessageType || kinds[reader.u8()] !== "greeting") return undefined;
  const flags = reader.u8();
  const reply = {
    isHome: (flags & 1) !== 0,
    isGateway: (flags & 2) !== 0,
    files: reader.u32(),
    orders: reader.block("u16", maxOrderBytes),
    peers: readPeers(reader, now),
  };
  return reader.ok ? reply : undefined;
}

/** Leaves out the manifests beyond `maxManifestBytes`. */
export function encodeFilesReply({ files, manifests }: FilesReply): Uint8Array {
  const writer = new FixedWriter().u8(deviceMessageType).u8(kinds.indexOf("files"));
  writer.u32(files);
  let left = maxManifestBytes;
  for (const manifest of manifests) {
    left -= manifest.length;
    if (left < 0) break;
    writer.block("u16", manifest);
  }
  return writer.finish();
}

/** Undefined for a malformed reply. */
export function decodeFilesReply(bytes: Uint8Array): FilesReply | undefined {
  const reader = new FixedReader(bytes);
  if (reader.u8() !== deviceMessageType || kinds[reader.u8()] !== "files") return undefined;
  const files = reader.u32();
  const manifests: Uint8Array[] = [];
  while (reader.remaining > 0) manifests.push(reader.block("u16"));
  return reader.ok ? { files, manifests } : undefined;
}

function writeSchedule(writer: FixedWriter, schedule: Schedule, now: number): void {
  for (const ms of [msSinceWake(schedule, now), schedule.awakeMs, schedule.periodMs])
    writer.u32(Math.min(maxScheduleMs, Math.round(ms)));
}

function writePeers(writer: FixedWriter, peers: readonly DevicePeer[], now: number): void {
  const sent = peers.slice(0, maxPeersExchanged);
  writer.u8(sent.length);
  for (const { endpoint, schedule } of sent) {
    writer.u8(schedule ? 1 : 0).block("u8", addressBytes(endpoint.address)!);
    writer.u16(endpoint.port);
    if (schedule) writeSchedule(writer, schedule, now);
  }
}

function readSchedule(reader: FixedReader, now: number): Schedule {
  const [sinceWake, awakeMs, periodMs] = [reader.u32(), reader.u32(), reader.u32()];
  reader.check(awakeMs > 0 && periodMs > 0);
  return { wokeAt: now - (sinceWake % (periodMs || 1)), awakeMs, periodMs };
}

function readPeers(reader: FixedReader, now: number): DevicePeer[] {
  return reader.list(() => readPeer(reader, now), maxPeersExchanged);
}

function readPeer(reader: FixedReader, now: number): DevicePeer {
  const isDevice = reader.u8() === 1;
  const endpoint = { address: addressText(reader.block("u8")), port: reader.u16() };
  reader.check(endpoint.address !== "" && endpoint.port !== 0);
  return { endpoint, schedule: isDevice ? readSchedule(reader, now) : undefined };
}
