import { existsSync, readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const root = new URL("../../", import.meta.url);
const filesIn = (folder: string, recursive: boolean) =>
  readdirSync(new URL(folder, root), { recursive, encoding: "utf8" }).map((name) => folder + name);

test("the source files that pages and the planner name exist", () => {
  const packages = readdirSync(new URL("packages/", root));
  const pages = [
    ...["./", "bench/", "interop/", ...packages.map((name) => `packages/${name}/`)].flatMap((folder) =>
      filesIn(folder, false),
    ),
    ...["docs/", "packages/features/src/", "packages/fleet/src/"].flatMap((folder) => filesIn(folder, true)),
  ].filter((file) => file.endsWith(".md"));
  const planner = filesIn("packages/sim/src/plan/", true).filter((file) => file.endsWith(".ts"));
  const sourcePath = new RegExp(`\\b(${packages.join("|")})/src/[\\w./-]+\\.tsx?`, "g");
  const named = [...pages, ...planner].flatMap((file) => {
    const paths = readFileSync(new URL(file, root), "utf8").match(sourcePath) ?? [];
    return paths.map((path) => ({ file, path }));
  });

  expect(named.length).toBeGreaterThan(40);
  expect(named.filter(({ path }) => !existsSync(new URL(`packages/${path}`, root)))).toEqual([]);
});
