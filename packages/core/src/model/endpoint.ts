/** Network addresses, and their conversion between text (for drivers) and bytes (on the wire). */

/**
 * A UDP or TCP address. Stored endpoints are immutable. A driver may pass a reused object, which is only valid during the call.
 */
export interface Endpoint {
  /** IP address text: dotted quad, or IPv6 without brackets or zone. */
  readonly address: string;
  /** 1 … 65535. */
  readonly port: number;
}

export const isSameEndpoint = (a: Endpoint, b: Endpoint): boolean => a.address === b.address && a.port === b.port;

/** The sender of a packet. */
export interface PacketSource extends Endpoint {
  /** The packet has come over a TCP connection, so it proves neither that UDP passes nor that an address is reachable. */
  readonly isCopy?: true;
  /** The time by which a network outage has delayed the copy: ms. */
  readonly delayMs?: number;
}

/** `10.0.0.1:7946`, `[fe80::1]:7946`: the form used in logs, flags and as a map key. */
export function formatEndpoint(endpoint: Endpoint): string {
  return endpoint.address.includes(":")
    ? `[${endpoint.address}]:${endpoint.port}`
    : `${endpoint.address}:${endpoint.port}`;
}

/**
 * Text of a 4- or 16-byte address; "" for other lengths. IPv4-mapped IPv6 (`::ffff:a.b.c.d`) becomes IPv4 text, because sockets
 * treat it as IPv4. On the wire, pass on the bytes as received: memberlist compares them (memberlist state.go aliveNode).
 */
export function addressText(bytes: Uint8Array): string {
  if (bytes.length === 4) return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}`;
  if (bytes.length !== 16) return "";
  if (isMappedIPv4(bytes)) return `${bytes[12]}.${bytes[13]}.${bytes[14]}.${bytes[15]}`;
  const groups: number[] = [];
  for (let i = 0; i < 16; i += 2) groups.push((bytes[i]! << 8) | bytes[i + 1]!);
  // RFC 5952: the longest run of two or more zero groups, the first of equals, becomes "::".
  let bestStart = -1;
  let bestLength = 1;
  for (let i = 0; i < 8; i++) {
    let length = 0;
    while (i + length < 8 && groups[i + length] === 0) length++;
    if (length > bestLength) {
      bestStart = i;
      bestLength = length;
    }
    if (length > 0) i += length - 1;
  }
  const hex = (from: number, to: number) =>
    groups
      .slice(from, to)
      .map((group) => group.toString(16))
      .join(":");
  if (bestStart < 0) return hex(0, 8);
  return `${hex(0, bestStart)}::${hex(bestStart + bestLength, 8)}`;
}

/** Bytes of an IPv4 (4 bytes) or IPv6 (16 bytes) text, or `undefined` when it is neither. Zones are refused. */
export function addressBytes(text: string): Uint8Array | undefined {
  return text.includes(":") ? ipv6Bytes(text) : ipv4Bytes(text);
}

/**
 * Whether two addresses in wire form are equal. IPv4 comes as 4 bytes, or as 16 bytes (`::ffff:a.b.c.d`) from a memberlist node
 * that is bound to 0.0.0.0 (memberlist net_transport.go FinalAdvertiseAddr).
 */
export function sameAddress(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  const [short, long] = a.length <= b.length ? [a, b] : [b, a];
  const offset = long.length - short.length;
  if (offset !== 0 && (short.length !== 4 || long.length !== 16 || !isMappedIPv4(long))) return false;
  for (let i = 0; i < short.length; i++) if (short[i] !== long[offset + i]) return false;
  return true;
}

/** The 16-byte form of an IPv4 address (`::ffff:a.b.c.d`). IPv6 addresses are returned unchanged. */
export function mappedBytes(address: Uint8Array): Uint8Array {
  if (address.length !== 4) return address;
  const mapped = new Uint8Array(16);
  mapped.fill(0xff, 10, 12);
  mapped.set(address, 12);
  return mapped;
}

function isMappedIPv4(bytes: Uint8Array): boolean {
  for (let i = 0; i < 10; i++) if (bytes[i] !== 0) return false;
  return bytes[10] === 0xff && bytes[11] === 0xff;
}

const dottedQuad = /^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})$/;

function ipv4Bytes(text: string): Uint8Array | undefined {
  const parts = dottedQuad.exec(text);
  if (!parts) return undefined;
  const bytes = new Uint8Array(4);
  for (let i = 0; i < 4; i++) {
    const value = Number(parts[i + 1]);
    if (value > 255) return undefined;
    bytes[i] = value;
  }
  return bytes;
}

function ipv6Bytes(text: string): Uint8Array | undefined {
  const halves = text.split("::");
  if (halves.length > 2) return undefined;
  // Only the end of the text can be an IPv4 address.
  const head = ipv6Groups(halves[0]!, halves.length === 1);
  const tail = halves.length === 2 ? ipv6Groups(halves[1]!, true) : [];
  if (!head || !tail) return undefined;
  const missing = 8 - head.length - tail.length;
  if (halves.length === 2 ? missing < 1 : missing !== 0) return undefined;
  const groups = [...head, ...new Array<number>(halves.length === 2 ? missing : 0).fill(0), ...tail];
  const bytes = new Uint8Array(16);
  groups.forEach((group, i) => {
    bytes[2 * i] = group >> 8;
    bytes[2 * i + 1] = group & 0xff;
  });
  return bytes;
}

function ipv6Groups(text: string, isEnd: boolean): number[] | undefined {
  if (text === "") return [];
  const groups: number[] = [];
  const parts = text.split(":");
  for (const [i, part] of parts.entries()) {
    if (isEnd && i === parts.length - 1 && part.includes(".")) {
      const v4 = ipv4Bytes(part);
      if (!v4) return undefined;
      groups.push((v4[0]! << 8) | v4[1]!, (v4[2]! << 8) | v4[3]!);
    } else {
      if (!/^[0-9a-fA-F]{1,4}$/.test(part)) return undefined;
      groups.push(Number.parseInt(part, 16));
    }
  }
  return groups;
}
