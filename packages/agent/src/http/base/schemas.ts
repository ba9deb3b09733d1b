/** Makes the schemas that validate and document HTTP messages from the shapes of operations. */
import * as v from "valibot";
import { partsOf, type Shape } from "../../operations/shape.ts";
import { described, switchParameter, whole } from "./describe.ts";

/** The schemas with a name that have been made so far. */
export const NAMED_SCHEMAS: Record<string, v.GenericSchema> = {};

/** In a query string, all values are texts. */
type ValueSource = "json" | "query";

export function schemaOf(shape: Shape, source: ValueSource = "json"): v.GenericSchema {
  const { name, description, isOptional } = shape;
  const plain = name === undefined ? plainSchema(shape, source) : (NAMED_SCHEMAS[name] ??= plainSchema(shape, source));
  const about = (schema: v.GenericSchema) => (description === undefined ? schema : described(description, schema));
  if (!isOptional) return about(plain);
  const fallback = shape.missing();
  // The document describes the text of a parameter, and ignores everything after its conversion.
  if (source === "query") return about(v.optional(plain, fallback === undefined ? undefined : String(fallback)));
  return v.optional(about(plain), fallback);
}

export function entriesOf(parts: ReturnType<typeof partsOf>, source: ValueSource = "json"): v.ObjectEntries {
  return Object.fromEntries(parts.map(([key, shape]) => [key, schemaOf(shape, source)]));
}

function plainSchema({ type }: Shape, source: ValueSource): v.GenericSchema {
  const numeric = (schema: v.GenericSchema<number>) =>
    source === "query" ? v.pipe(v.string(), v.nonEmpty(), v.transform(Number), schema) : schema;
  switch (type.kind) {
    case "text":
      return v.string();
    case "base64":
      return v.pipe(v.string(), v.base64());
    case "flag":
      return source === "query" ? switchParameter : v.boolean();
    case "true":
      return v.literal(true);
    case "number":
      return numeric(v.number());
    case "whole":
      return numeric(whole);
    case "positive":
      return numeric(v.pipe(v.number(), v.integer(), v.minValue(1)));
    case "safe":
      return numeric(v.pipe(v.number(), v.safeInteger()));
    case "choice":
      return v.picklist(type.words);
    case "list":
      return v.array(schemaOf(type.of, source));
    case "nullable":
      return v.nullable(schemaOf(type.of));
    case "struct":
      return v.object(entriesOf(partsOf(type.fields, "http")));
    default:
      return v.unknown();
  }
}
