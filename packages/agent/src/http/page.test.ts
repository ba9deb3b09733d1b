/** The paths of the page and those of the API do not overlap. */
import { expect, test } from "vitest";
import { ROUTES } from "../../test/routes.ts";
import { isPagePath } from "./page.ts";

test.each(["/", "/lab.html", "/assets/lab-B_x1.js", "/assets/icon-1.svg"])("%s is a file of the page", (path) => {
  expect(isPagePath(path)).toBe(true);
});

test("no route of the API has the path of a file, whatever its parameters are", () => {
  const paths = ROUTES.map(({ path }) => path.replace(/\{\w+\}/g, "index.html"));
  expect(paths.filter(isPagePath)).toEqual([]);
});
