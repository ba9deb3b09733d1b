import { expect, test } from "vitest";
import { inPoolOf, type LabAction } from "./action.ts";

const cases: readonly (readonly [LabAction, LabAction])[] = [
  [
    { type: "kill", member: 9 },
    { type: "kill", member: 4 },
  ],
  // Member 0 can be the master.
  [
    { type: "kill", member: 10 },
    { type: "kill", member: 4 },
  ],
  [
    { type: "pause", member: 4, ms: 10 },
    { type: "pause", member: 4, ms: 10 },
  ],
  [
    { type: "accuse", by: 7, member: 2 },
    { type: "accuse", by: 2, member: 3 },
  ],
  [
    { type: "accuse", by: 1, member: 8 },
    { type: "accuse", by: 1, member: 3 },
  ],
  [
    { type: "cut-link", members: [4, 9] },
    { type: "cut-link", members: [4, 0] },
  ],
  [
    { type: "cut", members: [1, 4, 7, 12] },
    { type: "cut", members: [1, 4] },
  ],
  // Each side needs a member.
  [
    { type: "cut", members: [0, 1, 2, 3, 4, 5, 6] },
    { type: "cut", members: [0, 1] },
  ],
  [
    { type: "cut", members: [7, 8] },
    { type: "cut", members: [0, 1] },
  ],
  [
    { type: "slow", members: [3, 8], ms: 10 },
    { type: "slow", members: [3], ms: 10 },
  ],
  [{ type: "heal" }, { type: "heal" }],
];

test.each(cases)("%j is %j in a pool of 5", (action, same) => {
  expect(inPoolOf(5, action)).toEqual(same);
});
