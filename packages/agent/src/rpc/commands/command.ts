/** An RPC command, and the parts of a client connection that it can use. */

import type { RpcHost } from "../../operations/host.ts";
import type { Answer } from "../messages/answer.ts";
import type { ClientStreams } from "../streams/client-streams.ts";
import type { OpenQueries } from "../streams/open-queries.ts";
import type { OpenWatches } from "../streams/open-watches.ts";

export interface CommandContext {
  readonly host: RpcHost;
  readonly streams: ClientStreams;
  readonly queries: OpenQueries;
  readonly watches: OpenWatches;
  /** Aborted when the client has disconnected. */
  readonly gone: AbortSignal;
  handshaken: boolean;
  /** Returns whether the token is correct. If so, all later requests of the connection are authenticated. */
  authenticate(token: string): boolean;
  /** Ends the stream, the monitor, the watch and the queries with this sequence number, if they exist. */
  stop(seq: bigint): void;
}

export interface Command {
  readonly hasBody: boolean;
  /** `handshake`: allowed before the handshake. Both values: allowed before authentication. */
  readonly open?: "handshake" | "auth";
  /** `body` is empty for a command without one. Throws RefusedRequest for an invalid body. */
  run(session: CommandContext, body: Uint8Array, seq: bigint): Answer | Promise<Answer>;
}
