/**
 * Encodes the messages in which the members of one zone announce their subscriptions. They have the form of `messages.ts`, but
 * name no channel.
 *
 *     list     generation, latest, base, upTo, sentAt, floor, has, changes    changes of the sender's subscriptions
 *     listed   generation, latest, base, upTo, sentAt, of, opens, starts      the answer
 */
import { channelMessageType } from "@hearsay/core";
import { Reader, utf8Length, Writer } from "@hearsay/wire";
import { maxChannelNameBytes, maxGeneration, maxIndex } from "./messages.ts";

/** The beginning or the end of a subscription. */
export interface Change {
  readonly channel: string;
  /** Counts the changes of one process. */
  readonly version: number;
  /** Time since the subscription began: ms. Undefined: it has ended. */
  readonly ageMs: number | undefined;
}

/** The position in a member's own messages after which a subscription begins. */
export interface Start {
  readonly channel: string;
  readonly generation: number;
  readonly last: number;
  readonly seq: number;
  /** Whether the member also holds messages of ended processes. It names them in the answer to a greeting. */
  readonly holdsMore: boolean;
}

interface Batch {
  /** Generation of the sender's process. */
  readonly generation: number;
  /** Version of the sender's latest change. */
  readonly latest: number;
  /** The list has the changes after version `base`, up to `upTo`. In an answer, `upTo` is below `base` if earlier ones are missing. */
  readonly base: number;
  readonly upTo: number;
  /** When the list was sent, by the clock of its sender: ms. */
  readonly sentAt: number;
}

export interface List extends Batch {
  readonly type: "list";
  /** The sender has forgotten the ends of subscriptions up to this version. */
  readonly floor: number;
  /** The process of the receiver whose subscriptions the sender knows, and up to which version. */
  readonly has: readonly [generation: number, version: number];
  readonly changes: readonly Change[];
}

export interface Listed extends Batch {
  readonly type: "listed";
  /** Generation of the list's sender. */
  readonly of: number;
  /** Generation of the sender's messages in the channels without a start. It has published none there. */
  readonly opens: number;
  readonly starts: readonly Start[];
}

const listKind = 6;
const listedKind = 7;
/** Most bytes of a message around its changes or starts, and of each of these around the channel's name. */
export const listOverhead = 80;
export const changeOverhead = 32;

export function isListMessage(bytes: Uint8Array): boolean {
  return bytes[2] === listKind || bytes[2] === listedKind;
}

export function encodeListMessage(message: List | Listed): Uint8Array {
  const writer = new Writer({ dialect: "new" }).byte(channelMessageType).array(message.type === "list" ? 10 : 9);
  const uints = (...values: number[]) => values.reduce((_, value) => writer.uint(value), writer);
  const { generation, latest, base, upTo, sentAt } = message;
  uints(message.type === "list" ? listKind : listedKind, generation, latest, base, upTo, sentAt);
  if (message.type === "list") {
    uints(message.floor, ...message.has).array(message.changes.length);
    for (const { channel, version, ageMs } of message.changes) {
      writer.array(3).text(channel);
      uints(version, ageMs === undefined ? 0 : Math.min(maxIndex, 1 + Math.max(0, Math.round(ageMs))));
    }
  } else {
    uints(message.of, message.opens).array(message.starts.length);
    for (const start of message.starts) {
      writer.array(5).text(start.channel);
      uints(start.generation, start.last, start.seq).bool(start.holdsMore);
    }
  }
  return writer.finish();
}

/**
 * Undefined if the message is malformed.
 * @param mostGeneration see `generationLimit`
 */
export function decodeListMessage(bytes: Uint8Array, mostGeneration = maxGeneration): List | Listed | undefined {
  const reader = new Reader(bytes, 1);
  const check = (isRight: boolean) => isRight || reader.fail("field-range");
  const number = () => reader.uint(maxIndex);
  const process = () => reader.uint(mostGeneration);
  const entries = <T>(fields: number, read: (channel: string) => T) =>
    Array.from({ length: reader.array() }, () => {
      check(reader.array() === fields);
      const channel = reader.text();
      check(channel !== "" && utf8Length(channel) <= maxChannelNameBytes);
      return read(channel);
    });
  const change = (channel: string): Change => {
    const [version, age] = [number(), number()];
    return { channel, version, ageMs: age === 0 ? undefined : age - 1 };
  };
  const start = (channel: string): Start => {
    return { channel, generation: process(), last: number(), seq: number(), holdsMore: reader.bool() };
  };
  const [fields, kind] = [reader.array(), number()];
  check(bytes[0] === channelMessageType && isListMessage(bytes) && fields === (kind === listKind ? 10 : 9));
  const batch = { generation: process(), latest: number(), base: number(), upTo: number(), sentAt: number() };
  const message: List | Listed =
    kind === listKind
      ? { type: "list", ...batch, floor: number(), has: [process(), number()], changes: entries(3, change) }
      : { type: "listed", ...batch, of: process(), opens: process(), starts: entries(5, start) };
  return reader.ok && reader.remaining === 0 ? message : undefined;
}
