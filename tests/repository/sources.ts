/** The source files of all packages with their imports, without tests, benchmarks and test helpers. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";

export interface Source {
  /** Below `packages/`, without `src/`: `features/state/node/watch.ts`. */
  readonly path: string;
  /** Without comments. */
  readonly code: string;
  /** Type imports and lazy imports count, too, since readers have to follow them. `file` is a path, if the target is a source. */
  readonly imports: readonly { readonly text: string; readonly file: string | undefined }[];
}

const packages = new URL("../../packages/", import.meta.url);

export const allSources: readonly Source[] = readdirSync(packages).flatMap((name) =>
  readdirSync(new URL(`${name}/src`, packages), { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /\.tsx?$/.test(path) && !/\.(test|bench)\.ts$|(^|\/)test(ing)?\//.test(path))
    .map((path) => sourceOf(`${name}/${path}`, readFileSync(new URL(`${name}/src/${path}`, packages), "utf8"))),
);

export function isPure(path: string): boolean {
  return /^(core|wire|serf|mesh|sim|experiments|(features|fleet)\/[^/]+\/protocol)\//.test(path);
}

function sourceOf(path: string, text: string): Source {
  // Strings are matched first, so that "//" inside one is not taken for a comment.
  const token = /("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`)|\/\*[\s\S]*?\*\/|\/\/[^\n]*/g;
  const code = text.replace(token, (_all, literal: string | undefined) => literal ?? " ");
  const form = /\b(?:import|export)\b[^"';=]*?\bfrom\s*["']([^"']+)["']|\bimport\s*\(?\s*["']([^"']+)["']/g;
  const targets = [...code.matchAll(form)].map((match) => match[1] ?? match[2]!);
  const imports = targets.map((target) => ({ text: target, file: fileOf(path, target) }));
  return { path, code, imports };
}

function fileOf(importer: string, target: string): string | undefined {
  if (target.startsWith(".")) return join(dirname(importer), target);
  const [, name, inner = "index"] = /^@hearsay\/([^/]+)(?:\/(.+))?$/.exec(target) ?? [];
  return name && `${name}/${inner}.ts`;
}
