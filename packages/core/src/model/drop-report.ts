/** Counts and reports dropped messages. All protocol layers of a node share the counters. */
import { type Endpoint, formatEndpoint } from "./endpoint.ts";
import type { SwimEvent } from "./events.ts";

/** Limit of unread events up to which drops are reported. Peers can cause drops, so beyond it they are only counted. */
const maxUnreadEvents = 1024;

/** Queue for the events of a layer. */
interface DropListener {
  readonly length: number;
  push(event: Extract<SwimEvent, { readonly type: "dropped" }>): void;
}

export function countDrop(drops: Record<string, number>, reason: string): void {
  drops[reason] = (drops[reason] ?? 0) + 1;
}

/** Counts a dropped message and reports it by an event. */
export function reportDrop(
  drops: Record<string, number>,
  events: DropListener,
  reason: string,
  peer: Endpoint | undefined,
): void {
  countDrop(drops, reason);
  if (events.length < maxUnreadEvents) events.push({ type: "dropped", reason, peer: peer ? formatEndpoint(peer) : "" });
}
