import type { MemberView } from "@hearsay/core";
import { expect, it, test } from "vitest";
import { Agreement } from "./agreement.ts";
import type { CheckerContext, Watched } from "./checker.ts";

/** What a member has of itself, and what others should have of it. */
const view = (name: string, changes: Partial<MemberView> = {}): MemberView => ({
  name,
  addr: Uint8Array.of(10, 0, 0, 1),
  port: 7946,
  endpoint: { address: "10.0.0.1", port: 7946 },
  meta: Uint8Array.of(1),
  vsn: new Uint8Array(6),
  incarnation: 2,
  state: "alive",
  since: 0,
  ...changes,
});

/** A pool of the running members a and b, which have healed at 1000 ms. Statuses belong to a layer above the detector. */
function watch() {
  const reports: string[] = [];
  const living = ["a", "b"].map((name) => ({ name, swim: { local: () => view(name) } }) as unknown as Watched);
  const context = {
    now: 0,
    healedAt: 1000,
    living: () => living,
    bounds: () => ({ verdictsMs: 100, agreementMs: 500 }),
    report: (...[, node, what, about]: Parameters<CheckerContext["report"]>) =>
      void reports.push(`${node} about ${about}: ${what}`),
  };
  const agreement = new Agreement();
  return {
    agreement,
    /** The reports after a look at the members that `a` lists. */
    look(now: number, members: readonly MemberView[], statuses?: readonly (readonly [string, string])[]): string[] {
      context.now = now;
      const node = { ...living[0]!, statuses: statuses && (() => new Map(statuses)) };
      agreement.onLook(node, members, context as unknown as CheckerContext);
      agreement.onRound(context as unknown as CheckerContext);
      return reports.splice(0);
    },
  };
}

const right = [view("a"), view("b")];

test.each<[string, readonly MemberView[], (readonly (readonly [string, string])[])?]>([
  ["b: suspect here, but running", [view("a"), view("b", { state: "suspect" })]],
  ["b: incarnation 1 here, but 2 in its own view", [view("a"), view("b", { incarnation: 1 })]],
  [
    "b: at 10.0.0.1:80 here, but at 10.0.0.1:7946 in its own view",
    [view("a"), view("b", { endpoint: { address: "10.0.0.1", port: 80 } })],
  ],
  ["b: meta here differs from its own view", [view("a"), view("b", { meta: Uint8Array.of(2) })]],
  ["c: alive here, but gone", [...right, view("c")]],
  ["b: unknown here, but running", [view("a")]],
  [
    "b: wrongly reported as left to the layer above",
    right,
    [
      ["a", "alive"],
      ["b", "left"],
    ],
  ],
  [
    "c: wrongly reported as alive to the layer above",
    right,
    [
      ["a", "alive"],
      ["b", "alive"],
      ["c", "alive"],
    ],
  ],
])("%s: allowed until the time for agreement is over", (what, members, statuses) => {
  const { look } = watch();
  expect(look(1499, members, statuses)).toEqual([]);
  expect(look(1500, members, statuses)).toEqual([`a about ${what[0]}: ${what}; 500 ms after healing`]);
});

it("counts further differences, and looks at nothing before the pool has healed", () => {
  const { look, agreement } = watch();
  expect(look(999, [])).toEqual([]);
  expect(look(2000, [view("b", { incarnation: 1 }), view("c")])[0]).toMatch(/; 1000 ms after healing, and 1 more$/);
  expect(agreement.agreedAt).toBe(Number.POSITIVE_INFINITY);
});

it("is reached when suspicions from before have ended, and must last from then on", () => {
  const { look, agreement } = watch();
  look(1099, right);
  expect(agreement.agreedAt).toBe(Number.POSITIVE_INFINITY);
  // Dead members may stay in the lists for a while.
  expect(look(1100, [...right, view("c", { state: "dead" }), view("d", { state: "left" })])).toEqual([]);
  expect(agreement.agreedAt).toBe(1100);
  expect(look(1150, [view("a"), view("b", { state: "suspect" })])).toEqual([
    "a about b: b: suspect here, but running; 50 ms after all had agreed",
  ]);
});
