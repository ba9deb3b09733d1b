/**
 * Plays stories on a built checkout, and keeps the results in `.cache/cloud-year`. A run is deterministic, so a result holds until the
 * build, the plot, or the code that plays and measures changes.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build as bundle } from "rolldown";
import type { Plot, play } from "./play.ts";
import type { Result } from "./rows.ts";

export interface Build {
  readonly version: string;
  /** With `trace`, the story is played even if its result is known. */
  readonly play: typeof play;
}

const hashOf = (...parts: readonly unknown[]) => createHash("sha256").update(parts.join("\0")).digest("hex");

/**
 * @param root this repository, which has the stories
 * @param checkout the checkout whose `dist` runs them
 */
export async function loadBuild(root: string, checkout: string): Promise<Build> {
  const dist = join(checkout, "dist");
  const { output } = await bundle({
    input: join(root, "tests/cloud-year/play.ts"),
    platform: "node",
    external: /^hearsay/,
    write: false,
    output: { comments: false, paths: (id) => id.replace(/^hearsay\/(.+)/, `${pathToFileURL(dist)}/$1.js`) },
  });
  const [{ code }] = output;
  const player: { play: typeof play } = await import(`data:text/javascript,${encodeURIComponent(code)}`);

  const modules = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".js"));
  const fingerprint = hashOf(code, ...modules.sort().map((name) => readFileSync(join(dist, name), "utf8")));
  const folder = join(root, ".cache/cloud-year");
  mkdirSync(folder, { recursive: true });
  const fileOf = ({ servers, hasStateFiles, play }: Plot, seed: number) =>
    join(folder, `${hashOf(fingerprint, servers, hasStateFiles, play, seed)}.json`);

  return {
    version: JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")).version,
    async play(plot, seed, trace): Promise<Result> {
      const file = fileOf(plot, seed);
      if (!trace && existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
      const result = await player.play(plot, seed, trace);
      writeFileSync(file, JSON.stringify(result));
      return result;
    },
  };
}
