/** Runs the programs in docs/guides/testing.md as printed. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const programs = [...readFileSync(`${root}docs/guides/testing.md`, "utf8").matchAll(/```js\n(.*?)```/gs)].map(
  ([, code]) => code!,
);

test.skipIf(!existsSync(`${root}dist/testing.js`)).each(programs)("program %#", (program) => {
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: root,
    encoding: "utf8",
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
});
