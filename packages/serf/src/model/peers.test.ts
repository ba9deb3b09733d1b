/** Which addresses belong to members, while members move, join and leave. */
import { type MemberView, Rng } from "@hearsay/core";
import { beforeEach, expect, test } from "vitest";
import { Peers } from "./peers.ts";

const members = new Map<string, MemberView>();
const place = (name: string, port: number) =>
  members.set(name, { name, endpoint: { address: "10.0.0.1", port } } as MemberView);
const peers = () => new Peers({ members: () => [...members.values()], member: (name) => members.get(name) });
const at = (port: number) => ({ address: "10.0.0.1", port });

beforeEach(() => {
  members.clear();
  for (let i = 0; i < 4; i++) place(`n${i}`, 1000 + i);
});

test("an address that a member has given up belongs to no member from then on", () => {
  const list = peers();
  expect([list.isAt(at(1000), "", 0), list.isAt(at(1001), "n1", 0)]).toEqual([true, true]);
  place("n0", 2000);
  members.delete("n1");
  expect([list.isAt(at(1000), "", 1), list.isAt(at(1001), "n1", 1)]).toEqual([false, false]);
  // The new address is known at once by the member's name, and to others a second after the last list.
  expect([list.isAt(at(2000), "n0", 1), list.isAt(at(2000), "", 999), list.isAt(at(2000), "", 1000)]).toEqual([
    true,
    false,
    true,
  ]);
  expect(list.isAt({ address: "10.0.0.2", port: 2000 }, "n0", 5000)).toBe(false);
});

test("members that were removed since the last list are not picked", () => {
  const list = peers();
  const pick = (count: number, now: number) => list.pick(count, new Rng(1), ({ name }) => name !== "n3", now);
  const names = (count: number, now: number) => pick(count, now).map(({ name }) => name);
  expect(names(9, 0).toSorted()).toEqual(["n0", "n1", "n2"]);
  expect(new Set(names(2, 0)).size).toBe(2);
  members.delete("n2");
  place("n4", 1004);
  expect(names(9, 999).toSorted()).toEqual(["n0", "n1"]);
  expect(names(9, 1000).toSorted()).toEqual(["n0", "n1", "n4"]);
});
