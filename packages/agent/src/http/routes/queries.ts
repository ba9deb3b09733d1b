/** Routes for queries: asking members, answering a query of another member, and the test of reachability. */
import * as v from "valibot";
import { isReservedQuery } from "../../rpc/commands/event-commands.ts";
import { described, integer, text, valuesByName, whole } from "../base/describe.ts";
import { payloadBytes, payloadEntries, payloadJson } from "../base/json.ts";
import { scopeField } from "../base/parameters.ts";
import { HttpProblem } from "../base/problem.ts";
import { emptyRoute, jsonRoute, type Route, streamRoute } from "../base/route.ts";

const count = (from: number, to: number) => v.pipe(v.number(), v.integer(), v.minValue(from), v.maxValue(to));

export const QUERY_ROUTES: readonly Route[] = [
  streamRoute({
    method: "POST",
    path: "/v1/queries",
    summary:
      "Sends a query to the members, and streams their answers until all have answered or the deadline has passed.",
    body: v.strictObject({
      name: v.string(),
      ...payloadEntries,
      members: v.optional(
        described(
          "Only members with these names.",
          v.pipe(v.array(v.string()), v.minLength(1, "must contain at least one name")),
        ),
      ),
      tags: v.optional(described("Only members whose tags match: tag to RE2 pattern.", valuesByName(v.string())), {}),
      timeoutMs: v.optional(
        described("Time until the deadline. Default: by the size of the pool, as in Serf.", count(1, 86_400_000)),
      ),
      relayFactor: v.optional(described("Number of other members that also forward each answer.", count(0, 255)), 0),
      scope: scopeField,
    }),
    events: {
      started: v.object({ deadline: v.string() }),
      ack: v.object({ from: text("The member that has received the query.") }),
      answer: v.object({ from: v.string(), ...payloadEntries }),
      done: v.object({ acks: whole, answers: whole }),
    },
    async stream({ host: { node }, body, signal }, stream) {
      const { name, members, tags, timeoutMs, relayFactor, scope, payload, payloadBase64 } = body;
      const bytes = payloadBytes({ payload, payloadBase64 });
      if (isReservedQuery({ name, payload: bytes })) {
        throw new HttpProblem(400, "BAD_REQUEST", "name must not start with the reserved prefix _serf_");
      }
      const call = node.query(name, bytes, {
        filterTags: tags,
        relayFactor,
        scope,
        endEarly: true,
        signal,
        ...(members === undefined ? {} : { filterNodes: members }),
        ...(timeoutMs === undefined ? {} : { timeoutMs }),
      });
      const { deadline } = await call.started;
      await stream.send("started", { deadline: deadline.toISOString() });
      let answers = 0;
      for await (const record of call.records()) {
        if (record.type === "ack") await stream.send("ack", { from: record.from });
        else {
          answers++;
          await stream.send("answer", { from: record.from, ...payloadJson(record.payload) });
        }
      }
      await stream.send("done", { acks: call.acks.size, answers });
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/queries/{id}/answer",
    summary: "Answers a query that this agent has received. Take the id from the `query` event of `GET /v1/events`.",
    body: v.strictObject(payloadEntries),
    async run({ events, params: { id = "" }, body }) {
      const query = events.query(id);
      if (query === undefined) {
        throw new HttpProblem(404, "UNKNOWN_QUERY", `no pending query has the id "${id}"`);
      }
      await query.respond(payloadBytes(body));
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/reachability",
    summary: "Pings all members by gossip, and compares the responders with the members listed as alive.",
    answer: v.object({
      answered: integer("Number of members that have answered."),
      silent: described("Names of members that are listed as alive and have not answered.", v.array(v.string())),
      unexpected: described("Names of members that have answered and are not listed as alive.", v.array(v.string())),
    }),
    async run({ host: { node }, signal }) {
      const alive = new Set(node.members().flatMap(({ name, status }) => (status === "alive" ? [name] : [])));
      const call = node.query("_serf_ping", undefined, { endEarly: true, signal });
      for await (const _ of call.records());
      const { acks } = call;
      return {
        answered: acks.size,
        silent: [...alive].filter((name) => !acks.has(name)).sort(),
        unexpected: [...acks].filter((name) => !alive.has(name)).sort(),
      };
    },
  }),
];
