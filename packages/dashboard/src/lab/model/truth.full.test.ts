/** What the page says, beside what the simulated members hold. */
import { Rng } from "@hearsay/core";
import { hearsayModel } from "@hearsay/experiments/lab/hearsay-model";
import {
  defaultSettings,
  hasHearsayNodes,
  type LabAction,
  type LabMode,
  type LabSettings,
  Process,
  Session,
  Stage,
} from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import { offerOf, verbs } from "../controls/verbs.ts";
import { frameOf } from "../simulator/frame.ts";
import { countOf, narrate } from "./narration.ts";

/** A pool after these actions and waits (ms). */
function after(changes: Partial<LabSettings>, ...steps: readonly (LabAction | number)[]): Session {
  const settings = { ...defaultSettings, members: 10, ...changes };
  const session = new Session(settings, [], hasHearsayNodes(settings) ? hearsayModel : undefined);
  for (const step of steps) {
    if (typeof step === "number") session.run(step);
    else session.act(step);
  }
  return session;
}

function pageOf(session: Session) {
  const frame = frameOf(session, new Float64Array());
  const { headline, detail } = narrate(session.settings, frame);
  return { frame, text: `${headline} ${detail}`, ring: countOf(frame).join(" ") };
}

const kill = (member: number) => ({ type: "kill", member }) as const;
const infect = { type: "infect", member: 0 } as const;
const restart = { type: "restart", member: 7 } as const;
const cut = { type: "cut", members: [0, 1, 2, 3, 4] } as const;
const heal = { type: "heal" } as const;

test.each<[RegExp, Partial<LabSettings>, ...(LabAction | number)[]]>([
  [/^9 members have forgotten member 7\./, {}, kill(7), 120_000],
  [/^10 members have forgotten a living peer\..* The network is cut\.$/, {}, cut, 240_000],
  [/^All 10 .* broadcast tree, so the fan-out does not set its speed\.$/, { crashReports: true }, infect, 2000],
  [/^Member 7 is down\. This protocol has no failure detector/, { mode: "push" }, kill(7)],
  [/^The network is cut\..* Members 2 and 7 are down\.$/, { mode: "pull" }, cut, kill(7), kill(2)],
  [/^9 of 10 members have the rumour/, { mode: "push" }, kill(7), infect, 5000, restart],
  [/^5 of 10 members have the rumour.* The network is cut\.$/, { mode: "push" }, cut, infect, 9000],
  [/^The living members are one pool again.* Member 7 is down\.$/, {}, cut, 20_000, kill(7), 9000, heal, 60_000],
  [/^The pool is whole again\. /, {}, cut, heal],
  [/^All members are down\./, { members: 5 }, ...[0, 1, 2, 3, 4].map(kill)],
  [/^All members but member 4 are down\./, { members: 5 }, ...[0, 1, 2, 3].map(kill), 20_000],
  [/^Member 7 is back\./, { mode: "heartbeats" }, { type: "pause", member: 7, ms: 100 }, 200],
  // A change of the protocol repeats the actions of another one.
  [/^All 9 others know that member 7 is dead/, { mode: "heartbeats" }, { type: "crash", member: 7 }, restart, 5000],
  [/all is quiet/, { mode: "central" }, { type: "accuse", by: 1, member: 2 }, { type: "cut-link", members: [1, 2] }],
])("the page says %s", (text, changes, ...steps) => {
  expect(pageOf(after(changes, ...steps)).text).toMatch(text);
});

test("a restart that no member has noticed ends its run", () => {
  expect(pageOf(after({}, kill(7), restart)).frame.story!.cost.isFinal).toBe(true);
});

test("a pool that loses messages is quiet only while no member is suspected", () => {
  const session = after({ loss: 0.5 });
  const members = [...session.sides.keys()];
  const seen = new Set<boolean>();
  for (let i = 0; i < 100; i++, session.run(300)) {
    const isQuiet = members.every((one) => members.every((other) => session.lists!.row(one, other).status === "alive"));
    expect(pageOf(session).text.includes("all is quiet")).toBe(isQuiet);
    seen.add(isQuiet);
  }
  expect(seen.size).toBe(2);
});

/** The stage that a member's list gives it, in a story about these other members. */
function stageByList({ lists }: Session, observer: number, others: readonly number[]): number {
  const statuses = others.map((member) => lists!.row(observer, member).status);
  if (statuses.includes("dead")) return Stage.knows;
  return statuses.includes("unknown") ? Stage.forgot : statuses.includes("suspect") ? Stage.suspects : Stage.unaware;
}

test.each<[LabMode, Partial<LabSettings>]>([
  ["swim", {}],
  ["swim", { loss: 0.3 }],
  ["swim", { crashReports: true }],
  ["push-pull", {}],
  ["central", { intervalMs: 1000 }],
])("after random clicks with %s %j, the ring and the texts agree with the members", (mode, changes) => {
  const rng = new Rng(1);
  const session = after({ mode, members: 6, ...changes });
  const members = [...session.sides.keys()];
  for (let click = 0; click < 100; click++) {
    const verb = verbs[rng.below(verbs.length)]!;
    const { action } = offerOf(verb, session.settings, pageOf(session).frame, rng.below(members.length));
    if (action) session.act(action());
    const down = members.filter((member) => session.process(member) === Process.dead);
    // Without restarts, nearly all members would soon be down.
    if (down.length > 2) session.act({ type: "restart", member: down[rng.below(down.length)]! });
    session.run([1, 300, 3000, 10_000, 60_000][rng.below(5)]!);

    const { frame, text, ring } = pageOf(session);
    const context = `${text} ${JSON.stringify(session.script.slice(-5))}`;
    const living = members.filter((member) => session.process(member) !== Process.dead);
    expect(text).not.toMatch(/undefined|NaN|All [01] |\b1 members/);
    if (living.length < members.length) expect(text).not.toMatch(/quiet|whole again/);
    if (living.length > 1) expect(text.includes("The network is cut"), context).toBe(session.sides.includes(1));
    if (frame.story === undefined) continue;
    const { subject, milestones } = frame.story;
    expect(milestones.firstSuspects ?? 0).toBeLessThanOrEqual(milestones.firstKnows ?? Number.POSITIVE_INFINITY);
    if (mode !== "swim" || subject.kind === "rumour") continue;
    const followed = subject.kind === "member" ? [subject.member] : living;
    const stages = living.map((one) =>
      stageByList(
        session,
        one,
        followed.filter((other) => other !== one),
      ),
    );
    expect(
      living.map((member) => frame.stages[member]),
      context,
    ).toEqual(stages);
    const counted = /forgotten/.test(ring) ? Stage.forgot : /suspect/.test(ring) ? Stage.suspects : Stage.knows;
    expect(Number.parseInt(ring, 10), context).toBe(stages.filter((stage) => stage === counted).length);
  }
});
