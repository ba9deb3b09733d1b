/** Selects the clients that a call concerns. */

import type { Adapter, BroadcastOptions } from "socket.io-adapter";
import type { Call, Delivery } from "./messages.ts";

/** What a session has had before its move: see `Session`. */
interface Moved {
  readonly positions: ReadonlyMap<string, number>;
  readonly behind: ReadonlySet<string>;
}

/** Socket.IO's adapter selects clients with this method, which its declarations make private. */
export type Selecting<T> = { apply(options: BroadcastOptions, callback: (client: T) => void): void };

export function select<T>(adapter: Adapter, options: BroadcastOptions): T[] {
  const selected: T[] = [];
  (adapter as unknown as Selecting<T>).apply(options, (client) => selected.push(client));
  return selected;
}

export function optionsOf({ rooms, except, flags }: Call): BroadcastOptions {
  return { rooms: new Set(rooms), except: new Set(except), flags };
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
