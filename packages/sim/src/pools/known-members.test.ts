import { type Member, Rng } from "@hearsay/core";
import { expect, it } from "vitest";
import { MemberMap, type MemberStore } from "../../../core/src/context/member-store.ts";
import { KnownMembers } from "./known-members.ts";

const vsn = Uint8Array.of(1, 5, 2, 0, 0, 0);
const known = ["a", "b", "c", "d", "e"].map((name, i) => {
  return { name, addr: Uint8Array.of(10, 0, 0, i), port: 7946, vsn, incarnation: 1 };
});

const listOf = (store: MemberStore) => Array.from({ length: store.length }, (_, i) => store.at(i));

it("creates stores that behave like a node's own list, and are independent of each other", () => {
  const members = new KnownMembers(known, 5);
  const untouched = members.store();
  for (let seed = 1; seed <= 30; seed++) {
    const rng = new Rng(seed);
    const [shared, own] = [members.store(), new MemberMap(members.list)];
    for (let step = 0; step < 60; step++) {
      const name = "abcdefgh"[rng.below(8)]!;
      const member: Member = { ...members.list[0]!, name, incarnation: step };
      const [i, j] = [rng.below(own.length), rng.below(own.length)];
      for (const store of [shared, own]) {
        if (step % 7 === 0) store.filter((each) => each.name !== name);
        else if (step % 2 === 0) store.set(member);
        else if (store.length > 0) store.swap(i, j);
      }
      expect(listOf(shared)).toEqual(listOf(own));
      expect(shared.get(name)).toEqual(own.get(name));
    }
  }
  expect(listOf(untouched)).toEqual(members.list);
});
