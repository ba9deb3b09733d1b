/**
 * Messages between a member and the watchers of its host (`host-watch.ts`):
 *
 *     0xf3   kind, u8   value, u32   time until the next keepalive in ms, u16
 *
 * The value of a keepalive is its sender's grace time in ms. The value of a ping is its sender's clock, or 0 if it measures no
 * round trip. The ack repeats it. Further bytes are ignored.
 */
import { hostMessageType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";

const kinds = ["keepalive", "ping", "ack"] as const;
export const hostMessageBytes = 8;

interface HostMessage {
  readonly kind: (typeof kinds)[number];
  readonly value: number;
  /** 0 in pings and acks. */
  readonly nextMs: number;
}

export function encodeHostMessage(kind: HostMessage["kind"], value: number, nextMs = 0): Uint8Array {
  return new FixedWriter(hostMessageBytes).u8(hostMessageType).u8(kinds.indexOf(kind)).u32(value).u16(nextMs).finish();
}

/** Undefined if the message is malformed. Never throws. */
export function decodeHostMessage(bytes: Uint8Array): HostMessage | undefined {
  const reader = new FixedReader(bytes, 1);
  const [kind, value, nextMs] = [kinds[reader.u8()], reader.u32(), reader.u16()];
  return kind && reader.ok ? { kind, value, nextMs } : undefined;
}
