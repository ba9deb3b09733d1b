/** Turns the JavaScript samples of the guides' first parts into TypeScript modules, in the form that each guide gives for TypeScript. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

/** A piece of a sample, and its typed form. */
type Edit = readonly [javaScript: string, typeScript: string];

interface TypedForm {
  /** The edits for Hearsay's types. The guide must print each typed form. */
  readonly printed?: readonly Edit[];
  /** The edits that every strict program needs, such as the types of its own functions' parameters. */
  readonly ordinary?: readonly Edit[];
}

export const guides: Readonly<Record<string, TypedForm>> = {
  members: {},
  "service-registry": {},
  presence: {},
  sessions: {},
  "replicated-state": {
    printed: [
      ["watch(", "watch<Guest>("],
      ["after.drink", "after?.drink"],
      ["get(", "get<{ enabled: boolean }>("],
    ],
    ordinary: [['<{ enabled: boolean }>("load")', '<{ jobs: number }>("load")']],
  },
  counters: {
    printed: [["let shown", "let shown: bigint | undefined"]],
    ordinary: [["(time)", "(time: number)"]],
  },
  channels: {
    printed: [
      ['channel("changes")', 'channel<Change>("changes")'],
      ['channel("invalidate")', 'channel<string>("invalidate")'],
    ],
    ordinary: [["new Map()", "new Map<string, unknown>()"]],
  },
  requests: {
    printed: [
      ["({ a, b }", "({ a, b }: { a: number; b: number }"],
      ['request(member.name, "add"', 'request<number>(member.name, "add"'],
      ["error.cause.code", "(error.cause as { code?: string }).code"],
      ["if (error.code ===", "if (!(error instanceof NodeError)) throw error;\nif (error.code ==="],
    ],
    ordinary: [
      ["({ id })", "({ id }: { id: number })"],
      ["try {", 'import { NodeError } from "hearsay";\ntry {'],
    ],
  },
  sharding: {
    printed: [
      ["(user) =>", "(user: string) =>"],
      ["ring.request(", "ring.request<string>("],
    ],
    ordinary: [["function poll(feed)", "function poll(feed: string)"]],
  },
  cache: {
    printed: [["users = createCache(node, ", "users = createCache<User>(node, "]],
    ordinary: [
      ["loadUser(id)", "loadUser(id: string)"],
      ["(id, name)", "(id: string, name: string)"],
    ],
  },
  "socket-io": {
    ordinary: [["(news) =>", "(news: string[]) =>"]],
  },
  "start-and-shutdown": {
    ordinary: [["countMinutes(signal)", "countMinutes(signal: AbortSignal)"]],
  },
  "scheduled-jobs": {},
  "rate-limit": {},
  testing: {},
};

/** The names that the guides leave to the reader, and the one method of Croner that a sample calls. */
export const READERS_DECLARATIONS = `
  interface Guest { drink: string }
  interface Change { table: string; id: number }
  interface User { id?: string; name: string }
  declare const database: { query(text: string, values: unknown[]): Promise<unknown>; end(): Promise<void> };
  declare const socket: import("socket.io-client").Socket;
  declare module "croner" {
    export class Cron {
      constructor(pattern: string, options: { timezone: string });
      nextRun(after: Date): Date | null;
    }
  }`;

export const read = (page: string) => readFileSync(join(root, page), "utf8");
export const firstPartOf = (guide: string) => read(`docs/guides/${guide}.md`).split("\n## Exact behaviour\n")[0]!;
export const samplesOf = (text: string) => Array.from(text.matchAll(/^```[jt]s\n(.*?)^```/gms), ([, code]) => code!);

/** The names that a sample imports or declares at its top level. */
function namesOf(sample: string): string[] {
  const declarations = sample.matchAll(
    /^(?:import (.*) from|const (.*?) =|(?:async function|function|interface) (\w+))/gm,
  );
  return [...declarations].flatMap(([, ...lists]) => lists.join(" ").match(/\b\w+\b(?! as )(?<!\bas|\btype)/g) ?? []);
}

/** The modules of a guide, by file name. Each later sample imports the names of the first program, because it continues that program. */
export function modulesOf(guide: string): [file: string, code: string][] {
  const { printed = [], ordinary = [] } = guides[guide]!;
  const page = firstPartOf(guide);
  for (const [, typeScript] of printed) expect(page, guide).toContain(typeScript.split("\n")[0]);

  let samples = samplesOf(page);
  for (const [javaScript, typeScript] of [...printed, ...ordinary]) {
    expect(samples.join(), guide).toContain(javaScript);
    samples = samples.map((sample) => sample.replaceAll(javaScript, typeScript));
  }

  const shared = samples.length > 1 ? namesOf(samples[0]!) : [];
  return samples.map((sample, index) => {
    const missing = shared.filter((name) => !namesOf(sample).includes(name));
    const link = index === 0 ? `export { ${shared} };` : `import { ${missing} } from "./${guide}-0.js";`;
    return [`${guide}-${index}.ts`, `${sample}\n${link}\n`];
  });
}
