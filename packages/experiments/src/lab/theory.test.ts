import { expect, test } from "vitest";
import { defaultSettings, isEpidemic, type LabMode, type LabSettings } from "./settings.ts";
import type { Subject } from "./story.ts";
import { type Theory, theoryOf } from "./theory.ts";

const rumour: Subject = { kind: "rumour", member: 0 };
const killed = (member: number): Subject => ({ kind: "member", member, cause: "killed" });

test.each<LabMode>(["swim", "push", "pull", "push-pull"])(
  "%s: half, 99 % and all members follow in this order",
  (mode) => {
    for (const members of [5, 40, 200]) {
      const { planned, textbook } = theoryOf({ ...defaultSettings, mode, members }, rumour, false)!;
      for (const { half = 0, most = 0, all = 0 } of [planned, textbook]) {
        expect(most).toBeGreaterThanOrEqual(half);
        expect(all).toBeGreaterThanOrEqual(most);
      }
    }
  },
);

/** The milestones, and the times at which the curve has some numbers of members. */
function text(theory: Theory): string {
  const times = (found: object) => JSON.stringify(found, (_, value) => (value > 0 ? Math.round(value) : value));
  const reached = [10, 75, 149].map((some) => theory.curve.find(([, members]) => members >= some)?.[0] ?? Number.NaN);
  const curve = reached.map(Math.round).join(" ");
  return `planned ${times(theory.planned)}, textbook ${times(theory.textbook)}, curve ${curve} of ${theory.curve.length}`;
}

test("has the recorded times; a different one may be intended", async () => {
  const changes: Partial<LabSettings>[] = [{}, { fanout: 1, intervalMs: 500, loss: 0.2, latencyMs: 40 }];
  const lines: string[] = [];
  for (const mode of ["swim", "heartbeats", "central", "push", "pull", "push-pull"] as const) {
    for (const change of changes) {
      const settings = { ...defaultSettings, mode, members: 150, ...change };
      lines.push(JSON.stringify({ mode, ...change }));
      if (mode === "swim" || isEpidemic(mode)) lines.push(`  rumour: ${text(theoryOf(settings, rumour, false)!)}`);
      if (!isEpidemic(mode)) lines.push(`  killed: ${text(theoryOf(settings, killed(3), false)!)}`);
    }
  }
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("theory.txt");
});

test("there is a theory of rumours and deaths only, and a dead master tells of no death but its own", () => {
  const others: Subject[] = [
    { kind: "member", member: 3, cause: "paused" },
    { kind: "member", member: 3, cause: "restarted" },
    { kind: "pool", cause: "cut" },
    { kind: "accused", slow: [1] },
  ];
  for (const subject of others) expect(theoryOf(defaultSettings, subject, false)).toBeUndefined();
  const central = { ...defaultSettings, mode: "central" } as const;
  expect(theoryOf(central, killed(3), true)).toBeUndefined();
  expect(theoryOf(central, killed(0), true)?.planned.all).toBe(1200);
  expect(theoryOf({ ...central, mode: "heartbeats" }, killed(3), true)?.planned.all).toBe(1200);
});
