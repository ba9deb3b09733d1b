/** Selects the clients that a call concerns. */

import type { BroadcastOptions } from "socket.io-adapter";
import type { Call, Delivery } from "./messages.ts";

/** What a session has had before its move: see `Session`. */
interface Moved {
  readonly positions: ReadonlyMap<string, number>;
  readonly behind: ReadonlySet<string>;
}

export function optionsOf({ data: { opts } }: Call): BroadcastOptions {
  const { flags = {} } = opts;
  return { rooms: new Set(opts.rooms), except: new Set(opts.except), flags } as BroadcastOptions;
}

/**
 * Whether a client was connected when the call was made, and has not had the call on another server.
 * @param since when the client connected
 */
export function concerns({ at, source, isRepeated }: Delivery, since: number, session: Moved | undefined): boolean {
  if (at < since) return false;
  if (!source) return true;
  if (isRepeated && !session?.behind.has(source.id)) return false;
  return source.seq > (session?.positions.get(source.id) ?? 0);
}
