/**
 * Simulates the plans of whole pools in virtual time: after a power cut each member knows all names, and no members are
 * connected.
 */
import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import type { RememberedMember } from "../snapshot/state.ts";
import { type MembershipStatus, RejoinPlan } from "./rejoin-plan.ts";

const member = (i: number): RememberedMember => ({ name: `n${i}`, address: `10.0.${i >> 8}.${i & 255}`, port: 7946 });
const members = (count: number) => Array.from({ length: count }, (_, i) => member(i));
const missing = (): MembershipStatus => "missing";
const dayMs = 86_400_000;

function planOf(count: number, random: () => number = () => 0.5, giveUpMs = dayMs): RejoinPlan {
  return new RejoinPlan({ members: members(count), random, giveUpMs });
}

/** Rounds without an answer until `untilMs`: when they began, and how many candidates each had. */
function failedAttempts(plan: RejoinPlan, untilMs: number, alive: number): { at: number; tried: number }[] {
  const rounds: { at: number; tried: number }[] = [];
  for (let now = 0; now <= untilMs; now = plan.deadline) {
    rounds.push({ at: now, tried: plan.begin(now, alive, missing).candidates.length });
    plan.done(now, alive);
  }
  return rounds;
}

/**
 * Simulates a pool of `size` members, of which `living` start within a second of each other. `pieces`: the parts that are
 * connected by then. An exchange connects two parts, and all members of a part know each other. Returns when the last two parts
 * met, and the number of exchanges.
 */
function comeBack(options: { size: number; living: number; pieces: number; seed: number; networkAt?: number }) {
  const { size, living, pieces, seed, networkAt = 0 } = options;
  const rng = new Rng(seed);
  const piece = Array.from({ length: living }, (_, i) => i % pieces);
  const sizes = Array.from({ length: pieces }, (_, i) => piece.filter((each) => each === i).length);
  const nodes = piece.map((_, id) => ({ id, at: rng.float() * 1000, plan: planOf(size, () => rng.float()) }));
  let contacts = 0;
  let left = pieces;
  for (;;) {
    const node = nodes.reduce((a, b) => (b.at < a.at ? b : a));
    const now = node.at;
    if (now > 3_600_000) return { oneAfterMs: Number.POSITIVE_INFINITY, contacts };
    const isHere = (name: string) => piece[Number(name.slice(1))] === piece[node.id];
    const { candidates } = node.plan.begin(now, sizes[piece[node.id]!]!, ({ name }) =>
      isHere(name) ? "member" : "missing",
    );
    for (const candidate of candidates) {
      contacts++;
      const other = piece[Number(candidate.name.slice(1))];
      if (other === undefined || now < networkAt) continue;
      node.plan.answered(candidate);
      const mine = piece[node.id]!;
      sizes[mine]! += sizes[other]!;
      for (const [id, each] of piece.entries()) if (each === other) piece[id] = mine;
      if (--left === 1) return { oneAfterMs: now - networkAt, contacts };
      break;
    }
    node.plan.done(now, sizes[piece[node.id]!]!);
    node.at = node.plan.deadline;
  }
}

