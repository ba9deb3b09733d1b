import { expect, test } from "vitest";
import { KnownPeers } from "./known-peers.ts";

const minute = 60_000;

test("the latest ones come first, and the member that asks is left out", () => {
  const peers = new KnownPeers();
  for (const name of ["a", "b", "c", "a"]) peers.note(name, 0);
  expect([peers.others("c"), peers.others("x"), peers.size]).toEqual([["a", "b"], ["a", "c", "b"], 3]);
});

test("members without contact for ten minutes are removed, and the oldest of more than 64", () => {
  const peers = new KnownPeers();
  peers.note("old", 0);
  peers.note("newer", 1);
  peers.note("a", 10 * minute - 1);
  expect(peers.others("")).toEqual(["a", "newer", "old"]);
  peers.note("a", 10 * minute);
  expect(peers.others("")).toEqual(["a", "newer"]);
  for (let i = 0; i < 62; i++) peers.note(`m${i}`, 10 * minute);
  expect([peers.size, peers.others("").at(-1)]).toEqual([64, "newer"]);
  peers.note("last", 10 * minute);
  expect([peers.size, peers.others("").at(-1)]).toEqual([64, "a"]);
});
