/** A transcript of calls, events and log lines that is the same for every seed: it omits times, random ids and the order of arrival. */
import { inspect } from "node:util";
import type { Logger } from "../../index.ts";
import type { TestPool } from "../api.ts";

/** Fields that hold a random id, a measurement or a protocol version. The transcript shows only their type. */
const varying = /^(processId|age|epoch|phi|capabilities|reservedTags|(protocol|delegate)(Min|Max|Cur))$/;

/** Returns bytes as text, and numbers with three decimals. */
function stable(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (value instanceof Date) return "<time>";
  if (typeof value === "number") return Number(value.toFixed(3)) + 0;
  if (Array.isArray(value)) return value.map(stable);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [name, varying.test(name) ? `<${typeof part}>` : stable(part)]),
  );
}

export function show(value: unknown): string {
  return inspect(stable(value), { depth: 9, breakLength: 130, compact: 4, sorted: true });
}

export class Story {
  readonly #lines: string[] = [];
  #notes: string[] = [];
  #kept = /^/;

  /** Starts a section, which lists the results of its calls in order, and then its notes that match `kept`, sorted. */
  section(title: string, kept = /^/): void {
    this.#lines.push(...this.#notes.sort(), `\n# ${title}`);
    this.#notes = [];
    this.#kept = kept;
  }

  /** Notes an event. A duplicate appears twice. */
  note(text: string): void {
    if (this.#kept.test(text)) this.#notes.push(text);
  }

  /** Returns a logger that notes each distinct line once in a section, because the number of retries varies. */
  logger(name: string): Logger {
    const at = (level: string) => (_fields: object, message: string) => {
      const text = `${name} ${level}: ${message}`;
      if (!this.#notes.includes(text)) this.note(text);
    };
    return { trace() {}, debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  }

  /** Returns a function that records the result of a call, or its error. */
  caller(pool: TestPool): (what: string, act: () => unknown) => Promise<void> {
    return async (what, act) => {
      try {
        this.#lines.push(`${what}: ${show(await pool.until(Promise.resolve(act())))}`);
      } catch (error) {
        const { code, message } = error as { readonly code?: string; readonly message: string };
        this.#lines.push(`${what}: ${code}, ${message}`);
      }
    };
  }

  text(): string {
    const text = [...this.#lines, ...this.#notes.sort()].join("\n").trim();
    return `${text.replace(/\d\d:\d\d:\d\d\.\d{3}/g, "<time>")}\n`;
  }
}
