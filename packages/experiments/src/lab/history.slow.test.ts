/**
 * A session with every action in every mode, as it is recorded in `history.txt`. If a difference is intended,
 * `npm test -- lab/history -u` writes the new one.
 */
import { expect, it } from "vitest";
import { fixedSeeds } from "../../../../tests/seeds.ts";
import { epidemicModes } from "../spread/epidemic.ts";
import type { LabAction } from "./action.ts";
import { hearsayModel } from "./hearsay-model.ts";
import { Session } from "./session.ts";
import { defaultSettings, type LabMode, type LabSettings } from "./settings.ts";

fixedSeeds();

const actions: readonly (readonly [LabAction, ms: number])[] = [
  [{ type: "infect", member: 3 }, 2000],
  [{ type: "kill", member: 7 }, 12_000],
  [{ type: "pause", member: 5, ms: 4500 }, 8000],
  [{ type: "slow", members: [1, 2], ms: 3000 }, 8000],
  [{ type: "cut-link", members: [2, 6] }, 5000],
  [{ type: "restart", member: 7 }, 3000],
  [{ type: "accuse", by: 4, member: 1 }, 8000],
  [{ type: "cut", members: [0, 1, 2, 3] }, 12_000],
  [{ type: "heal" }, 15_000],
];

const inTenths = (_key: string, value: unknown) => (typeof value === "number" ? Math.round(10 * value) / 10 : value);

function history(mode: LabMode, changes: Partial<LabSettings> = {}): string[] {
  const settings = { ...defaultSettings, mode, members: 10, loss: 0.02, seed: 3, ...changes };
  const lab = new Session(settings, [], settings.signedClaims ? hearsayModel : undefined);
  let contents: number[] = [];
  let lost = 0;
  lab.onMessage = (_from, _to, content, _sentAt, arrivesAt) => {
    contents[content] = (contents[content] ?? 0) + 1;
    if (arrivesAt === undefined) lost++;
  };
  const lines = [JSON.stringify({ mode, ...changes })];
  for (const [action, ms] of actions) {
    lab.act(action);
    const processes = Array.from({ length: settings.members }, (_, member) => lab.process(member)).join("");
    lab.run(ms);
    const messages = Array.from(contents, (count) => count ?? 0).join(" ");
    lines.push(
      `  ${JSON.stringify(action)}`,
      `    processes ${processes}, messages ${messages}, ${lost} lost`,
      `    ${JSON.stringify({ ...lab.story?.subject, ...lab.story?.milestones }, inTenths)}`,
    );
    contents = [];
  }
  return lines;
}

it("has the recorded messages and stories", async () => {
  const lines = [
    ...(["swim", "heartbeats", "central", ...epidemicModes] as const).flatMap((mode) => history(mode)),
    ...history("swim", { signedClaims: true }),
    ...history("swim", { lifeguard: false, indirectPings: 0, fanout: 1, intervalMs: 500, latencyMs: 50 }),
  ];
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("history.txt");
});
