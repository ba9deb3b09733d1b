// @ts-check
/**
 * Sets the version of the next release in all files that contain it: `node scripts/version.mjs 1.2.3`. The packages of the
 * workspace depend on each other's exact version: with any other version, npm would look for them in the registry.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root, runMain, SetupError } from "./bootstrap.mjs";

/** Files that contain the version, and the text around it. */
const places = [
  { files: ["packages/node/src/api/version.ts"], around: /(VERSION = ")[^"]+/g },
  { files: ["README.md"], around: /(hearsay-)\d[^ ]*(?=\.tgz)/g },
  { files: ["docs/agent/commands.md"], around: /(^Hearsay v)\d+\.\d+\.\S+/gm },
  {
    files: ["package.json", ...readdirSync(join(root, "packages")).map((name) => `packages/${name}/package.json`)],
    around: /("(?:version|@hearsay\/\w+)": ")[^"]+/g,
  },
];

await runMain(async () => {
  const [version = ""] = process.argv.slice(2);
  if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version))
    throw new SetupError("a version is required: node scripts/version.mjs 1.2.3");
  for (const { files, around } of places) {
    for (const file of files) rewrite(file, (text) => text.replace(around, `$1${version}`));
  }
  rewrite("package-lock.json", (text) => {
    const lock = JSON.parse(text);
    lock.version = version;
    for (const [path, entry] of Object.entries(lock.packages)) {
      if (path !== "" && !path.startsWith("packages/")) continue;
      entry.version = version;
      for (const name of Object.keys(entry.dependencies ?? {})) {
        if (name.startsWith("@hearsay/")) entry.dependencies[name] = version;
      }
    }
    return `${JSON.stringify(lock, undefined, 2)}\n`;
  });
  return 0;
});

/** @param {string} file
 *  @param {(text: string) => string} change */
function rewrite(file, change) {
  writeFileSync(join(root, file), change(readFileSync(join(root, file), "utf8")));
}
