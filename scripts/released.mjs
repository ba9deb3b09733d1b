// @ts-check
/**
 * Builds a checkout of the last release, or of another commit, for tests with old and new members in one pool:
 *
 *   node scripts/released.mjs [COMMIT]      prints the path of the checkout
 *
 * The commit is read from this clone's history, then installed and built once, in the user's cache (`cache.mjs`).
 */
import { rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { isMain, root, run, runMain, SetupError } from "./bootstrap.mjs";
import { cached } from "./cache.mjs";

/** The last release: the only one that works in one pool with this checkout. */
export const lastRelease = { version: "0.15.0", commit: "6a8f2e9c6b9340d58897f0e11a4b56e77c5d60a3" };
/** The time limit of a hook that builds the release on a busy machine. */
export const buildTimeoutMs = 600_000;

/**
 * Returns the path of the built checkout, at once if it is cached. Throws SetupError.
 * @param {string} [commit] any revision that git understands
 */
export async function released(commit = lastRelease.commit) {
  const id = /^[0-9a-f]{40}$/.test(commit) ? commit : await resolveCommit(commit);
  return cached(`release-${id.slice(0, 12)}`, (folder) => buildAt(folder, id));
}

/**
 * Loads the library of the last release, or of another commit, into this process, in addition to the current one.
 * @param {string} [commit]
 * @returns {Promise<typeof import("hearsay")>}
 */
export async function releasedLibrary(commit) {
  // With `import`, vitest would resolve the module's imports to the current sources. `require` bypasses it.
  return createRequire(join(await released(commit), "packages/hearsay/package.json"))("hearsay");
}

/** @param {string} commit */
export async function resolveCommit(commit) {
  const { code, output } = await run("git", ["rev-parse", "--verify", "--quiet", `${commit}^{commit}`]);
  if (code === 0) return output.trim();
  if (code === 127) throw new SetupError(`git is needed to read commit ${commit} from the history of ${root}`);
  const shallow = (await run("git", ["rev-parse", "--is-shallow-repository"])).output.trim() === "true";
  throw new SetupError(
    shallow
      ? `commit ${commit} is not in this shallow clone: run \`git fetch --unshallow\`, or clone without --depth`
      : `commit ${commit} is not in the git history of ${root}: tests with the last release need a full clone`,
  );
}

/** @param {string} folder
 *  @param {string} id */
async function buildAt(folder, id) {
  await resolveCommit(id);
  const started = Date.now();
  const archive = join(folder, "source.tar");
  await step(folder, "git", ["-C", root, "archive", "--format=tar", "-o", archive, id]);
  await step(folder, "tar", ["-xf", archive]);
  rmSync(archive);
  const quiet = ["--no-audit", "--no-fund", "--loglevel=error"];
  await step(folder, "npm", ["ci", "--ignore-scripts", "--include=dev", ...quiet]);
  await step(folder, process.execPath, ["scripts/build.mjs"]);
  const seconds = ((Date.now() - started) / 1000).toFixed(1);
  process.stderr.write(`hearsay: built ${id.slice(0, 7)} (${seconds} s)\n`);
}

/** @param {string} cwd
 *  @param {string} command
 *  @param {readonly string[]} args */
async function step(cwd, command, args) {
  // test.mjs moves the certificates to HEARSAY_CA_CERTS for most tests.
  const env = { NODE_EXTRA_CA_CERTS: process.env.HEARSAY_CA_CERTS, ...process.env };
  const { code, output } = await run(command, args, { cwd, env });
  if (code !== 0) throw new SetupError(`${command} ${args[0]} failed in ${cwd} (exit ${code}):\n${output.trim()}`);
}

if (isMain(import.meta.url)) {
  await runMain(async () => {
    console.log(await released(process.argv[2]));
    return 0;
  });
}
