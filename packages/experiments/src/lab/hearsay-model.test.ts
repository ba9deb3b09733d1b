import { expect, test } from "vitest";
import type { LabAction } from "./action.ts";
import { Goal } from "./goal.ts";
import { hearsayModel } from "./hearsay-model.ts";
import { Session } from "./session.ts";
import { defaultSettings } from "./settings.ts";

const smallSide = { type: "write", member: 0, value: "A" } as const;
const largeSide = { type: "write", member: 4, value: "B" } as const;

test.each([
  [smallSide, largeSide],
  [largeSide, smallSide],
])("after a partition, %j loses to the later %j", (first, last) => {
  const session = new Session({ ...defaultSettings, members: 5, crashReports: true }, [], hearsayModel);
  const valuesAfter = (action: LabAction) => {
    session.act(action);
    new Goal(session, "converged").run(Number.POSITIVE_INFINITY);
    return session.values?.join("");
  };
  session.act({ type: "cut", members: [0, 1] });
  valuesAfter(first);
  expect(valuesAfter(last)).toBe("AABBB");
  expect(valuesAfter({ type: "heal" })).toBe(last.value.repeat(5));
  // The picture then follows the next story.
  expect(valuesAfter({ type: "infect", member: 0 })).toBeUndefined();
});
