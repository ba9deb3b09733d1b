/** Routes for events: the stream of all events, and sending a user event. */

import * as v from "valibot";
import { afterEvent, missedEvent, type OperationTable } from "../../operations/operation.ts";
import { partsOf } from "../../operations/shape.ts";
import { described, integer, text } from "../base/describe.ts";
import { type EventFeed, MEMBER_EVENTS } from "../base/event-feed.ts";
import { memberSchema, payloadBytes, payloadEntries } from "../base/json.ts";
import { scopeField } from "../base/parameters.ts";
import { emptyRoute, type Route, streamRoute } from "../base/route.ts";
import { entriesOf, schemaOf } from "../base/schemas.ts";

/** Length from which on events are sent without waiting for further ones. */
const BATCH_LENGTH = 16 * 1024;

const time = text("When the agent received the event, in ISO 8601.");
const memberEvent = v.object({
  time,
  member: memberSchema,
  from: v.optional(text("Only in `member-suspect`: the member that reported the suspicion.")),
});

const eventsOf = (tables: readonly OperationTable[]) => ({
  ...Object.fromEntries(MEMBER_EVENTS.map((type) => [type, memberEvent])),
  "user-event": v.object({
    time,
    name: v.string(),
    ...payloadEntries,
    lTime: integer("Lamport time of the event."),
    zone: v.optional(text("Zone of the sender. Only in events that were also sent to other zones.")),
  }),
  ...Object.fromEntries(
    tables
      .flatMap(({ events = {} }) => Object.entries(events))
      .map(([type, { description, fields }]) => [
        type,
        described(description, v.object({ time, ...entriesOf(partsOf(fields, "http")) })),
      ]),
  ),
  query: v.object({
    time,
    id: text("Names the query in `POST /v1/queries/{id}/answer`."),
    name: v.string(),
    ...payloadEntries,
    from: text("The member that has sent the query."),
    deadline: text("Answers after this time are ignored."),
  }),
});

export const eventRoutes = (tables: readonly OperationTable[]): readonly Route[] => routesFor(eventsOf(tables));

const routesFor = (types: Readonly<Record<string, v.GenericSchema>>): readonly Route[] => [
  streamRoute({
    method: "GET",
    path: "/v1/events",
    summary: "Streams events as they happen. With `Last-Event-ID`, resumes after that event.",
    query: v.object({
      type: v.optional(
        described(
          "Only events of this type. May be repeated.",
          v.array(v.picklist(Object.keys(types), `must be one of ${Object.keys(types).join(", ")}`)),
        ),
        [],
      ),
      after: v.optional(text(afterEvent.description!)),
    }),
    events: { ...types, missed: schemaOf(missedEvent) },
    // An event stream needs little memory, because all of them read the same list.
    maxStreams: 768,
    async stream({ events, query: { type, after }, lastEventId, signal }, stream) {
      let { last, gap } = startOf(events, lastEventId ?? after);
      // No event has the id 0, so a client that is cut off before `missed` gets that event when it connects again.
      stream.position = () => (gap === undefined ? events.idOf(last) : "0");
      stream.open();
      while (!signal.aborted) {
        const missed = (events.after(last)?.number ?? last + 1) - last - 1;
        if (missed > 0) {
          gap ??= `${missed} events: the client is reading too slowly`;
          last += missed;
        }
        if (gap !== undefined) {
          await stream.send("missed", { reason: gap }, events.idOf(last));
          gap = undefined;
          continue;
        }
        let batch = "";
        for (let event = events.after(last); event && batch.length < BATCH_LENGTH; event = events.after(last)) {
          last = event.number;
          if (type.length === 0 || type.includes(event.type)) batch += event.text;
        }
        if (batch === "") await events.changed(signal);
        else await stream.write(batch);
      }
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/events",
    summary: "Sends a user event to all members.",
    body: v.strictObject({
      name: v.string(),
      ...payloadEntries,
      coalesce: v.optional(
        described("Only the latest event of this name matters, so members may skip earlier ones.", v.boolean()),
        false,
      ),
      scope: scopeField,
    }),
    async run({ host: { node }, body: { name, coalesce, scope, ...payload }, signal }) {
      await node.userEvent(name, payloadBytes(payload), { coalesce, scope, signal });
    },
  }),
];

/** The number after which a client continues, and why events may be missing there. */
function startOf(events: EventFeed, id: string | undefined): { last: number; gap?: string } {
  if (id === undefined) return { last: events.latest };
  const number = events.numberOf(id);
  if (number !== undefined) return { last: number };
  const first = events.after(0);
  return {
    last: first === undefined ? events.latest : first.number - 1,
    gap: "the agent was restarted, or the event id is unknown",
  };
}
