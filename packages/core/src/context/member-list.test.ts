import { expect, it } from "vitest";
import type { Member } from "../model/member.ts";
import { MemberState } from "../model/messages.ts";
import { emptyBytes } from "../util/bytes.ts";
import { Rng } from "../util/rng.ts";
import { MemberList } from "./member-list.ts";

const vsn = Uint8Array.of(1, 5, 2, 0, 0, 0);
const addr = Uint8Array.of(127, 0, 0, 1);

function memberOf(name: string, overrides: Partial<Member> = {}): Member {
  const endpoint = { address: "127.0.0.1", port: 1 };
  const { alive: state } = MemberState;
  return { name, addr, port: 1, endpoint, meta: emptyBytes, vsn, incarnation: 1, state, since: 0, ...overrides };
}

function listOf(count: number): { list: MemberList; rng: Rng } {
  const list = new MemberList();
  const rng = new Rng(7);
  for (let i = 0; i < count; i++) list.add(memberOf(`n${i}`), rng);
  return { list, rng };
}

it("probes each other member once per round", () => {
  const { list, rng } = listOf(30);
  for (let turn = 0; turn < 5; turn++) {
    const seen = new Set<string>();
    for (let i = 0; i < 29; i++) seen.add(list.nextToProbe("n0", rng, 0, 1000, () => {})!.name);
    expect(seen.size).toBe(29);
    expect(seen.has("n0")).toBe(false);
  }
});

it("removes members at the end of a round if they have been dead for long, but not this node", () => {
  const { list, rng } = listOf(4);
  list.replace(memberOf("n3", { state: MemberState.left, since: 0 }));
  list.replace(memberOf("n1", { state: MemberState.dead, since: 100 }));
  expect(list.aliveCount).toBe(2);
  const forgotten: string[] = [];
  list.endTurn("n3", rng, 150, 100, (name) => forgotten.push(name));
  expect(forgotten).toEqual([]);
  list.endTurn("n3", rng, 201, 100, (name) => forgotten.push(name));
  expect(forgotten).toEqual(["n1"]);
  expect([list.get("n1"), list.length, list.aliveCount]).toEqual([undefined, 3, 2]);
});

it("chooses distinct members at random, all of them where the list is short", () => {
  const { list, rng } = listOf(100);
  const counts = new Map<string, number>();
  for (let i = 0; i < 3000; i++) {
    const chosen = list.random(3, rng, ({ name }) => name !== "n5");
    expect(new Set(chosen).size).toBe(3);
    for (const { name } of chosen) counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  expect(counts.has("n5")).toBe(false);
  for (const count of counts.values()) expect(Math.abs(count - 91)).toBeLessThan(50);
  const small = listOf(3);
  for (let i = 0; i < 50; i++) expect(small.list.random(3, small.rng, () => true)).toHaveLength(3);
});

it("stores equal bytes once, also for lists that share `seen`, and copies others", () => {
  const seen = new Map<string, Member>();
  const rng = new Rng(1);
  const lent = Uint8Array.of(1, 2, 3, 4);
  const told = { name: "x", addr: lent, port: 1, meta: Uint8Array.of(7), vsn, incarnation: 1, since: 0 };
  const described = (list: MemberList) => list.describe(told);
  const lists = [new MemberList(seen), new MemberList(seen)];
  const [a, b] = lists.map((list) => {
    const member = described(list);
    list.add(member, rng);
    return member;
  });
  expect([b!.addr, b!.endpoint, b!.meta]).toEqual([a!.addr, a!.endpoint, a!.meta]);
  expect(b!.addr).toBe(a!.addr);
  expect(b!.meta).toBe(a!.meta);
  expect(b!.endpoint).toBe(a!.endpoint);
  lent[0] = 9;
  expect(a!.endpoint.address).toBe("1.2.3.4");
  expect(a!.addr[0]).toBe(1);
  expect(described(lists[0]!).endpoint.address).toBe("9.2.3.4");
});
