/** The count of lines for the ceilings of the source. */
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { countLines, parts } from "../../scripts/lines.mjs";

test("each package belongs to exactly one part", () => {
  const packages = readdirSync(new URL("../../packages", import.meta.url));
  expect(Object.values(parts).flat().sort()).toEqual(packages.sort());
});

test.each([
  ["blank lines", "\nlet a;\n  \nlet b;\n", 2],
  ["comments", "/**\n * Größe 📏\n */\nlet a; // one\n// two\n/* three */ let b;", 2],
  [
    "imports and re-exports",
    'import {\n  a,\n} from "a";\nexport * from "b";\nexport { c } from "c";\nexport { a };',
    1,
  ],
  ["strings that look like comments", "let a = `\n// one\n/* two */\n`;", 4],
  ["a generator method", "class A {\n  *keys() {}\n}", 3],
])("a file with %s", async (_, text, count) => {
  expect(await countLines("file.ts", text)).toBe(count);
});
