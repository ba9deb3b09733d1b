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
import { encodeUtf8, readUtf8 } from "@hearsay/wire";
import { maxScheduleMs, msSinceWake, type Schedule } from "./schedule.ts";

/** Largest report: bytes. Devices of revision 1 accept no larger orders either. */
export const maxReportBytes = 400;
/** Largest orders, which contain a signed plan if the device asks for it: bytes. */
export const maxOrderBytes = 16 * 1024;
/** Peers in one message. */
export const maxPeersExchanged = 12;
/** Largest size of all manifests in one reply: bytes. */
export const maxManifestBytes = 48 * 1024;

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

export interface FilesReply {
  readonly files: number;
  /** Encoded manifests. */
  readonly manifests: readonly Uint8Array[];
}

const kinds = ["greeting", "files", "chunk"] as const;

/** @param now monotonic ms, for the schedules */
export function encodeDeviceRequest(sender: DeviceSender, request: DeviceRequest, now: number): Uint8Array {
  const out = new Output();
  out.u8(deviceMessageType);
  out.u8(kinds.indexOf(request.kind));
  out.text(sender.name);
  out.u16(sender.port);
  out.schedule(sender.schedule, now);
  if (request.kind === "greeting") {
    out.u8(request.isHomeSilent ? 1 : 0);
    out.block(request.report);
    out.peers(request.peers, now);
  } else if (request.kind === "files") {
    out.text(request.name);
    out.text(request.version);
  } else {
    out.u8(request.isStarving ? 1 : 0);
    out.bytes(request.body);
  }
  return out.done();
}

/** Undefined for a malformed request. The result may refer to `bytes`. */
export function decodeDeviceRequest(
  bytes: Uint8Array,
  now: number,
): { readonly sender: DeviceSender; readonly request: DeviceRequest } | undefined {
  const input = new Input(bytes);
  if (input.u8() !== deviceMessageType) return undefined;
  const kind = kinds[input.u8()];
  const name = input.text();
  const port = input.u16();
  const sender = { name, port, schedule: input.schedule(now) };
  let request: DeviceRequest;
  if (kind === "greeting") {
    const isHomeSilent = (input.u8() & 1) === 1;
    request = { kind, isHomeSilent, report: input.block(maxReportBytes), peers: input.peers(now) };
  } else if (kind === "files") request = { kind, name: input.text(), version: input.text() };
  else if (kind === "chunk") request = { kind, isStarving: (input.u8() & 1) === 1, body: input.rest() };
  else return undefined;
  return input.isSound && name !== "" ? { sender, request } : undefined;
}

export function encodeGreetingReply(reply: GreetingReply, now: number): Uint8Array {
  const { isGateway, isHome, files, orders, peers } = reply;
  const out = new Output();
  out.u8(deviceMessageType);
  out.u8(kinds.indexOf("greeting"));
  out.u8((isHome ? 1 : 0) + (isGateway ? 2 : 0));
  out.u32(files);
  out.block(orders);
  out.peers(peers, now);
  return out.done();
}

/** Undefined for a malformed reply. */
export function decodeGreetingReply(bytes: Uint8Array, now: number): GreetingReply | undefined {
  const input = new Input(bytes);
  if (input.u8() !== deviceMessageType || kinds[input.u8()] !== "greeting") return undefined;
  const flags = input.u8();
  const reply = {
    isHome: (flags & 1) !== 0,
    isGateway: (flags & 2) !== 0,
    files: input.u32(),
    orders: input.block(maxOrderBytes),
    peers: input.peers(now),
  };
  return input.isSound ? reply : undefined;
}

/** Leaves out the manifests beyond `maxManifestBytes`. */
export function encodeFilesReply({ files, manifests }: FilesReply): Uint8Array {
  const out = new Output();
  out.u8(deviceMessageType);
  out.u8(kinds.indexOf("files"));
  out.u32(files);
  let left = maxManifestBytes;
  for (const manifest of manifests) {
    left -= manifest.length;
    if (left < 0) break;
    out.block(manifest);
  }
  return out.done();
}

