// @ts-check
/** Collects the third-party licences for `bundle.mjs`. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root, withSlashes } from "./bootstrap.mjs";

/** The licence texts of all bundled packages, which must accompany every copy.
 *  @param {readonly string[]} moduleIds */
export function licences(moduleIds) {
  const folders = new Set(
    moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(withSlashes(id)) ?? []),
  );
  const texts = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const own = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
    // Some packages contain no licence text, only its name.
    const file = own === undefined ? join(root, "scripts/licences", `${license}.txt`) : join(folder, own);
    if (!existsSync(file)) throw new Error(`${name} has no licence file to bundle; add ${file}`);
    return `${name} ${version} (${license})\n\n${readFileSync(file, "utf8").trim()}\n`;
  });
  return `This package contains code of these packages:\n\n${texts.join("\n----\n\n")}`;
}
