/**
 * The commands `event`, `query` and `respond` of Serf; `event-region` and `query-region` are for the members of all zones in the agent's
 * region, `event-all` and `query-all` for the members of all zones.
 */
import { onAbort } from "@hearsay/node/api/on-abort";
import type { Scope } from "@hearsay/node/api/serf-api";
import { RESPOND_WORDS, RPC_ERRORS, serfText } from "../messages/errors.ts";
import { decodeEvent, decodeQuery, decodeRespond } from "../messages/event-messages.ts";
import type { Command } from "./command.ts";

const RESERVED_PREFIX = "_serf_";
/** The only internal query of Serf that clients may send. Its acks show which members are reachable. */
const PING = "_serf_ping";

/** How long an event waits for space in the node's queue: ms. Serf's clients give up after 10 s. */
const EVENT_WAIT_MS = 8000;

/** `event` waits only while the queue is full. It ends with ABORTED when the time is up or the client disconnects. */
const EVENT_WORDS = {
  EVENT_QUEUE_FULL: RPC_ERRORS.eventQueueFull,
  ABORTED: RPC_ERRORS.eventQueueFull,
};

const eventCommand = (scope: Scope): Command => ({
  hasBody: true,
  async run({ host, gone }, body) {
    const { name, payload, coalesce } = decodeEvent(body);
    const waiting = new AbortController();
    const giveUp = () => waiting.abort();
    const stopListening = onAbort(gone, giveUp);
    const timer = setTimeout(giveUp, EVENT_WAIT_MS);
    const options = { coalesce, scope, signal: waiting.signal };
    try {
      await host.node.userEvent(name, payload.length === 0 ? undefined : payload, options);
      return {};
    } catch (error) {
      return { error: serfText(error, EVENT_WORDS) };
    } finally {
      clearTimeout(timer);
      stopListening();
    }
  },
});

const queryCommand = (scope: Scope): Command => ({
  hasBody: true,
  async run(session, body, seq) {
    const query = decodeQuery(body);
    if (isReservedQuery(query)) return { error: RPC_ERRORS.reservedQueryName };
    return session.queries.open(session.host.node, seq, query, scope);
  },
});

export const EVENT_COMMANDS: readonly (readonly [string, Command])[] = [
  ["event", eventCommand("zone")],
  // Not a field of `event`: agents that do not know the field would send the event to their own zone only.
  ["event-region", eventCommand("region")],
  ["event-all", eventCommand("all")],
  ["query", queryCommand("zone")],
  ["query-region", queryCommand("region")],
  ["query-all", queryCommand("all")],
  [
    "respond",
    {
      hasBody: true,
      async run({ streams }, body) {
        const { id, payload } = decodeRespond(body);
        const query = streams.pending.find(id);
        if (query === undefined) return { error: RPC_ERRORS.noPendingQuery };
        try {
          // The query keeps its ID until its deadline, so that a second response gets a different error than one to an unknown
          // ID.
          await query.respond(payload);
          return {};
        } catch (error) {
          return { error: RPC_ERRORS.respondPrefix + serfText(error, RESPOND_WORDS) };
        }
      },
    },
  ],
];

/** Whether clients may not send the query. An empty payload counts as none, as in Serf 0.9.4. */
export function isReservedQuery({ name, payload }: { readonly name: string; readonly payload: Uint8Array }): boolean {
  return name.startsWith(RESERVED_PREFIX) && (name !== PING || payload.length > 0);
}
