/** The parts of a replica that serve the writes ahead of messages (`mesh/src/model/ahead.ts`). */
import type { Endpoint } from "@hearsay/core";
import type { MessageBuilder } from "../codec/encode.ts";
import type { StateMessage } from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import type { SharedMap } from "../maps/shared-map.ts";
import type { Updates } from "../model/updates.ts";

export interface AheadParts {
  readonly config: StateConfig;
  readonly shared: SharedMap;
  readonly maps: NodeMaps;
  readonly updates: Updates;
  wallAt(now: number): number;
  /** Applies a message, and passes its new writes on: their copies in the gossip will be stale here. Undefined: it was refused. */
  receive(from: Endpoint, bytes: Uint8Array, now: number): StateMessage | undefined;
}

/** The receiver treats these writes as pushed ones, and confirms nothing. Undefined if there are none. */
export function batchOf(builder: MessageBuilder): Uint8Array | undefined {
  return builder.isEmpty ? undefined : builder.finishBatch({ number: 0, isUrgent: false, confirmed: [] });
}
