/** Routes for replicated state: the keys of each member, and the keys that all members share. */

import { described, text } from "@hearsay/agent/http/base/describe";
import type { EventStream } from "@hearsay/agent/http/base/event-stream";
import { stateValue, valueEntries, valueJson } from "@hearsay/agent/http/base/json";
import { missedSchema, prefixParameter, scopeParameter, switchParameter } from "@hearsay/agent/http/base/parameters";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import {
  emptyRoute,
  jsonRoute,
  type QuerySchema,
  type Route,
  type RouteRequest,
  streamRoute,
} from "@hearsay/agent/http/base/route";
import type { HearsayNode, Scope, SharedChange, StateChange, Watched } from "@hearsay/node";
import * as v from "valibot";
import type { StateRecord } from "./state-messages.ts";
import { isUnknownMember, type ListRequest, readPage, recordOf, recordsAfter } from "./state-records.ts";

type Place = Pick<ListRequest, "shared" | "member" | "scope">;

const sharedIn = (scope: Scope): Place => ({ shared: true, member: "", scope });
const ofMember = (member = ""): Place => ({ shared: false, member });

// ---- one key

export const stateEntrySchema = v.object({
  member: text("The member whose key it is. No other member writes it."),
  key: v.string(),
  ...valueEntries,
});
export const sharedEntrySchema = v.object({
  key: v.string(),
  ...valueEntries,
  writer: text("The member that wrote the value."),
  time: text("Time of the write by the clock of its writer, in ISO 8601."),
});

const keyJson = ({ member, key, value }: StateRecord): v.InferOutput<typeof stateEntrySchema> => ({
  ...{ member, key },
  ...valueJson(value),
});
const sharedJson = ({ member, key, value, time }: StateRecord): v.InferOutput<typeof sharedEntrySchema> => ({
  key,
  ...valueJson(value),
  ...{ writer: member, time: time!.toISOString() },
});

function find(node: HearsayNode, place: Place, key: string): StateRecord {
  refuseUnknownMember(node, place);
  const record = recordOf(node, { ...place, key });
  if (record === undefined) throw unknownKey(key);
  return record;
}

function refuseUnknownMember(node: HearsayNode, place: Place): void {
  if (isUnknownMember(node, place)) {
    throw new HttpProblem(404, "UNKNOWN_MEMBER", `no member is called "${place.member}"`);
  }
}

const unknownKey = (key: string) => new HttpProblem(404, "UNKNOWN_KEY", `no key is called "${key}"`);

const written = v.strictObject({
  ...valueEntries,
  ttlMs: v.optional(
    described("Time until the key is deleted on all members.", v.pipe(v.number(), v.integer(), v.minValue(1))),
  ),
});

/** PUT and DELETE for a key. */
function writeRoutes<Q extends QuerySchema>(
  path: string,
  what: string,
  query: Q,
  mapOf: (node: HearsayNode) => HearsayNode["state" | "shared"],
) {
  return [
    emptyRoute({
      method: "PUT",
      path,
      summary: `Writes ${what}.`,
      query,
      body: written,
      async run({ host: { node }, params: { key = "" }, query: scope, body: { ttlMs, ...value }, signal }) {
        const options = { ...scope, signal, ...(ttlMs === undefined ? {} : { ttl: ttlMs }) };
        await mapOf(node).set(key, stateValue(value), options);
      },
    }),
    emptyRoute({
      method: "DELETE",
      path,
      summary: `Deletes ${what}.`,
      query,
      async run({ host: { node }, params: { key = "" }, query: scope, signal }) {
        if (!(await mapOf(node).delete(key, { ...scope, signal }))) throw unknownKey(key);
      },
    }),
  ];
}

// ---- lists

const next = v.optional(text("Value of the parameter `after` for the next page. Missing on the last page."));
const afterPage = v.optional(text("`next` of the previous page."), "");

async function page<T>(
  node: HearsayNode,
  place: Place,
  prefix: string,
  after: string,
  json: (record: StateRecord) => T,
) {
  refuseUnknownMember(node, place);
  const [afterMember, afterKey] = pageStart(after);
  let last: StateRecord | undefined;
  const { items, more } = await readPage(recordsAfter(node, { ...place, prefix, afterMember, afterKey }), (record) => {
    const item = json(record);
    last = record;
    return { item, size: JSON.stringify(item).length };
  });
  if (!more || last === undefined) return { entries: items };
  return { entries: items, next: Buffer.from(JSON.stringify([last.member, last.key])).toString("base64url") };
}

function pageStart(after: string): readonly [member: string, key: string] {
  if (after === "") return ["", ""];
  try {
    return v.parse(v.tuple([v.string(), v.string()]), JSON.parse(Buffer.from(after, "base64url").toString()));
  } catch {
    throw new HttpProblem(400, "BAD_REQUEST", `after: "${after}" is not the \`next\` of a page`);
  }
}

