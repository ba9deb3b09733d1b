/** No page names a package that others may own. `interop/programs/first-steps.test.ts` runs the samples. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../../../", import.meta.url));

test("no page installs the package by its name alone, which npm's registry may have given to others", () => {
  const docs = readdirSync(join(root, "docs"), { recursive: true });
  const pages = ["README.md", ...docs.map((name) => `docs/${name}`)];
  const found = pages
    .filter((page) => page.endsWith(".md"))
    .flatMap((page) => readFileSync(join(root, page), "utf8").match(/npm (install|i|exec) (-\S+ )*hearsay\b.*/g) ?? []);
  expect(found).toEqual([]);
});
