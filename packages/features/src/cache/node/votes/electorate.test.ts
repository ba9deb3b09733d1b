/** Vacant seats: a partition can begin between any two votes, and no side then reads while the other side writes. */

import { expect, test } from "vitest";
import { Electorate } from "./electorate.ts";

/** Owners with names of one letter, whose roll calls the test delivers. */
class Owners {
  readonly #electorates = new Map<string, Electorate>();
  /** The owners whose votes lack the seats, because they run without the option `majority`. */
  readonly #withoutOption: string;
  #now = 0;

  constructor(names: string, withoutOption = "") {
    this.#withoutOption = withoutOption;
    for (const [i, name] of [...names].entries()) {
      this.start(name, names.slice(0, i));
      this.talk(names.slice(0, i + 1));
    }
  }

  start(name: string, peers: string): void {
    this.#electorates.set(name, new Electorate(name));
    this.list(name, peers, "alive");
  }

  /** @param witnesses the owners that learn of the stop */
  stop(name: string, witnesses: Iterable<string> = this.#electorates.keys()): void {
    this.#now++;
    for (const witness of witnesses) this.#of(witness).remove(name, this.#now);
  }

  /** Both groups list each other in this state. */
  list(some: string, others: string, state: "alive" | "failed" | "returned"): void {
    for (const one of some)
      for (const other of others) {
        this.#of(one).list(other, state, this.#now);
        this.#of(other).list(one, state, this.#now);
      }
    for (const name of some + others) this.#of(name).review(this.#now);
  }

  callRoll(caller: string, voters: string): void {
    this.#now++;
    for (const voter of voters.replace(caller, "")) {
      const { failed, reached, onVote } = this.#of(caller).call(voter, this.#now);
      const vote = this.#of(voter).vote(caller, failed, this.#now, reached);
      if (vote) onVote(this.#withoutOption.includes(voter) ? { ...vote, seats: undefined } : vote);
    }
    this.#of(caller).review(this.#now);
  }

  /** The owners of each side call the roll for five seconds. */
  talk(...sides: string[]): void {
    for (let round = 0; round < 10; round++) {
      this.#now += 500;
      for (const side of sides) for (const caller of side) this.callRoll(caller, side);
    }
  }

  /** The most that any owner of each side may do, once the sides have talked. */
  rights(...sides: string[]): string {
    this.talk(...sides);
    return this.presentRights(...sides);
  }

  /** Like `rights`, without further roll calls. */
  presentRights(...sides: string[]): string {
    const has = (side: string, need: "half" | "majority") =>
      [...side].some((name) => this.#of(name).permits(need, undefined, this.#now));
    const rightOf = (side: string) => {
      if (has(side, "majority")) return "read";
      return has(side, "half") ? "write" : "none";
    };
    return sides.map(rightOf).join(" | ");
  }

  #of(name: string): Electorate {
    return this.#electorates.get(name)!;
  }
}

/** All sequences of these letters, up to a length. */
function sequences(letters: string, length: number): string[] {
  if (length === 0) return [""];
  return ["", ...sequences(letters, length - 1).flatMap((rest) => [...letters].map((first) => first + rest))];
}

test.each([
  ["a", "b"],
  ["ab", "cd"],
])("an owner leaves, and returns to %s, which is cut off from %s after any roll calls", (near, far) => {
  const outcomes = new Set<string>();
  for (const callers of sequences(near + far, 4)) {
    const owners = new Owners(`${near}${far}x`);
    owners.stop("x");
    for (const caller of callers) owners.callRoll(caller, near + far);
    owners.list(near, far, "failed");
    owners.start("x", near);
    outcomes.add(owners.rights(`${near}x`, far));
  }
  expect([...outcomes].filter((outcome) => outcome.includes("read"))).toEqual(["read | none"]);
  expect(outcomes).toContain("write | write");
});

test.each([
  { near: "a", far: "b", toNear: "xy", toFar: "", rights: "read | none" },
  { near: "a", far: "b", toNear: "x", toFar: "y", rights: "none | none" },
  { near: "a", far: "bc", toNear: "xy", toFar: "", rights: "none | read" },
  { near: "a", far: "b", toNear: "xy", toFar: "", withoutOption: "b", rights: "none | none" },
])(
  "two owners leave just before a partition, and return: %j",
  ({ near, far, toNear, toFar, withoutOption, rights }) => {
    const owners = new Owners(`${near}${far}xy`, withoutOption);
    for (const name of "xy") owners.stop(name);
    owners.list(near, far, "failed");
    for (const [i, name] of [...toNear].entries()) owners.start(name, near + toNear.slice(0, i));
    for (const name of toFar) owners.start(name, far);
    expect(owners.rights(near + toNear, far + toFar)).toBe(rights);
  },
);

test("an owner that restarts at once on the other side gets its seat only after its old votes have expired", () => {
  const owners = new Owners("abx");
  // Only x reaches both a and b, until it stops. The owner b does not learn of that stop.
  owners.talk("ax", "bx");
  owners.stop("x", "a");
  owners.start("x", "a");
  for (const caller of "axaxax") {
    owners.callRoll(caller, "ax");
    expect(owners.presentRights("a", "b")).toBe("none | read");
  }
  expect(owners.rights("ax", "b")).toBe("read | none");
});

test("a restarted owner, which does not list the failed one, takes itself for no half when the partition moves", () => {
  const owners = new Owners("abx");
  owners.list("ax", "b", "failed");
  owners.stop("x");
  owners.start("x", "a");
  expect(owners.rights("ax", "b")).toBe("read | none");
  owners.list("a", "x", "failed");
  owners.list("a", "b", "returned");
  expect(owners.rights("ab", "x")).toBe("read | none");
});

test("newcomers that meet each other just before a minority form no majority", () => {
  const owners = new Owners("abc");
  owners.list("a", "bc", "failed");
  owners.start("x", "");
  owners.start("y", "x");
  owners.list("xy", "a", "alive");
  expect(owners.rights("axy", "bc")).toBe("none | read");
});
