import fc from "fast-check";
import { expect, test } from "vitest";
import { KEPT_CHANGES } from "../members/change-log.ts";
import { diffSorted } from "../members/sorted-lists.ts";
import { ZoneCounts } from "../metrics/zone-counts.ts";
import { ListedMembers, zoneCounts } from "../testing/listed-members.ts";
import { MemberSelector, serving } from "./member-selector.ts";
import { hasTags } from "./owner-rule.ts";
import { Candidates, rendezvous } from "./rendezvous.ts";
import { Selection } from "./selection.ts";

const name = fc.constantFrom("me", "a", "B", "b", "node-10", "node-9", "ä", "😀", "ｚ");
const tags = fc.constantFrom<Record<string, string>>({}, { zone: "x" }, { zone: "y" }, { zone: "x", role: "db" });
const health = fc.constantFrom(
  { status: "alive", state: "alive" },
  { status: "alive", state: "alive", damped: true },
  { status: "alive", state: "alive", stopping: true },
  { status: "alive", state: "suspect" },
  { status: "leaving", state: "alive" },
  { status: "failed", state: "dead" },
  { status: "left", state: "left" },
);
const member = fc.tuple(name, tags, health).map(([name, tags, health]) => ({ name, tags, ...health }));
type Drawn = typeof member extends fc.Arbitrary<infer M> ? M : never;

/** Some changes, and then a read. A name alone is a reaped member. After an overflow the log has lost these changes. */
const step = fc.record({
  changes: fc.array(fc.oneof(member, member, name), { maxLength: 6 }),
  overflows: fc.nat(9).map((draw) => draw === 5),
  wanted: tags,
  withSelf: fc.boolean(),
});

const isCandidate = (one: Drawn, wanted: Record<string, string>) =>
  (one.state === "alive" || one.state === "suspect") && hasTags(one, wanted);
const namesOf = (members: readonly Drawn[]) => members.map((one) => one.name);

test("followed selections equal selections that are built anew", () => {
  const property = fc.property(fc.array(step, { minLength: 5 }), (steps) => {
    const source = new ListedMembers<Drawn>();
    const selector = new MemberSelector<Drawn>("me", source);
    const zones = new ZoneCounts(source);
    const inZone = (one: Drawn) => isCandidate(one, { zone: "x" });
    const selection = new Selection<Drawn>(source, inZone);
    let before: Drawn[] = [];
    for (const { changes, overflows, wanted, withSelf } of steps) {
      for (const change of changes) {
        if (typeof change === "string") source.delete(change);
        else source.set(change);
      }
      if (overflows) for (let i = 0; i < 2 * KEPT_CHANGES; i++) source.changes.add("other");
      const all = source.members().sort((a, b) => (a.name < b.name ? -1 : 1));
      expect(selector.alive(wanted, withSelf)).toEqual(serving(all, wanted, withSelf ? undefined : "me"));
      const owners = rendezvous("key", namesOf(all.filter((one) => isCandidate(one, wanted))), 9);
      expect(selector.owners("key", 9, wanted)).toEqual(owners);
      expect(zones.read()).toEqual(zoneCounts(all));

      const held = { members: selection.members, candidates: selection.candidates };
      const after = all.filter(inZone);
      const added = namesOf(after).filter((one) => !namesOf(before).includes(one));
      const removed = namesOf(before).filter((one) => !namesOf(after).includes(one));
      expect(selection.update()).toEqual(
        added.length + removed.length > 0 ? { added, removed, previous: before } : undefined,
      );
      expect(selection.members).toEqual(after);
      expect(diffSorted(held.candidates.names, selection.candidates.names)).toEqual({ added, removed });
      expect(held.members).toEqual(before);
      expect(held.candidates.rank("key", 9)).toEqual(rendezvous("key", namesOf(before), 9));
      before = after;
    }
  });
  fc.assert(property, { numRuns: 60 });
});

test.each([1, 30, 200])("candidates rank as new ones after %i joins and as many failures at once", (count) => {
  // The first words of these two names are equal, so their second words decide.
  const twins = ["node-31705", "node-40730"];
  const names = Array.from({ length: 300 + count }, (_, i) => `node-${i}`);
  const changed = new Candidates([...twins, ...names.slice(0, 300)]).with(names.slice(300), names.slice(0, count));
  const anew = new Candidates([...twins, ...names.slice(count)]);
  expect(changed.names).toEqual(anew.names);
  for (const key of "abcdef") expect(changed.rank(key, 302)).toEqual(anew.rank(key, 302));
});
