/** Adds descriptions to schemas. They appear in the OpenAPI document and in the types of the client. */
import * as v from "valibot";

/** The schema with a description: a phrase or sentence. */
export function described<S extends v.GenericSchema>(description: string, schema: S) {
  return v.pipe(schema, v.description<v.InferOutput<S>, string>(description));
}

/**
 * An object with values of one kind under any names. `v.record` leaves out the names `constructor` and `prototype`, so it gets each name
 * with a letter before it.
 */
export function valuesByName<S extends v.GenericSchema>(
  value: S,
): v.RecordSchema<v.StringSchema<undefined>, S, undefined> {
  const schema = v.record(v.string(), value);
  const run = schema["~run"].bind(schema);
  const renamed = (input: unknown, rename: (name: string) => string): unknown =>
    typeof input === "object" && input !== null && !Array.isArray(input)
      ? Object.fromEntries(Object.entries(input).map(([name, one]) => [rename(name), one]))
      : input;
  const runRenamed: typeof run = (dataset, config) => {
    const result = run({ value: renamed(dataset.value, (name) => `_${name}`) }, config);
    for (const { path } of result.issues ?? []) {
      const [item] = path ?? [];
      if (item) Object.assign(item, { key: String(item.key).slice(1) });
    }
    result.value = renamed(result.value, (name) => name.slice(1)) as typeof result.value;
    return result;
  };
  return Object.assign(schema, { "~run": runRenamed });
}

/** A text with a description. */
export const text = (description: string) => described(description, v.string());

/** A whole number. Generated clients read it into an integer type. */
export const whole = v.pipe(v.number(), v.integer());

/** A whole number with a description. */
export const integer = (description: string) => described(description, whole);

/** A number that can have a fraction, with a description. */
export const number = (description: string) => described(description, v.number());

/** `true` or `false` in a query string. */
export const switchParameter = v.pipe(
  v.picklist(["true", "false"], "must be true or false"),
  v.transform((word) => word === "true"),
);
