import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { tours } from "./tours.ts";

const page = (path: string) => readFileSync(new URL(`../../../../../docs/${path}`, import.meta.url), "utf8");

test("the questions link each tour under its title, and no other tour", () => {
  const links = page("start/gossip-questions.md").matchAll(/\[([^\]]+)\]\(http:\S+#tour=(\w+)\)/g);
  const linked = Array.from(links, ([, title, id]) => [id, title]);
  expect(linked.sort()).toEqual(tours.map(({ id, title }) => [id, title]).sort());
});
