import { defaultSettings, type LabAction, Session } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import { frameOf } from "../simulator/frame.ts";
import { isCut } from "./marks.ts";

test.each<LabAction>([
  { type: "cut", members: [0, 1] },
  { type: "cut-link", members: [2, 6] },
])("after $type, the network can be healed once", (action) => {
  const session = new Session({ ...defaultSettings, members: 8 });
  const now = () => isCut(frameOf(session, new Float64Array()));
  expect(now()).toBe(false);
  session.act(action);
  expect(now()).toBe(true);
  session.act({ type: "heal" });
  expect(now()).toBe(false);
});
