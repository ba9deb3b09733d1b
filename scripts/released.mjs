// @ts-check
/**
 * Builds a checkout of an older commit of this repository, for tests with old and new members in one pool:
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

/** The first release. Later versions must stay compatible with it. */
export const firstRelease = "c10617d9398edac7e957c702ff54d5348968130a";
/** The second release: the last commit with revision 1 of the protocol. */
export const secondRelease = "860c2624dd37dfa859056dd55f59e426233a7e5d";
/** The third release. */
export const thirdRelease = "58864f3954928d241ea0ede5642f98fd238f3e4e";
/** The fourth release. */
export const fourthRelease = "86f8fd08cafe7fb0492a3958805126590a9bf39c";
/** The fifth release. */
export const fifthRelease = "da2821abe0fc45df5c5c8a6ee62c77232010e4e4";
/** The sixth release. */
export const sixthRelease = "00e29da84e2b6a18cdd45b849d6417384968e0fc";
/** The seventh release. */
export const seventhRelease = "3fedbdf3199fd3a9d8772dafaa7a6a828875b827";
/** The eighth release. */
export const eighthRelease = "4978393e6e4ef9d420e028abae5d3925a857af3e";
/** The ninth release. */
export const ninthRelease = "02cf5814715259ae2996b1dec12e2e49f72a377f";
/** The tenth release. */
export const tenthRelease = "b9430ec6e9ee530a6c10a9d01a23da61e3f33baa";
/** The eleventh release. */
export const eleventhRelease = "d22445dd19c7c65825c2f6c938f6aaa804a21797";
/** The twelfth release. */
export const twelfthRelease = "b90243f5c3ca17062f0da657eb02e56f5274c134";
/** The commits of all releases by their versions, oldest first.
 *  @type {Readonly<Record<string, string>>} */
export const releases = {
  "0.1.0": firstRelease,
  "0.2.0": secondRelease,
  "0.3.0": thirdRelease,
  "0.4.0": fourthRelease,
  "0.5.0": fifthRelease,
  "0.6.0": sixthRelease,
  "0.7.0": seventhRelease,
  "0.8.0": eighthRelease,
  "0.9.0": ninthRelease,
  "0.10.0": tenthRelease,
  "0.11.0": eleventhRelease,
  "0.12.0": twelfthRelease,
};
/** Versions and commits for tests that loop over releases: the first and the last, or all with `FULL=true`. */
export const testedReleases = Object.entries(releases).filter(
  (_, i, all) => process.env.FULL === "true" || i === 0 || i === all.length - 1,
);
/** The releases that CI compares with the checkout. Most fallbacks for old members apply to 0.4.0. */
const comparedInCi = [firstRelease, fourthRelease, ...Object.values(releases).slice(-1)];
/** The only releases that CI builds. 0.11.0 is the last one without packet copies, and two files test their fallbacks with it. */
const builtInCi = [...comparedInCi, eleventhRelease];
/** The time limit of a hook that builds several releases on a busy machine. */
export const buildTimeoutMs = 1_800_000;

/** Whether the current tier tests a release. For tests that take as many releases as their tier builds.
 *  @param {string} commit */
export function isInTier(commit) {
  return process.env.FULL === "true" || comparedInCi.includes(commit);
}

/** Builds releases one after the other, and returns the paths of their checkouts.
 *  @param {readonly string[]} commits */
export async function buildReleases(commits) {
  const checkouts = [];
  for (const commit of commits) checkouts.push(await released(commit));
  return checkouts;
}

/**
 * Returns the path of the built checkout, at once if it is cached. Throws SetupError.
 * @param {string} [commit] any revision that git understands
 */
export async function released(commit = firstRelease) {
  const id = /^[0-9a-f]{40}$/.test(commit) ? commit : await resolveCommit(commit);
  if (process.env.HEARSAY_TIER === "slow" && !builtInCi.includes(id))
    throw new SetupError(
      `CI does not build release ${id.slice(0, 7)}: leave this test to the full tier (tests/tiers.ts)`,
    );
  return cached(`release-${id.slice(0, 12)}`, (folder) => buildAt(folder, id));
}

/**
 * Loads the library of an older commit into this process, in addition to the current one.
 * @param {string} [commit]
 * @returns {Promise<typeof import("hearsay")>}
 */
export async function releasedLibrary(commit) {
  // With `import`, vitest would resolve the module's imports to the current sources. `require` bypasses it.
  return createRequire(join(await released(commit), "packages/hearsay/package.json"))("hearsay");
}

/** @param {string} commit */
async function resolveCommit(commit) {
  const { code, output } = await run("git", ["rev-parse", "--verify", "--quiet", `${commit}^{commit}`]);
  if (code === 0) return output.trim();
  if (code === 127) throw new SetupError(`git is needed to read commit ${commit} from the history of ${root}`);
  const shallow = (await run("git", ["rev-parse", "--is-shallow-repository"])).output.trim() === "true";
  throw new SetupError(
    shallow
      ? `commit ${commit} is not in this shallow clone: run \`git fetch --unshallow\`, or clone without --depth`
      : `commit ${commit} is not in the git history of ${root}: tests with older versions need a full clone`,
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
  process.stderr.write(`hearsay: built ${id.slice(0, 7)}, for tests with older versions (${seconds} s)\n`);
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
