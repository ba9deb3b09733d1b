/**
 * Lets the clients of an agent wait for the first fetch of the pool's data. Until then, a node cannot tell a missing key or counter from one
 * that is on its way. Not part of the public API, whose reads are synchronous.
 */

import { throwIfAborted } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { ApiHost } from "@hearsay/node/port/feature";
import { pause } from "@hearsay/node/time/pause";
import type { DataKind, StatePort } from "./state-port.ts";

const POLL_MS = 25;

export const firstFetchMethod = Symbol.for("hearsay.firstFetch");

/** The data that a client needs. */
export interface Needed {
  readonly kind: DataKind;
  /** Default: the zone. */
  readonly scope?: Scope | undefined;
  /** The arrival of this shared key also ends the wait. */
  readonly sharedKey?: string | undefined;
}

/** Returns undefined if the node has nothing to wait for. */
type FirstFetch = (needed: Needed, signal: AbortSignal) => Promise<void> | undefined;

export interface FetchWait {
  readonly [firstFetchMethod]: FirstFetch;
}

/** The node's side of `fetch-wait.ts`. @param portOf undefined: the node has no replicated state in this scope */
export function firstFetchOf(host: ApiHost, portOf: (scope: Scope) => StatePort | undefined): FirstFetch {
  const isOnItsWay = (port: StatePort, { sharedKey }: Needed) =>
    host.awaitsData() && (sharedKey === undefined || !port.getShared(sharedKey));
  const wait = async (port: StatePort, needed: Needed, signal: AbortSignal) => {
    if (await port.hasRestored(needed.kind)) return;
    while (isOnItsWay(port, needed)) {
      await pause(host.node.scheduler.time, POLL_MS, signal);
      throwIfAborted(signal, "waiting for the pool's data");
      host.node.requireOpen();
    }
  };
  return (needed, signal) => {
    const port = portOf(needed.scope ?? "zone");
    return port && isOnItsWay(port, needed) ? wait(port, needed, signal) : undefined;
  };
}
