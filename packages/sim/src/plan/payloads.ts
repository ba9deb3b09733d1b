/**
 * The bytes that a node with default options adds to memberlist's messages. The formulas and the pool of `verify.ts` use only their
 * lengths. `tests/planner` compares the result with whole nodes.
 */
import { withProcessId } from "@hearsay/core";
import { digestBytes } from "@hearsay/features/broadcast-tree/protocol/list-digests";
import { encodeCoordinate, encodeState, freshCoordinate, maxTagBytes } from "@hearsay/serf";
import { isLargePool, type PlanInputs } from "./inputs.ts";

export interface Payloads {
  /** The program's tags and the reserved one. */
  readonly meta: Uint8Array;
  /** The versions and the process id. */
  readonly vsn: Uint8Array;
  /** The network coordinate and, in a large pool, the digest of the member list. */
  readonly ack: Uint8Array;
  /** Serf's part of a push/pull: its clocks, and a name with a Lamport time for each member. */
  readonly userState: Uint8Array;
}

/** The encoded tags of a node that has only the tag `hs`. */
const reservedTagBytes = 17;
const coordinateBytes = encodeCoordinate(freshCoordinate()).length;

export function payloadsOf(inputs: PlanInputs): Payloads {
  return {
    meta: new Uint8Array(Math.min(maxTagBytes, inputs.metaBytes + reservedTagBytes)),
    vsn: withProcessId(Uint8Array.of(1, 5, 2, 0, 0, 0), 0),
    ack: new Uint8Array(coordinateBytes + (isLargePool(inputs) ? digestBytes : 0)),
    userState: new Uint8Array(userStateBytes(inputs)),
  };
}

function userStateBytes({ nodes, nameBytes }: PlanInputs): number {
  // Each join advances the Lamport clock.
  const state = { lTime: nodes, eventLTime: 1, queryLTime: 1, leftMembers: [], events: [] };
  const empty = encodeState({ ...state, statusLTimes: new Map() }).length;
  const withOne = encodeState({ ...state, statusLTimes: new Map([["n".repeat(nameBytes), nodes]]) }).length;
  return empty + nodes * (withOne - empty);
}
