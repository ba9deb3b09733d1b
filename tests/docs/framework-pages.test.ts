/** The pages for frameworks quote their examples, which the tests in `interop` run. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";

const read = (path: string) => readFileSync(join(root, path), "utf8").replaceAll(/^ +/gm, "");

test.each(["nestjs", "nextjs"])("docs/guides/%s.md", (name) => {
  const files = readdirSync(join(root, "examples", name), { recursive: true, encoding: "utf8" });
  const sources = files.filter((file) => /^(?!node_modules|\.).*\.[jt]s$/.test(file));
  const example = sources.map((file) => read(`examples/${name}/${file}`)).join("");
  const blocks = [...read(`docs/guides/${name}.md`).matchAll(/^```[jt]s\n(.*?)^```/gms)].map(([, code]) => code!);
  expect(blocks.length).toBeGreaterThan(2);
  expect(blocks.filter((code) => !example.includes(code))).toEqual([]);
});
