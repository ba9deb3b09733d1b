import { expect, test } from "vitest";
import { ListedMembers } from "../testing/listed-members.ts";
import { MemberSelector, type Selectable } from "./member-selector.ts";
import { rendezvous } from "./rendezvous.ts";

const member = (name: string, fields: Partial<Selectable> = {}): Selectable => ({
  name,
  state: "alive",
  status: "alive",
  tags: { role: "web" },
  ...fields,
});

function pool(...members: Selectable[]) {
  const source = new ListedMembers(members);
  const selector = new MemberSelector<Selectable>("me", source);
  return { source, selector };
}

test("living members, and candidates for the owner of a key", () => {
  const { selector } = pool(
    member("me"),
    member("a"),
    member("suspect", { state: "suspect" }),
    member("leaving", { status: "leaving" }),
    member("failed", { state: "dead", status: "failed" }),
    member("left", { state: "left", status: "left" }),
    member("db", { tags: { role: "db", zone: "x" } }),
    member("untagged", { tags: {} }),
  );
  const names = (tags: Record<string, string>, withSelf = false) => selector.alive(tags, withSelf).map((m) => m.name);
  expect(names({ role: "web" })).toEqual(["a"]);
  expect(names({ role: "web" }, true)).toEqual(["a", "me"]);
  expect(names({})).toEqual(["a", "db", "untagged"]);
  expect(names({ role: "db", zone: "x" })).toEqual(["db"]);
  expect(names({ role: "db", zone: "y" })).toEqual([]);
  // Not inherited ones.
  expect(names({ toString: "x" })).toEqual([]);
  const candidates = ["me", "a", "suspect", "leaving"];
  for (const key of ["k1", "k2", "k3"]) {
    expect(selector.owners(key, 9, { role: "web" })).toEqual(rendezvous(key, candidates, 9));
  }
  expect(selector.owners("k1", 1, { role: "cache" })).toEqual([]);
});

test("damped members are selected only if all are damped", () => {
  const db = { tags: { role: "db" }, damped: true } as const;
  const { selector } = pool(member("me"), member("a"), member("b", { damped: true }), member("c", db), member("d", db));
  const names = (tags: Record<string, string>) => selector.alive(tags, false).map(({ name }) => name);
  expect(names({})).toEqual(["a"]);
  expect(names({ role: "db" })).toEqual(["c", "d"]);
});

test("a member is read once for each change of it", () => {
  const { source, selector } = pool(member("me"), member("a"));
  for (let i = 0; i < 300; i++) {
    selector.alive({ role: "web" }, false).length = 0;
    selector.owners(`key ${i}`, 1, { role: "web", i: `${i}` });
  }
  expect(selector.alive({ role: "web" }, false)).toHaveLength(1);
  expect(source.reads).toBe(2);
  source.set(member("b"));
  expect(selector.alive({ role: "web" }, false)).toHaveLength(2);
  expect(selector.owners("key", 9, {})).toHaveLength(3);
  expect(source.reads).toBe(3);
});

test("a selection keeps its tags when the caller changes the object", () => {
  const { source, selector } = pool(member("a"));
  const tags = { role: "web" };
  selector.alive(tags, false);
  tags.role = "db";
  source.set(member("b"));
  expect(selector.alive({ role: "web" }, false)).toHaveLength(2);
});