// ---- changes

const time = text("When this agent received the change, in ISO 8601.");
const initial = described("First send the existing keys.", v.optional(switchParameter, "false"));

/**
 * Streams changes. Where some are missing, because the client read too slowly or has connected again, the client gets the event
 * `missed` and then all keys.
 */
async function watch<C extends Watched<StateChange> | Watched<SharedChange>>(
  { lastEventId, signal }: Pick<RouteRequest<never, never>, "lastEventId" | "signal">,
  stream: EventStream,
  isInitial: boolean,
  open: (options: { readonly initial: boolean; readonly signal: AbortSignal }) => AsyncIterable<C>,
  json: (change: C) => object | undefined,
): Promise<void> {
  // Any id makes clients send it when they connect again.
  stream.position = () => "0";
  let missed = lastEventId === undefined ? "" : "the connection was interrupted";
  while (!signal.aborted) {
    const changes = open({ initial: isInitial || missed !== "", signal });
    stream.open();
    if (missed !== "") await stream.send("missed", { reason: `${missed}; all keys follow` });
    missed = "";
    for await (const change of changes) {
      if (change.dropped > 0) {
        missed = `${change.dropped} changes: the client reads too slowly`;
        break;
      }
      const data = json(change);
      if (data !== undefined) await stream.send(change.after === undefined ? "delete" : "set", data);
    }
    if (missed === "") return;
  }
}

const changed = ({ key, after, time: at }: StateChange | SharedChange) => ({
  key,
  ...(after === undefined ? {} : valueJson(after)),
  time: at.toISOString(),
});

export const STATE_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/state",
    summary: "The keys of all members, or of one, in pages of up to 1 MiB.",
    query: v.object({
      member: v.optional(text("Only the keys of this member.")),
      prefix: prefixParameter,
      after: afterPage,
    }),
    answer: v.object({ entries: v.array(stateEntrySchema), next }),
    run: ({ host: { node }, query: { member, prefix, after } }) => page(node, ofMember(member), prefix, after, keyJson),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/state/{key}",
    summary: "One of the agent's own keys, or a key of another member.",
    query: v.object({ member: v.optional(text("The member whose key it is. Default: the agent.")) }),
    answer: stateEntrySchema,
    run: ({ host: { node }, params: { key = "" }, query: { member } }) => keyJson(find(node, ofMember(member), key)),
  }),
  ...writeRoutes("/v1/state/{key}", "one of the agent's own keys", v.object({}), ({ state }) => state),
  streamRoute({
    method: "GET",
    path: "/v1/state-changes",
    summary: "Changes of the keys of all members, or of one, as they arrive.",
    query: v.object({ member: v.optional(text("Only the keys of this member.")), prefix: prefixParameter, initial }),
    events: {
      set: v.object({ member: v.string(), key: v.string(), ...valueEntries, time }),
      delete: v.object({ member: v.string(), key: v.string(), time }),
      missed: missedSchema,
    },
    async stream({ host: { node }, query, ...request }, stream) {
      await watch(
        ...([request, stream, query.initial] as const),
        (options) => node.state.watch(query.prefix, options),
        (change) =>
          query.member === undefined || query.member === change.member
            ? { member: change.member, ...changed(change) }
            : undefined,
      );
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/shared",
    summary: "The keys that all members share, in pages of up to 1 MiB.",
    query: v.object({ prefix: prefixParameter, after: afterPage, scope: scopeParameter }),
    answer: v.object({ entries: v.array(sharedEntrySchema), next }),
    run: ({ host: { node }, query: { prefix, after, scope } }) =>
      page(node, sharedIn(scope), prefix, after, sharedJson),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/shared/{key}",
    summary: "One of the shared keys.",
    query: v.object({ scope: scopeParameter }),
    answer: sharedEntrySchema,
    run: ({ host: { node }, params: { key = "" }, query: { scope } }) => sharedJson(find(node, sharedIn(scope), key)),
  }),
  ...writeRoutes(
    "/v1/shared/{key}",
    "one of the shared keys",
    v.object({ scope: scopeParameter }),
    ({ shared }) => shared,
  ),
  streamRoute({
    method: "GET",
    path: "/v1/shared-changes",
    summary: "Changes of the shared keys, as they arrive.",
    query: v.object({ prefix: prefixParameter, initial, scope: scopeParameter }),
    events: {
      set: v.object({ key: v.string(), ...valueEntries, writer: v.string(), time }),
      delete: v.object({ key: v.string(), writer: v.string(), time }),
      missed: missedSchema,
    },
    async stream({ host: { node }, query, ...request }, stream) {
      await watch(
        ...([request, stream, query.initial] as const),
        (options) => node.shared.watch(query.prefix, { ...options, scope: query.scope }),
        (change) => ({ writer: change.writer, ...changed(change) }),
      );
    },
  }),
];
