/** Reads and validates the query string and the body of a request by the schemas of its route. */
import type { IncomingMessage } from "node:http";
import * as v from "valibot";
import { roundedInteger } from "../rounded-integer.ts";
import { oneLine } from "../rpc/commands/join-error.ts";
import { HttpProblem } from "./base/problem.ts";
import type { QuerySchema } from "./base/route.ts";

/** Largest body. The largest value of replicated state fits, also in base64. */
const MAX_BODY_BYTES = 1024 * 1024;

const NO_BYTES = Buffer.alloc(0);
const utf8 = new TextDecoder("utf-8", { fatal: true });

/** @throws HttpProblem */
export function readQuery(text: URLSearchParams, schema: QuerySchema | undefined): unknown {
  const entries = schema?.entries ?? {};
  const values: Record<string, unknown> = {};
  for (const key of text.keys()) {
    if (!Object.hasOwn(entries, key)) throw unknownName("parameter", key, entries);
    const all = text.getAll(key);
    const isRepeatable = isList(entries[key]);
    if (!isRepeatable && all.length > 1)
      throw new HttpProblem(400, "BAD_REQUEST", `${key} must not be specified more than once`);
    values[key] = isRepeatable ? all : all[0];
  }
  return schema === undefined ? values : checked(schema, values);
}

/** @throws HttpProblem */
export async function readBody(request: IncomingMessage, schema: v.GenericSchema | undefined): Promise<unknown> {
  // Some routes without a body need no token, so no part of a body is kept in memory for them.
  const bytes = hasBody(request) ? await readBytes(request, schema ? MAX_BODY_BYTES : 0) : NO_BYTES;
  if (bytes !== undefined) return schema && checked(schema, bytes.length === 0 ? undefined : parsed(bytes));
  if (schema === undefined) throw new HttpProblem(400, "BAD_REQUEST", "this route does not accept a request body");
  throw new HttpProblem(413, "BODY_TOO_LARGE", `the body is larger than ${MAX_BODY_BYTES} bytes`);
}

/** The body as it arrives. It ends with an error if the client has not sent all of it. @throws HttpProblem */
export function bodyBytes(request: IncomingMessage): AsyncIterable<Uint8Array> {
  if (!hasBody(request)) throw new HttpProblem(400, "BAD_REQUEST", "this route requires a request body");
  // A part of the content, or a compressed form, would be taken for the whole (RFC 9110, section 14.5).
  const { "content-range": range, "content-encoding": coding = "identity" } = request.headers;
  if (range !== undefined || coding !== "identity")
    throw new HttpProblem(
      400,
      "BAD_REQUEST",
      "Content-Range and Content-Encoding are not supported; send the whole body uncompressed",
    );
  return request.iterator({ destroyOnReturn: false });
}

const hasBody = ({ headers }: IncomingMessage) => "content-length" in headers || "transfer-encoding" in headers;

function parsed(bytes: Buffer): unknown {
  let text: string;
  let value: unknown;
  try {
    text = utf8.decode(bytes);
    value = JSON.parse(text);
  } catch (error) {
    throw new HttpProblem(400, "BAD_JSON", `the body is not valid UTF-8 JSON: ${oneLine((error as Error).message)}`);
  }
  const rounded = roundedInteger(text);
  if (rounded !== undefined) throw new HttpProblem(400, "BAD_REQUEST", rounded);
  // For the schemas, an array is an object whose keys are numbers.
  if (Array.isArray(value)) throw new HttpProblem(400, "BAD_REQUEST", "the body must be a JSON object, not an array");
  return value;
}

/** Resolves to undefined if the body is too large. The rest is then discarded as it arrives, so that the client gets the answer. */
function readBytes(request: IncomingMessage, limit: number): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    if (request.destroyed) throw request.errored;
    const parts: Buffer[] = [];
    let length = Number(request.headers["content-length"] ?? 0) > limit ? Number.POSITIVE_INFINITY : 0;
    request.on("data", (part: Buffer) => {
      length += part.length;
      if (length > limit) resolve(undefined);
      else parts.push(part);
    });
    request.on("end", () => resolve(Buffer.concat(parts))).on("error", reject);
  });
}

function checked(schema: v.GenericSchema, value: unknown): unknown {
  const { success, output, issues } = v.safeParse(schema, value, { abortEarly: true });
  if (success) return output;
  if (value === undefined)
    throw new HttpProblem(400, "BAD_REQUEST", "this route requires a JSON object as the request body");
  const [issue] = issues;
  const path = v.getDotPath(issue);
  if (issue.expected === "never" && issue.path?.length === 1)
    throw unknownName("field", String(path), fieldsOf(schema));
  throw new HttpProblem(400, "BAD_REQUEST", `${path === null ? "" : `${path}: `}${issue.message}`);
}

function unknownName(kind: "parameter" | "field", name: string, known: object): HttpProblem {
  const names = Object.keys(known).join(", ") || "none";
  return new HttpProblem(400, "BAD_REQUEST", `unknown ${kind} "${name}"; this route accepts ${names}`);
}

function fieldsOf(schema: unknown): object {
  const { entries = {}, wrapped } = schema as { readonly entries?: object; readonly wrapped?: unknown };
  return wrapped === undefined ? entries : fieldsOf(wrapped);
}

function isList(schema: unknown): boolean {
  const { type, wrapped } = schema as { readonly type: string; readonly wrapped?: unknown };
  return type === "array" || (wrapped !== undefined && isList(wrapped));
}