describe("rounds", () => {
  test("begin at once, then after pauses that double to 15 s, or 30 s while other members are alive, with random length from half to the whole", () => {
    for (const [alive, longest] of [
      [1, 15_000],
      [2, 30_000],
    ] as const) {
      for (const random of [0, 0.999]) {
        const plan = planOf(10, () => random);
        expect(plan.deadline).toBe(Number.NEGATIVE_INFINITY);
        const at = failedAttempts(plan, 300_000, alive).map((round) => round.at);
        const pauses = at.slice(1).map((each, i) => each - at[i]!);
        expect(pauses.length).toBeGreaterThan(9);
        for (const [i, pause] of pauses.entries()) {
          expect(pause).toBeCloseTo(Math.min(1000 * 2 ** i, longest) * (0.5 + random / 2), 6);
        }
      }
    }
  });

  test("contact few members in a pool of any size, and all members in turn", () => {
    for (const [count, alive, most] of [
      [5000, 1, 16],
      [4000, 1000, 4],
      [4000, 2, 4],
      [3, 1, 3],
    ] as const) {
      const tried = failedAttempts(planOf(count), 600_000, alive).map((round) => round.tried);
      expect(Math.max(...tried)).toBe(most);
      expect(tried.length).toBeLessThan(60);
    }
    const plan = planOf(40);
    const names = [0, 1, 2].flatMap((now) => {
      const { candidates } = plan.begin(now, 1, missing);
      plan.done(now, 1);
      return candidates.map(({ name }) => name);
    });
    expect(new Set(names.slice(0, 40)).size).toBe(40);
  });

  test("of a large pool contact about as many members as are missing, all nodes together", () => {
    const rng = new Rng(1);
    let contacts = 0;
    for (let i = 0; i < 1000; i++) contacts += planOf(20, () => rng.float()).begin(0, 1000, missing).candidates.length;
    expect(contacts).toBeGreaterThan(5);
    expect(contacts).toBeLessThan(40);
  });

  test("do not wait for the end of a long pause when the network has changed", () => {
    const plan = planOf(10);
    failedAttempts(plan, 300_000, 1);
    plan.catchUp(300_100);
    expect(plan.deadline).toBe(300_600);
    expect(failedAttempts(plan, 0, 1)).toHaveLength(1);
    plan.catchUp(300_100);
    expect(plan.deadline).toBe(750);
  });

  test("one at a time; none once nobody is missing", () => {
    const plan = planOf(2);
    plan.begin(0, 1, missing);
    expect(plan.deadline).toBe(Number.POSITIVE_INFINITY);
    plan.done(0, 1);
    expect(plan.deadline).toBe(750);
    plan.begin(750, 3, () => "member");
    plan.done(750, 3);
    expect([plan.missingCount, plan.deadline]).toEqual([0, Number.POSITIVE_INFINITY]);
  });
});

describe("a member", () => {
  test("that answered is not contacted again, and the next round is near", () => {
    const plan = planOf(2);
    failedAttempts(plan, 60_000, 1);
    const [first] = plan.begin(100_000, 1, missing).candidates;
    plan.answered(first!);
    plan.done(100_000, 2);
    expect(plan.deadline).toBe(100_750);
    expect(plan.begin(100_750, 1, missing).candidates).not.toContain(first);
  });

  test("that has left is forgotten, unlike one that the pool knows", () => {
    const plan = planOf(3);
    const { forgotten, candidates } = plan.begin(0, 1, ({ name }) =>
      name === "n0" ? "gone" : name === "n1" ? "member" : "missing",
    );
    expect(forgotten).toEqual([member(0)]);
    expect(candidates).toEqual([member(2)]);
  });

  test("that had failed is contacted after those that were alive", () => {
    const [failed, ...others] = members(17);
    const plan = new RejoinPlan({ members: others, failed: [failed!], random: () => 0.5, giveUpMs: dayMs });
    expect(plan.begin(0, 1, missing).candidates).not.toContain(failed);
    plan.done(0, 1);
    expect(plan.begin(1000, 1, missing).candidates[0]).toBe(failed);
  });

  test("is given up after the time limit while other members are alive, otherwise never", () => {
    const plan = planOf(1, () => 0.5, 10_000);
    for (const now of [0, 50_000, 100_000]) expect(plan.begin(now, 1, missing).forgotten).toEqual([]);
    expect(plan.begin(100_001, 2, missing).forgotten).toEqual([]);
    expect(plan.begin(110_000, 2, missing).forgotten).toEqual([]);
    expect(plan.begin(110_001, 2, missing)).toEqual({ candidates: [], forgotten: [member(0)] });
  });
});

describe("parts of one pool are connected again within half a minute", () => {
  const seeds = Array.from({ length: 20 }, (_, i) => i + 1);
  test.each([
    ["16, all alone", { size: 16, living: 16, pieces: 16 }],
    ["16, in two halves", { size: 16, living: 16, pieces: 2 }],
    [
      "16, alone until the network is there after ten minutes",
      { size: 16, living: 16, pieces: 16, networkAt: 600_000 },
    ],
    ["16, in halves until the network is whole", { size: 16, living: 16, pieces: 2, networkAt: 600_000 }],
    ["100 of which 80 are gone for good, all alone", { size: 100, living: 20, pieces: 20 }],
    ["100 of which 80 are gone for good, in two halves", { size: 100, living: 20, pieces: 2 }],
  ])("%s", (_, pool) => {
    for (const seed of seeds) expect(comeBack({ ...pool, seed }).oneAfterMs).toBeLessThan(30_000);
  });

  test("500 of which 400 are gone for good, after a few contacts for each member", () => {
    const { oneAfterMs, contacts } = comeBack({ size: 500, living: 100, pieces: 100, seed: 1 });
    expect(oneAfterMs).toBeLessThan(30_000);
    expect(contacts).toBeLessThan(30 * 100);
  });
});
