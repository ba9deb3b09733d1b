import { Rng } from "@hearsay/core";
import { OwnZone } from "@hearsay/mesh/peers/own-zone";
import { expect, test } from "vitest";
import { Outsiders } from "./outsiders.ts";

/** Members outside the tree, and how many of them `draws` calls choose. */
function outsiders(count: number) {
  const members = new Outsiders(new OwnZone("me", {}), new Rng(1));
  for (let i = 0; i < count; i++) members.set(`serf-${i}`, true);
  const mean = (others: number, copies: number, draws = 2000) => {
    let chosen = 0;
    for (let i = 0; i < draws; i++) {
      const names = members.pick(others, copies);
      if (new Set(names).size < names.length) throw new Error("a member was chosen twice");
      chosen += names.length;
    }
    return chosen / draws;
  };
  return { members, mean };
}

test("members outside the tree get half of their share of gossip's copies each time", () => {
  expect(outsiders(10).mean(100, 12)).toBeCloseTo(0.6, 1);
  expect(outsiders(50).mean(100, 12)).toBe(3);
  expect(outsiders(0).members.pick(100, 12)).toEqual([]);
});

test("in a small pool all of them get each copy: those that are there now", () => {
  const { members } = outsiders(3);
  expect(members.pick(4, 4)).toEqual(["serf-0", "serf-1", "serf-2"]);
  members.set("serf-1", false);
  members.set("serf-1", false);
  members.set("new", true);
  expect([members.pick(4, 4), members.count]).toEqual([["serf-0", "serf-2", "new"], 3]);
});
