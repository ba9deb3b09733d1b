import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { tours } from "./tours.ts";

const page = (path: string) => readFileSync(new URL(`../../../../../docs/${path}`, import.meta.url), "utf8");

test("the lab's manual links each tour under its title", () => {
  const links = page("internals/lab.md").matchAll(/\[([^\]]+)\]\(http:\S+#tour=(\w+)\)/g);
  expect(Array.from(links, ([, title, id]) => [id, title])).toEqual(tours.map(({ id, title }) => [id, title]));
});

test("the questions link only tours that exist", () => {
  const linked = Array.from(page("start/gossip-questions.md").matchAll(/#tour=([a-z]+)/g), ([, id]) => id);
  expect(tours.map(({ id }) => id)).toEqual(expect.arrayContaining(linked));
});
