/** The pages in `docs/api` are current, and describe every export. These tests read the built declarations in `dist`. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { referencePages } from "../../scripts/api-reference.mjs";
import { root } from "../../scripts/bootstrap.mjs";

const read = (path: string) => readFileSync(join(root, path), "utf8");
const entryPoints = readdirSync(join(root, "dist")).flatMap((file) => /^(.*)\.d\.ts$/.exec(file)?.[1] ?? []);
const pageOf = (entry: string) =>
  entry === "index"
    ? read("docs/api/hearsay.md") + read("docs/api/node.md")
    : read(`docs/api/${entry.replace(".", "-")}.md`);

test("the pages equal the declarations", () => {
  const pages = referencePages();
  expect(readdirSync(join(root, "docs/api")).sort()).toEqual([...Object.keys(pages), "README.md"].sort());
  const outdated = Object.keys(pages).filter((name) => read(`docs/api/${name}`) !== pages[name]);
  expect(outdated, "run node scripts/api-reference.mjs").toEqual([]);
});

test.each(entryPoints)("each export of %s has an entry with a description, or is listed as deprecated", (entry) => {
  const names = /^export \{(.*)\}/m.exec(read(`dist/${entry}.d.cts`))![1]!.match(/\w+(?=,| $)/g)!;
  const [page = "", deprecated = ""] = pageOf(entry).split("## Deprecated");
  const isDescribed = (name: string) =>
    new RegExp(
      `^## \\w+ ${name}\\n\\n(\`\`\`ts\\n(?:(?!\`\`\`).*\\n)*\`\`\`\\n\\n)?(?!\`\`\`|Types:|As in |[|#*-])\\S`,
      "m",
    ).test(page);
  const missing = names.filter((name) => !isDescribed(name) && !deprecated.includes(`\`${name}\``));
  expect(missing, "give each a doc comment, and run node scripts/api-reference.mjs").toEqual([]);
});

test("each method of a node has a description", () => {
  const page = read("docs/api/node.md");
  expect(page).toMatch(/^\| \[`request`\]\(#noderequest\) \| \w/m);
  expect(page.match(/^\| \[`\w+`\]\(#node\w+\) \| +\|$/gm)).toBeNull();
});

test("hearsay/sim marks its classes of pools as deprecated, but not the planner", () => {
  const declarations = read("dist/sim.d.cts");
  expect(declarations).toMatch(/@deprecated.*\*\/\ndeclare class ExtendedPool /);
  expect(declarations).not.toMatch(/@deprecated.*\*\/\ndeclare function plan\(/);
});
