import { describe, expect, it } from "vitest";
import { ObserverRing } from "./observer-ring.ts";

const names = Array.from({ length: 40 }, (_, i) => `member-${i}`);

describe("the observers of a member", () => {
  it("are ten other members, and each member observes ten", () => {
    const ring = new ObserverRing(() => names);
    const observers = names.flatMap((name) => ring.observersOf(name));
    for (const name of names) {
      expect(new Set(ring.observersOf(name)).size).toBe(10);
      expect(ring.observersOf(name)).not.toContain(name);
      expect(observers.filter((other) => other === name)).toHaveLength(10);
      for (const subject of ring.subjectsOf(name)) expect(ring.observersOf(subject)).toContain(name);
    }
  });

  it("are the same in whatever order the members became known, and after joins and failures", () => {
    const ring = new ObserverRing(() => names.slice(5).reverse());
    ring.observersOf("member-7");
    for (const name of names.slice(0, 5)) ring.set(name, true);
    ring.set("member-3", true);
    ring.set("member-9", false);
    ring.set("unknown", false);
    const expected = new ObserverRing(() => names.filter((name) => name !== "member-9"));
    for (const name of names) expect(ring.observersOf(name)).toEqual(expected.observersOf(name));
  });

  it("are all others in a small pool", () => {
    const ring = new ObserverRing(() => ["a", "b", "c"]);
    expect([...ring.observersOf("b")].sort()).toEqual(["a", "c"]);
    expect(ring.observersOf("d")).toHaveLength(3);
    expect(new ObserverRing(() => ["a"]).observersOf("a")).toEqual([]);
  });
});
