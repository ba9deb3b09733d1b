/** Members of an epidemic that are dead, suspended or cut off: they neither tell nor hear anything. */
import { expect, test } from "vitest";
import type { LabAction } from "./action.ts";
import { Content } from "./model.ts";
import { Session } from "./session.ts";
import { defaultSettings, type LabMode } from "./settings.ts";
import { Stage } from "./story.ts";

/** Members that have heard the rumour after each of these actions and five seconds, and who sent messages. */
function heard(mode: LabMode, actions: readonly LabAction[]): { readonly heard: string[]; readonly sent: Set<number> } {
  const sent = new Set<number>();
  const session = new Session({ ...defaultSettings, mode, members: 8 });
  session.onMessage = (from) => sent.add(from);
  const after = actions.map((action) => {
    session.act(action);
    session.run(5000);
    return [...session.stages].flatMap((stage, member) => (stage === Stage.knows ? member : [])).join("");
  });
  return { heard: after, sent };
}

test.each(["push", "pull", "push-pull"] as const)("%s", (mode) => {
  const infect = { type: "infect", member: 3 } as const;
  const dead = heard(mode, [{ type: "kill", member: 5 }, { type: "infect", member: 5 }, infect]);
  expect(dead.heard).toEqual(["", "", "0123467"]);
  expect(dead.sent).not.toContain(5);
  expect(heard(mode, [{ type: "kill", member: 5 }, infect, { type: "restart", member: 5 }]).heard).toEqual([
    "",
    "0123467",
    "01234567",
  ]);
  expect(heard(mode, [{ type: "crash", member: 5 }, infect]).sent).not.toContain(5);
  // A paused member passes its rumour on when it runs again.
  expect(heard(mode, [{ type: "pause", member: 3, ms: 12_000 }, infect, { type: "heal" }]).heard).toEqual([
    "",
    "3",
    "01234567",
  ]);
  // The longer of two pauses counts, and a dead member's process does not wake.
  const pauses = [
    { type: "pause", member: 5, ms: 18_000 },
    { type: "pause", member: 5, ms: 1000 },
  ] as const;
  expect(heard(mode, [...pauses, infect, { type: "heal" }]).heard).toEqual(["", "", "0123467", "01234567"]);
  expect(heard(mode, [{ type: "kill", member: 5 }, pauses[1], infect]).heard).toEqual(["", "", "0123467"]);
  const cuts = [
    { type: "cut", members: [5, 6] },
    { type: "cut", members: [0, 1] },
  ] as const;
  expect(heard(mode, [...cuts, infect, { type: "heal" }]).heard).toEqual(["", "", "234567", "01234567"]);
});

test.each([
  // A pushed rumour travels for a round. A question takes the first half of one, and its answer the second.
  ["push", ["rumour 0 to 200"]],
  ["pull", ["question 0 to 100", "rumour 100 to 200"]],
  ["push-pull", ["question 0 to 100", "rumour 0 to 200"]],
] as const)("%s: messages take the time that the picture gives them", (mode, expected) => {
  const seen = new Set<string>();
  const session = new Session({ ...defaultSettings, mode, members: 8 });
  session.onMessage = (_from, _to, content, sentAt, arrivesAt) =>
    seen.add(`${content === Content.rumour ? "rumour" : "question"} ${sentAt - 700} to ${arrivesAt! - 700}`);
  // Between two rounds: the first one with the rumour begins at once.
  session.run(700);
  seen.clear();
  session.act({ type: "infect", member: 3 });
  session.run(1);
  expect([...seen].sort()).toEqual(expected);
});
