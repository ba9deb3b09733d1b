/** RPC messages of channels: requests, and the records of `channel-listen`. Serf has none of them. */

import { RefusedRequest } from "@hearsay/agent/rpc/errors";
import { type Decoded, DONE, decodeStruct } from "@hearsay/agent/rpc/messages";
import type { ChannelMessage, SavedPosition } from "@hearsay/node";
import type { MsgpackInput } from "@hearsay/wire";
import { readValue, valueBody } from "../../state/agent/state-messages.ts";

/** Request body of both channel commands. */
export interface ChannelRequest {
  readonly channel: string;
  /** The message to publish. Undefined: not in the request. */
  readonly json: string | undefined;
  readonly bytes: Uint8Array | undefined;
  /** `channel-listen`: where an earlier subscription ended, as JSON. Empty: begin with the messages published from now on. */
  readonly position: string;
}

/** Throws RefusedRequest. */
export function decodeChannelRequest(body: Uint8Array): ChannelRequest {
  let channel = "";
  let position = "";
  let json: string | undefined;
  let bytes: Uint8Array | undefined;
  decodeStruct(body, ["Channel", "Position", "Json", "Bytes"], (field, reader) => {
    if (field === 0) channel = reader.text();
    else if (field === 1) position = reader.text();
    else if (field === 2) json = reader.tryNil() ? undefined : reader.text();
    else bytes = reader.blobCopy() ?? undefined;
  });
  return { channel, json, bytes, position };
}

/** A sender's entry in a `SavedPosition`. */
type SenderPosition = SavedPosition[string];

/** A record of `channel-listen`. */
export interface ChannelRecord extends ChannelMessage {
  /** The sender's entry in the position of the subscription, after this message. */
  readonly position: SenderPosition;
}

export function channelRecordBody(message: ChannelMessage, [generation, index]: SenderPosition): MsgpackInput {
  const { from, seq, value, missed, restarted } = message;
  return {
    From: from,
    Seq: seq,
    ...valueBody(value),
    Missed: missed,
    Restarted: restarted,
    Generation: generation,
    Index: index,
  };
}

const NUMBERS = ["Seq", "Missed", "Generation", "Index"];
const RECORD_FIELDS = [...NUMBERS, "From", "Json", "Bytes", "Restarted", "Done"];

/** Throws RefusedRequest. */
export function decodeChannelRecord(body: Uint8Array): Decoded<ChannelRecord> {
  const numbers = NUMBERS.map(() => 0);
  let from = "";
  let json: string | undefined;
  let bytes: Uint8Array | undefined;
  let restarted = false;
  let done = false;
  decodeStruct(body, RECORD_FIELDS, (field, reader) => {
    if (field < NUMBERS.length) numbers[field] = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === NUMBERS.length) from = reader.textLossy();
    else if (field === NUMBERS.length + 1) json = reader.tryNil() ? undefined : reader.text();
    else if (field === NUMBERS.length + 2) bytes = reader.blobCopy() ?? undefined;
    else if (field === NUMBERS.length + 3) restarted = reader.bool();
    else done = reader.bool();
  });
  if (done) return DONE;
  const value = readValue(json, bytes);
  if (value === undefined) throw new RefusedRequest("a message without a value");
  const [seq, missed, generation, index] = numbers as [number, number, number, number];
  return { from, seq, value, missed, restarted, position: [generation, index, seq] };
}
