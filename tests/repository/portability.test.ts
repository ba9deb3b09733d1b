/** The repository can be cloned, built and started on Windows. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { licences } from "../../scripts/licences.mjs";

test("a checkout with core.autocrlf=true changes no line ends", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-checkout-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const files = Object.entries({ "a.ts": "a\n", "docs/a.md": "a\n", "tests/compatibility/stored-files/a": "a\r\nb\n" });
  cpSync(join(root, ".gitattributes"), join(folder, ".gitattributes"));
  for (const [name, text] of files) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  // In a Git hook, these variables would point at the real repository.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_")));
  for (const command of ["init", "add .", "checkout-index --all --prefix=copy/"])
    execFileSync("git", ["-c", "core.autocrlf=true", ...command.split(" ")], { cwd: folder, env, stdio: "pipe" });
  for (const [name, text] of files) expect(readFileSync(join(folder, "copy", name), "utf8"), name).toBe(text);
});

test.each(["/", "\\"])("the licences of bundled packages are found in paths with %s", (separator) => {
  const modules = ["node_modules/yaml/a.js", "node_modules/yaml/lib/b.js", "node_modules/@types/node/c.js"];
  const text = licences(modules.map((path) => join(root, path).replace(/[\\/]/g, separator)));
  expect(text.match(/^\S+(?= [\d.]+ \(\w+\)$)/gm)).toEqual(["@types/node", "yaml"]);
});

test("no npm script needs a Unix shell", () => {
  const folders = ["packages", "examples", "bench"].flatMap((parent) =>
    readdirSync(join(root, parent)).map((name) => join(root, parent, name)),
  );
  const scripts = [root, ...folders]
    .map((folder) => join(folder, "package.json"))
    .filter((path) => existsSync(path))
    .flatMap((path) => Object.values<string>(JSON.parse(readFileSync(path, "utf8")).scripts ?? {}));
  expect(scripts).toContain("next build");
  // A portable program with plain words: no variables, quotes, globs or pipes.
  expect(scripts.filter((script) => !/^(node|biome|tsc|jest|next)( [\w./=:-]+)*$/.test(script))).toEqual([]);
});
