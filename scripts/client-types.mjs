// @ts-check
/** Writes the types of the routes for `hearsay/client` from the OpenAPI document. Knows the forms of schemas that the routes use. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./bootstrap.mjs";

/**
 * @typedef {object} Schema
 * @property {string} [$ref]
 * @property {string | undefined} [description]
 * @property {unknown} [const]
 * @property {readonly unknown[]} [enum]
 * @property {string} [type]
 * @property {Schema} [items]
 * @property {Record<string, Schema>} [properties]
 * @property {readonly string[]} [required]
 * @property {Schema | boolean} [additionalProperties]
 * @property {readonly Schema[]} [anyOf]
 * @property {readonly Schema[]} [oneOf]
 *
 * @typedef {{ schema: Schema, required: boolean }} Part
 * @typedef {{ name: string, in: string, required?: true, description?: string, schema: Schema }} Parameter
 * @typedef {Record<string, { schema: Schema }>} Content
 * @typedef {object} Operation
 * @property {string} summary
 * @property {Parameter[]} [parameters]
 * @property {{ required: boolean, content: Content }} [requestBody]
 * @property {Record<string, { content?: Content }>} responses
 */

/** @param {string} path below packages/ */
const compiled = (path) => import(pathToFileURL(join(root, "packages", path)).href);

/** TypeScript declarations. The packages must be compiled. */
export async function clientTypes() {
  const { program } = await compiled("hearsay/dist/command-line.js");
  const { loadOperations } = await compiled("agent/dist/agent/feature.js");
  const { allRoutes } = await compiled("agent/dist/http/all-routes.js");
  const { exactOpenApi } = await compiled("agent/dist/http/openapi.js");
  /** @type {{ components: { schemas: Record<string, Schema> }, paths: Record<string, Record<string, Operation>> }} */
  const { components, paths } = exactOpenApi(allRoutes(await loadOperations(program)));
  const definitions = Object.entries(components.schemas).map(
    ([name, schema]) =>
      `/** The schema \`${name}\` of the HTTP API. */\nexport interface ${name} ${typeOf(schema, "")}\n`,
  );
  const routes = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { summary, parameters = [], requestBody, responses }]) => {
      const { content = {} } = responses[200] ?? {};
      const body = requestBody && partOf(requestBody.content, "application/");
      const parts = object({
        params: parametersOf(parameters.filter((each) => each.in === "path")),
        query: parametersOf(parameters.filter((each) => each.in === "query")),
        body: body && { ...body, required: requestBody.required },
        answer: partOf(content, "application/", "text/plain"),
        events: partOf(content, "text/event-stream"),
      });
      return `${comment(summary, "  ")}  readonly "${method.toUpperCase()} ${path}": ${typeOf(parts, "  ")};\n`;
    }),
  );
  return `${definitions.join("")}/** The input and the answer of each route, by method and path. */\nexport interface Routes {\n${routes.join("")}}\n`;
}

/** @param {Record<string, Part | undefined>} parts
 *  @returns {Schema} */
function object(parts) {
  const found = Object.entries(parts).flatMap(([name, part]) => (part === undefined ? [] : [{ name, ...part }]));
  return {
    type: "object",
    properties: Object.fromEntries(found.map(({ name, schema }) => [name, schema])),
    required: found.filter(({ required }) => required).map(({ name }) => name),
  };
}

/** @param {readonly Parameter[]} parameters
 *  @returns {Part | undefined} */
function parametersOf(parameters) {
  if (parameters.length === 0) return undefined;
  const parts = parameters.map(({ name, required = false, description, schema }) => [
    name,
    { schema: { description, ...schema }, required },
  ]);
  return { schema: object(Object.fromEntries(parts)), required: parameters.some(({ required }) => required) };
}

/** The client has bytes as a `Blob`.
 *  @param {Content} content
 *  @param {string[]} types beginnings of media types
 *  @returns {Part | undefined} */
function partOf(content, ...types) {
  const type = Object.keys(content).find((one) => types.some((wanted) => one.startsWith(wanted)));
  if (type === undefined) return undefined;
  return { schema: type === "application/octet-stream" ? { $ref: "Blob" } : content[type].schema, required: true };
}

/** @param {string | undefined} text
 *  @param {string} indent */
const comment = (text, indent) => (text ? `${indent}/** ${text} */\n` : "");

/** @param {Schema} schema
 *  @param {string} indent
 *  @returns {string} */
function typeOf(schema, indent) {
  const { $ref, const: constant, enum: words, items, properties, required = [], additionalProperties } = schema;
  const options = schema.anyOf ?? schema.oneOf;
  if ($ref !== undefined) return $ref.slice($ref.lastIndexOf("/") + 1);
  if (constant !== undefined) return JSON.stringify(constant);
  if (words !== undefined) return words.map((word) => JSON.stringify(word)).join(" | ");
  if (options !== undefined) return options.map((option) => typeOf(option, indent)).join(" | ");
  if (items !== undefined) {
    const item = typeOf(items, indent);
    return `readonly ${item.includes(" | ") && !item.startsWith("{") ? `(${item})` : item}[]`;
  }
  if (properties === undefined && typeof additionalProperties === "object") {
    return `Readonly<Record<string, ${typeOf(additionalProperties, indent)}>>`;
  }
  if (schema.type !== "object") return schema.type === "integer" ? "number" : (schema.type ?? "unknown");
  const inner = `${indent}  `;
  const lines = Object.entries(properties ?? {}).map(([name, property]) => {
    const key = /^\w+$/.test(name) ? name : JSON.stringify(name);
    const mark = required.includes(name) ? "" : "?";
    return `${comment(property.description, inner)}${inner}readonly ${key}${mark}: ${typeOf(property, inner)};\n`;
  });
  if (typeof additionalProperties === "object") lines.push(`${inner}readonly [field: string]: unknown;\n`);
  return lines.length === 0 ? "Record<never, never>" : `{\n${lines.join("")}${indent}}`;
}
