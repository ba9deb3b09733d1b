/** Checks for the JSON values of roll-outs, which come from other members and from files. */

/** The unchecked fields of a value that should be a `T`. A value that is not an object has none. */
export const fieldsOf = <T>(value: unknown): Partial<Record<keyof T, unknown>> => Object(value);

export const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;
