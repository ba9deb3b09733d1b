/**
 * Messages between a member and the watchers of its host (`host-watch.ts`):
 *
 *     0xf3   kind, u8   value, u32   time until the next keepalive in ms, u16
 *
 * The value of a keepalive is its sender's grace time in ms. The value of a ping is its sender's clock, or 0 if it measures no
 * round trip. The ack repeats it. Further bytes are ignored.
 */
import { hostMessageType } from "@hearsay/core";

const kinds = ["keepalive", "ping", "ack"] as const;
export const hostMessageBytes = 8;

interface HostMessage {
  readonly kind: (typeof kinds)[number];
  readonly value: number;
  /** 0 in pings and acks. */
  readonly nextMs: number;
}

export function encodeHostMessage(kind: HostMessage["kind"], value: number, nextMs = 0): Uint8Array {
  const bytes = new Uint8Array(hostMessageBytes);
  bytes[0] = hostMessageType;
  bytes[1] = kinds.indexOf(kind);
  for (let i = 0; i < 4; i++) bytes[2 + i] = value >>> (24 - 8 * i);
  bytes[6] = nextMs >>> 8;
  bytes[7] = nextMs;
  return bytes;
}

/** Undefined if the message is malformed. Never throws. */
export function decodeHostMessage(bytes: Uint8Array): HostMessage | undefined {
  const kind = kinds[bytes[1]!];
  if (kind === undefined || bytes.length < hostMessageBytes) return undefined;
  let value = 0;
  for (let i = 0; i < 4; i++) value = 256 * value + bytes[2 + i]!;
  return { kind, value, nextMs: 256 * bytes[6]! + bytes[7]! };
}
