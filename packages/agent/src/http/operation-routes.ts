/** Makes the HTTP routes of the features from their tables of operations. */

import * as v from "valibot";
import { contextOf } from "../operations/host.ts";
import type { Download, EventStream, HttpRoute, Operation, OperationTable } from "../operations/operation.ts";
import { type Fields, joined, partsOf } from "../operations/shape.ts";
import type { Method, Route, RouteRequest } from "./base/route.ts";
import { entriesOf, schemaOf } from "./base/schemas.ts";

export function operationRoutes({ operations }: OperationTable): Route[] {
  return Object.values(operations).flatMap((entry) =>
    "http" in entry && entry.http ? routeOf(entry, entry.http) : [],
  );
}

function routeOf(entry: Operation | EventStream | Download, http: HttpRoute): Route {
  const { input = {} } = entry;
  const route = requestOf(input, http);
  const argumentsOf = ({ host, signal, params, query, body }: RouteRequest<object, object>) =>
    [contextOf(host, signal), joined(input, "http", { ...query, ...body, ...params })] as const;
  if ("content" in entry) return { ...route, content: (request) => entry.content(...argumentsOf(request)) };
  if ("stream" in entry) {
    const events = Object.fromEntries(Object.entries(entry.events).map(([name, data]) => [name, schemaOf(data)]));
    return {
      ...route,
      events,
      stream: (request, to) => entry.stream(...argumentsOf(request), to, request.lastEventId),
    };
  }
  return {
    ...route,
    ...(entry.output && { answer: schemaOf(entry.output) }),
    async run(request) {
      const [context, given] = argumentsOf(request);
      const output = await entry.run(context, given);
      const refusal = entry.http?.refuse?.(output, given);
      if (refusal !== undefined) throw refusal;
      return entry.output?.json(output);
    },
  };
}

/** Divides the fields of an input among the path, the query string and the body. */
function requestOf(input: Fields, { route, summary, hasScopeInBody }: HttpRoute): Route {
  const [method, path] = route.split(" ") as [Method, string];
  const all = partsOf(input, "http");
  const [bytesField] = all.find(([, { type }]) => type.kind === "octets") ?? [];
  const parts = all.filter(([key]) => !path.includes(`{${key}}`) && key !== bytesField);
  const hasJson = method !== "GET" && method !== "DELETE" && bytesField === undefined;
  const body = parts.filter(([key]) => hasJson && (key !== "scope" || hasScopeInBody));
  const query = parts.filter((part) => !body.includes(part));
  const schema = v.strictObject(entriesOf(body));
  // The parts of a compound field are optional, but the field is not.
  const isOptional = body.every(([key, shape]) => shape.isOptional && input[key] === shape);
  return {
    method,
    path,
    summary,
    ...(bytesField && { bytesField }),
    ...(query.length > 0 && { query: v.object(entriesOf(query, "query")) }),
    ...(body.length > 0 && { body: isOptional ? v.optional(schema, {}) : schema }),
  };
}
