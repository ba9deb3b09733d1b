/** Members of an epidemic that are dead, suspended or cut off: they neither tell nor hear anything. */
import { expect, test } from "vitest";
import type { LabAction } from "./action.ts";
import { EpidemicModel } from "./epidemic-model.ts";
import { Content } from "./model.ts";
import { defaultSettings, type LabMode } from "./settings.ts";

/** Members that have heard the rumour after each of these actions and five seconds, and who sent messages. */
function heard(mode: LabMode, actions: readonly LabAction[]): { readonly heard: string[]; readonly sent: Set<number> } {
  const known = new Set<number>();
  const sent = new Set<number>();
  const model = new EpidemicModel(
    { ...defaultSettings, mode, members: 8 },
    {
      onView: () => {
        throw new Error("an epidemic has no views");
      },
      onRumour: (member) => known.add(member),
      onMessage: (from) => sent.add(from),
    },
  );
  const after = actions.map((action) => {
    model.act(action);
    model.run(5000);
    return [...known].sort().join("");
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
  const onMessage = (_from: number, _to: number, content: Content, sentAt: number, arrivesAt: number | undefined) =>
    seen.add(`${content === Content.rumour ? "rumour" : "question"} ${sentAt - 700} to ${arrivesAt! - 700}`);
  const model = new EpidemicModel(
    { ...defaultSettings, mode, members: 8 },
    { onMessage, onView: () => {}, onRumour: () => {} },
  );
  // Between two rounds: the first one with the rumour begins at once.
  model.run(700);
  seen.clear();
  model.act({ type: "infect", member: 3 });
  model.run(0);
  expect([...seen].sort()).toEqual(expected);
});
