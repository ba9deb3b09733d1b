/**
 * Formats log lines as JSON, one object per line, with the field names and level numbers of pino, which log collectors support.
 * An error in the field `err` is written with its type, message, stack, causes and own fields.
 */
import { LOG_LEVELS, type LogLevel } from "./level.ts";

export interface LogRecord {
  readonly level: LogLevel;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** The component that writes the line. A field `component` takes precedence. */
  readonly component: string;
  readonly fields: object;
  readonly message: string;
}

/** Keys of the record itself. A field with such a name is written as `fields.NAME`, so that no key appears twice. */
const ownKeys: ReadonlySet<string> = new Set(["level", "time", "msg"]);

export function componentOf({ component, fields }: LogRecord): string {
  return "component" in fields && typeof fields.component === "string" ? fields.component : component;
}

/** The record as one line, including the line break. Never throws, whatever the fields contain. */
export function jsonRecord(record: LogRecord): string {
  const { level, time, fields, message } = record;
  const component = JSON.stringify(componentOf(record));
  let line = `{"level":${10 * (LOG_LEVELS.indexOf(level) + 1)},"time":${time},"component":${component}`;
  for (const [name, value] of Object.entries(fields)) {
    if (name === "component") continue;
    const key = ownKeys.has(name) ? `fields.${name}` : name;
    const text = encode(key === "err" ? errorFields(value) : value);
    if (text !== undefined) line += `,${JSON.stringify(key)}:${text}`;
  }
  return `${line},"msg":${JSON.stringify(message)}}\n`;
}

function encode(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return encodeUnusual(value);
  }
}

/** For circular values, big integers, which JSON lacks, and values that throw when they are read. */
function encodeUnusual(value: unknown): string | undefined {
  /** The objects that contain the current part, outermost first. */
  const outer: unknown[] = [];
  try {
    return JSON.stringify(value, function (this: unknown, _key, part: unknown) {
      if (typeof part === "bigint") return Number.isSafeInteger(Number(part)) ? Number(part) : String(part);
      if (typeof part !== "object" || part === null) return part;
      // `this` contains the part. Objects after it in the list are already complete.
      outer.length = outer.lastIndexOf(this) + 1;
      if (outer.includes(part)) return "[Circular]";
      outer.push(part);
      return part;
    });
  } catch (error) {
    return JSON.stringify(`[cannot be serialized: ${error instanceof Error ? error.message : "unknown error"}]`);
  }
}

interface ErrorLike {
  readonly message: string;
  readonly name?: string;
  readonly stack?: string;
  readonly cause?: unknown;
  readonly errors?: unknown;
}

function isErrorLike(value: unknown): value is ErrorLike {
  return typeof (value as ErrorLike | null | undefined)?.message === "string";
}

/**
 * The fields of an error, including message and stack, which JSON.stringify would omit. Other values are returned as they are.
 */
function errorFields(value: unknown, outer: readonly unknown[] = []): unknown {
  if (!isErrorLike(value)) return value;
  const within = [...outer, value];
  const { causes, circular } = causesOf(value);
  const shown: Record<string, unknown> = {
    type: typeof value.constructor === "function" ? value.constructor.name : value.name,
    message: causes.map(({ message }) => message).join(": ") + (circular ? ": ..." : ""),
    stack:
      causes.map(({ stack }) => stack ?? "").join("\ncaused by: ") +
      (circular ? "\ncauses have become circular..." : ""),
  };
  if (Array.isArray(value.errors)) shown.aggregateErrors = value.errors.map((error) => errorFields(error, within));
  // Include inherited fields: the name and code of a DOMException are inherited.
  for (const key in value) {
    const field = value[key as keyof ErrorLike];
    if (key in shown || (isErrorLike(field) && (key === "cause" || within.includes(field)))) continue;
    shown[key] = errorFields(field, within);
  }
  return shown;
}

/** The error, its cause, the cause of that, and so on. `circular`: the last one already occurred earlier in the list. */
function causesOf(error: ErrorLike): { readonly causes: readonly ErrorLike[]; readonly circular: boolean } {
  const causes: ErrorLike[] = [];
  for (let next: unknown = error; isErrorLike(next); next = next.cause) {
    const circular = causes.includes(next);
    causes.push(next);
    if (circular) return { causes, circular };
  }
  return { causes, circular: false };
}
