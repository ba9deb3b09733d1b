/**
 * Bundles the test pool of a checkout with this repository's simulated network, so that all builds meet the same links. Bundles and
 * results are kept in `.cache/link-matrix`. A run is deterministic, so a result holds until the sources or the row change.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { play, type Run } from "./play/play.ts";
import type { Row } from "./rows.ts";

export interface Build {
  readonly version: string;
  /** Contains the bundle, as `dist/testing.js`. */
  readonly folder: string;
  play(row: Row, seed: number): Promise<Run>;
}

const world = "packages/sim/src/world";

const hashOf = (parts: readonly unknown[]) => createHash("sha256").update(parts.join("\0")).digest("hex").slice(0, 16);

/** The texts of a folder's TypeScript files, without tests. */
function sourcesIn(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
    .sort()
    .map((name) => readFileSync(join(folder, name), "utf8"));
}

/**
 * @param root this repository, which has the network and the rows
 * @param checkout the checkout whose sources run on that network
 */
export async function loadBuild(root: string, checkout: string): Promise<Build> {
  const packages = readdirSync(join(checkout, "packages")).map((name) => join(checkout, "packages", name, "src"));
  const folder = join(root, ".cache/link-matrix", hashOf([...packages.sort(), join(root, world)].flatMap(sourcesIn)));
  const bundleFile = join(folder, "dist/testing.js");
  if (!existsSync(bundleFile)) writeWhole(bundleFile, await bundle(root, checkout));
  const player = hashOf(sourcesIn(join(root, "tests/link-matrix/play")));

  return {
    version: JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")).version,
    folder,
    async play(row, seed) {
      const file = join(folder, `${hashOf([player, JSON.stringify(row), seed])}.json`);
      if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
      const { createTestPool } = await import(pathToFileURL(bundleFile).href);
      const run = await play(createTestPool, row, seed);
      writeWhole(file, JSON.stringify(run));
      return run;
    },
  };
}

async function bundle(root: string, checkout: string): Promise<string> {
  const { build } = await import("rolldown");
  function resolveId(id: string, importer = ""): string | undefined {
    const [, name, path = "index"] = /^@hearsay\/([a-z]+)(?:\/(.+))?$/.exec(id) ?? [];
    if (!name && !id.startsWith(".")) return undefined;
    const file = name ? join(checkout, "packages", name, "src", `${path}.ts`) : join(dirname(importer), id);
    return file.replace(join(checkout, world), () => join(root, world));
  }
  const { output } = await build({
    input: join(checkout, "packages/hearsay/src/test-pool/index.ts"),
    platform: "node",
    plugins: [{ name: "sources", resolveId }],
    checks: { bundlerTimings: false },
    write: false,
    output: { codeSplitting: false, comments: false },
  });
  return output[0].code;
}

/** An interrupted command leaves no partial file in the cache. */
function writeWhole(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  const temporary = `${file}.${process.pid}`;
  writeFileSync(temporary, text);
  renameSync(temporary, file);
}