/** Undefined for a malformed reply. */
export function decodeFilesReply(bytes: Uint8Array): FilesReply | undefined {
  const input = new Input(bytes);
  if (input.u8() !== deviceMessageType || kinds[input.u8()] !== "files") return undefined;
  const files = input.u32();
  const manifests: Uint8Array[] = [];
  while (input.isSound && input.left > 0) manifests.push(input.block(0xffff));
  return input.isSound ? { files, manifests } : undefined;
}

class Output {
  readonly #bytes: number[] = [];

  u8(value: number): void {
    this.#bytes.push(value & 0xff);
  }

  u16(value: number): void {
    this.#bytes.push((value >>> 8) & 0xff, value & 0xff);
  }

  u32(value: number): void {
    this.u16(value >>> 16);
    this.u16(value);
  }

  bytes(value: Uint8Array): void {
    for (const byte of value) this.#bytes.push(byte);
  }

  block(value: Uint8Array): void {
    this.u16(value.length);
    this.bytes(value);
  }

  text(value: string): void {
    const bytes = encodeUtf8(value);
    this.u8(bytes.length);
    this.bytes(bytes);
  }

  schedule(schedule: Schedule, now: number): void {
    for (const ms of [msSinceWake(schedule, now), schedule.awakeMs, schedule.periodMs]) {
      this.u32(Math.min(maxScheduleMs, Math.round(ms)));
    }
  }

  peers(peers: readonly DevicePeer[], now: number): void {
    const sent = peers.slice(0, maxPeersExchanged);
    this.u8(sent.length);
    for (const { endpoint, schedule } of sent) {
      const address = addressBytes(endpoint.address)!;
      this.u8(schedule ? 1 : 0);
      this.u8(address.length);
      this.bytes(address);
      this.u16(endpoint.port);
      if (schedule) this.schedule(schedule, now);
    }
  }

  done(): Uint8Array {
    return Uint8Array.from(this.#bytes);
  }
}

/** Reads a message. After a read beyond its end, or of a wrong value, `isSound` is false. */
class Input {
  isSound = true;
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    return this.#take(1)[0] ?? 0;
  }

  u16(): number {
    return this.u8() * 0x100 + this.u8();
  }

  u32(): number {
    return this.u16() * 0x1_0000 + this.u16();
  }

  rest(): Uint8Array {
    return this.#take(this.left);
  }

  block(most: number): Uint8Array {
    const length = this.u16();
    if (length > most) this.isSound = false;
    return this.#take(length);
  }

  text(): string {
    const bytes = this.#take(this.u8());
    const text = readUtf8(bytes, 0, bytes.length);
    if (text === undefined) this.isSound = false;
    return text ?? "";
  }

  schedule(now: number): Schedule {
    const [sinceWake, awakeMs, periodMs] = [this.u32(), this.u32(), this.u32()];
    if (awakeMs === 0 || periodMs === 0) this.isSound = false;
    return { wokeAt: now - (sinceWake % (periodMs || 1)), awakeMs, periodMs };
  }

  peers(now: number): DevicePeer[] {
    const count = this.u8();
    if (count > maxPeersExchanged) this.isSound = false;
    const peers: DevicePeer[] = [];
    for (let i = 0; i < count && this.isSound; i++) {
      const isDevice = this.u8() === 1;
      const address = addressText(this.#take(this.u8()));
      const endpoint = { address, port: this.u16() };
      if (address === "" || endpoint.port === 0) this.isSound = false;
      peers.push({ endpoint, schedule: isDevice ? this.schedule(now) : undefined });
    }
    return peers;
  }

  #take(length: number): Uint8Array {
    if (length > this.left) {
      this.isSound = false;
      return new Uint8Array(0);
    }
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}
