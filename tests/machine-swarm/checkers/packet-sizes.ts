/**
 * Checks that packets respect `maxPacketBytes` and the limit of 127 parts, and can be decoded completely. The byte budget
 * is memberlist's: it ignores the checksum and the length entry of the first message. A single larger message is sent
 * nevertheless, and so is a suspect message that follows the ping to the suspect, because it may not wait.
 */
import type { Endpoint, PacketMessage } from "@hearsay/core";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

/** Bytes that the budget ignores: 5 for the checksum, 2 for the length entry of the first message. */
const uncountedBytes = 7;
const maxParts = 127;

export class PacketSizes implements Checker {
  readonly name = "packet-sizes";
  readonly kind = "safety";

  onPacket(
    from: Watched,
    _to: Endpoint,
    messages: readonly PacketMessage[],
    bytes: number,
    context: CheckerContext,
  ): void {
    const { maxPacketBytes } = context.config;
    if (messages.length > maxParts) {
      context.report(this, from.name, `a packet of ${messages.length} parts, ${maxParts} allowed`);
    }
    if (bytes > maxPacketBytes + uncountedBytes && messages.length > 1) {
      const allowed = `${maxPacketBytes} allowed and ${uncountedBytes} not counted`;
      context.report(this, from.name, `a packet of ${messages.length} parts and ${bytes} bytes, ${allowed}`);
    }
    if (messages.length === 0) context.report(this, from.name, `a packet of ${bytes} bytes without a message`);
  }

  onUnreadable(from: Watched, reason: string, bytes: number, context: CheckerContext): void {
    context.report(this, from.name, `a packet of ${bytes} bytes that cannot be read: ${reason}`);
  }
}
