/**
 * Makes the OpenAPI document from the descriptions of the routes. OpenAPI 3.1 has no form
 * for server-sent events: the schema of a stream describes one event as an object.
 */

import { type ConversionConfig, type JsonSchema, toJsonSchema, toJsonSchemaDefs } from "@valibot/to-json-schema";
import { type GenericSchema, object } from "valibot";
import { VERSION } from "../version.ts";
import { explanationSchema, memberSchema } from "./base/json.ts";
import { problemSchema } from "./base/problem.ts";
import type { QuerySchema, Route } from "./base/route.ts";
import { NAMED_SCHEMAS } from "./base/schemas.ts";
import { keyChangeSchema } from "./routes/keys.ts";

/** Schemas with a name: those that several routes have. */
const namedSchemas = () => ({
  Member: memberSchema,
  Explanation: explanationSchema,
  KeyChange: keyChangeSchema,
  Problem: problemSchema,
  ...NAMED_SCHEMAS,
});

const config: ConversionConfig = {
  target: "draft-2020-12",
  overrideRef: ({ referenceId }) => refTo(referenceId),
};

const refTo = (name: string) => `#/components/schemas/${name}`;

interface Parameter {
  readonly name: string;
  readonly in: "path" | "query";
  readonly required?: true;
  readonly description?: string;
  readonly schema: JsonSchema;
}

export interface Operation {
  readonly summary: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly required: boolean; readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly description: string; readonly content?: Content }>>;
  readonly security?: readonly [];
}

/** By media type. */
type Content = Readonly<Record<string, { readonly schema: JsonSchema }>>;

const BYTES: Content = { "application/octet-stream": { schema: {} } };

type Document = ReturnType<typeof exactOpenApi>;

/** The document that the agent serves. */
export function openApi(routes: readonly Route[]): Document {
  return JSON.parse(JSON.stringify(exactOpenApi(routes)), (_, value: unknown) => forGenerators(value));
}

/**
 * Rewrites a schema for generators of clients. Without a format, oapi-codegen reads a number into 32 bits. For an optional
 * `const: true`, openapi-python-client writes code with a syntax error.
 */
function forGenerators(value: unknown): unknown {
  const { const: constant, ...schema } = (value ?? {}) as JsonSchema;
  if (typeof constant === "boolean") return { ...schema, type: "boolean" };
  if (typeof constant === "string") return { ...schema, type: "string", enum: [constant] };
  if (schema.type !== "integer" && schema.type !== "number") return value;
  return { ...(value as JsonSchema), format: schema.type === "integer" ? "int64" : "double" };
}

/** The document with the schemas as the routes have them. The types of `hearsay/client` are made of it. */
export function exactOpenApi(routes: readonly Route[]) {
  const paths: Record<string, Record<string, Operation>> = {};
  for (const route of routes) (paths[route.path] ??= {})[route.method.toLowerCase()] = operation(route);
  return {
    openapi: "3.1.0",
    info: {
      title: "Hearsay agent",
      version: VERSION,
      description: "Cluster membership, events, queries and replicated state over HTTP.",
    },
    security: [{ token: [] }],
    paths,
    components: {
      schemas: toJsonSchemaDefs(namedSchemas(), { ...config, typeMode: "output" }),
      securitySchemes: { token: { type: "http", scheme: "bearer" } },
    },
  };
}

function operation({ path, summary, query, body, bytesField, isPublic, ...answers }: Route): Operation {
  const parameters = [...pathParameters(path), ...(query === undefined ? [] : queryParameters(query))];
  return {
    summary,
    ...(parameters.length > 0 && { parameters }),
    ...(body !== undefined && {
      requestBody: {
        required: body.type !== "optional",
        content: { "application/json": { schema: schemaOf(body, "input") } },
      },
    }),
    ...(bytesField !== undefined && { requestBody: { required: true, content: BYTES } }),
    responses: { ...answer(answers), default: { description: "An error", content: json(problemSchema) } },
    ...(isPublic && { security: [] }),
  };
}

function pathParameters(path: string): Parameter[] {
  return [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => ({
    name: name!,
    in: "path",
    required: true,
    schema: { type: "string" },
  }));
}

function queryParameters(query: QuerySchema): Parameter[] {
  const { properties = {} } = schemaOf(query, "input");
  return Object.entries(properties).map(([name, property]) => {
    const { description, ...schema } = property as JsonSchema;
    return { name, in: "query", ...(description !== undefined && { description }), schema: asBoolean(schema) };
  });
}

/** `true` and `false` are texts in a query string. */
function asBoolean(schema: JsonSchema): JsonSchema {
  return String(schema.enum) === "true,false" ? { type: "boolean", default: false } : schema;
}

function answer({ method, answer: schema, textType, events, content }: Partial<Route>): Operation["responses"] {
  if (schema !== undefined) return { 200: { description: "The answer", content: json(schema) } };
  if (textType !== undefined) {
    return { 200: { description: "A text", content: { [textType]: { schema: { type: "string" } } } } };
  }
  if (content !== undefined) {
    return {
      200: { description: "The whole content", content: BYTES },
      206: { description: "A range", content: BYTES },
    };
  }
  if (events === undefined) return { 204: { description: "Done" } };
  const names = new Map<GenericSchema, string[]>([[problemSchema, ["problem"]]]);
  if (method === "GET") names.set(object({}), ["position"]);
  for (const [name, data] of Object.entries(events)) names.set(data, [...(names.get(data) ?? []), name]);
  const forms = [...names].map(([data, options]) => ({
    type: "object" as const,
    properties: { event: { enum: options }, id: { type: "string" as const }, data: schemaOf(data, "output") },
    required: ["event", "data"],
  }));
  return { 200: { description: "A stream of events", content: { "text/event-stream": { schema: { oneOf: forms } } } } };
}

function json(schema: GenericSchema): Content {
  return { "application/json": { schema: schemaOf(schema, "output") } };
}

function schemaOf(schema: GenericSchema, typeMode: "input" | "output"): JsonSchema {
  const [name] = Object.entries(namedSchemas()).find(([, definition]) => definition === schema) ?? [];
  if (name !== undefined) return { $ref: refTo(name) };
  // Converts all definitions each time. Requests refer to none.
  const definitions = typeMode === "input" ? {} : namedSchemas();
  const { $schema: _, $defs: __, ...rest } = toJsonSchema(schema, { ...config, typeMode, definitions });
  return rest;
}
