/** The present work of a node and its features, for the dashboards. Not part of the public API. */

import { keyOfCopies } from "./api/version.ts";
import type { Peers } from "./port/feature.ts";

export const activityMethod = keyOfCopies("activity");

export interface Activity {
  /** Monotonic time of the reading. */
  readonly atMs: number;
  readonly latenessMs: number;
  readonly connections: Readonly<Record<"open" | "lost" | "sentBytes" | "receivedBytes" | "queuedBytes", number>>;
  /** The results of `ApiPart.activity`, by feature. */
  readonly features: Readonly<Record<string, object>>;
}

export interface ActivitySource {
  /** Aborts when the node closes. */
  readonly ended: AbortSignal;
  readonly peers: Peers;
  read(): Activity;
}

/** Undefined for an object that is no node of this version. */
export function activityOf(node: object): ActivitySource | undefined {
  return (node as Record<symbol, (() => ActivitySource) | undefined>)[activityMethod]?.();
}
