/** A session of the lab is what `hearsay sim run` makes of its scenario, and any earlier moment can be computed again. */

import { parseScenario } from "@hearsay/sim/scenario/parse";
import { ScenarioResult } from "@hearsay/sim/scenario/result";
import { runScenario } from "@hearsay/sim/scenario/run";
import { describe, expect, it } from "vitest";
import { type ScenarioAction, scenarioAction } from "./action.ts";
import { hearsayModel } from "./hearsay-model.ts";
import { Content, Process } from "./model.ts";
import { Session } from "./session.ts";
import { defaultSettings, type LabMode, type LabSettings } from "./settings.ts";
import { Stage } from "./story.ts";

function session(changes: Partial<LabSettings> = {}): Session {
  return new Session({ ...defaultSettings, members: 20, ...changes });
}

const actions: readonly ScenarioAction[] = [
  { type: "infect", member: 3 },
  { type: "kill", member: 7 },
  { type: "pause", member: 5, ms: 4500 },
  { type: "slow", members: [1, 2, 9], ms: 3000 },
  { type: "cut-link", members: [2, 6] },
  { type: "restart", member: 7 },
  { type: "cut", members: [0, 1, 2, 3, 4] },
  { type: "heal" },
];

/** Messages and views of a session, as text. */
function record(lab: Session): string[] {
  const lines: string[] = [];
  lab.onMessage = (from, to, content, sentAt, arrivesAt) =>
    lines.push(`${sentAt} ${from} ${to} ${content} ${arrivesAt}`);
  return lines;
}

describe("the cost of a story", () => {
  it.each<[LabMode, "all" | "clear", ScenarioAction, ScenarioAction]>([
    ["swim", "all", { type: "infect", member: 3 }, { type: "infect", member: 4 }],
    ["swim", "clear", { type: "kill", member: 3 }, { type: "restart", member: 3 }],
    ["push", "all", { type: "infect", member: 3 }, { type: "infect", member: 4 }],
    ["pull", "all", { type: "infect", member: 3 }, { type: "infect", member: 4 }],
    ["central", "all", { type: "kill", member: 3 }, { type: "kill", member: 4 }],
  ])("with %s has the packets from the second action to the milestone %s", (mode, end, first, second) => {
    const lab = session({ mode, loss: 0.05 });
    lab.act(first);
    lab.run(15_000);
    let packets = 0;
    lab.onMessage = () => (packets += Number(lab.story!.milestones[end] === undefined));
    lab.act(second);
    lab.run(1);
    expect(lab.story!.costAt(lab.now)).toEqual({ ms: 1, packets, isFinal: false });
    lab.run(15_000);
    const cost = { ms: lab.story!.milestones[end], packets, isFinal: true };
    expect(lab.story!.costAt(lab.now)).toEqual(cost);
    const again = lab.again();
    again.run(lab.now);
    expect(again.story!.costAt(again.now)).toEqual(cost);
  });
});

describe("a session with SWIM", () => {
  it("has the history of its scenario on the command line, to the microsecond", () => {
    const lab = session({ loss: 0.05, lifeguard: false, fanout: 2, seed: 7 });
    const shown: object[] = [];
    const at = (ms: number | undefined) => Math.round(1000 * (lab.story!.startedAt + ms!)) / 1000;
    // Steps of any length: the page sends what the display's frames need.
    const wait = (frames: number) => {
      for (let i = 0; i < frames; i++) lab.run(16.7);
    };
    wait(90);
    lab.act({ type: "infect", member: 3 });
    wait(90);
    shown.push({ kind: "heard", about: "1", lastMs: at(lab.story!.milestones.all) });
    lab.act({ type: "kill", member: 7 });
    wait(2000);
    const { firstSuspects, firstKnows, all } = lab.story!.milestones;
    // Lost packets also cause suspicions of living members, which the table lists in the same row.
    shown.push({ kind: "suspected", firstMs: at(firstSuspects) });
    shown.push({ kind: "dead", about: "7", firstMs: at(firstKnows), lastMs: at(all) });

    const result = new ScenarioResult(parseScenario(lab.scenario()!, "lab.txt"), "lab");
    for (const _ of runScenario(result)) {
      // Run to the end.
    }
    const { rows } = result.report.tables.find(({ name }) => name === "events")!;
    for (const row of shown) expect(rows).toContainEqual(expect.objectContaining(row));
  });

  it("has the same join as its scenario", () => {
    const lab = session({ hasNewcomer: true });
    lab.act({ type: "join", member: 19, via: 13 });
    lab.run(2000);
    const result = new ScenarioResult(parseScenario(lab.scenario()!, "lab.txt"), "lab");
    Array.from(runScenario(result));
    const { rows } = result.report.tables.find(({ name }) => name === "events")!;
    const lastMs = expect.closeTo(lab.story!.milestones.all!);
    expect(rows).toContainEqual(expect.objectContaining({ kind: "joined", lastMs }));
  });

  it.each([1, 3, 6])("sends a rumour 12 times from each of 100 members with fan-out %i", (fanout) => {
    const lab = session({ members: 100, fanout });
    let packets = 0;
    lab.onMessage = (_from, _to, content) => (packets += Number(content === Content.rumour));
    lab.act({ type: "infect", member: 3 });
    lab.run(5000);
    expect(packets).toBe(1200);
  });

  it("writes every action as the scenario's command for it", () => {
    const lab = session();
    for (const action of actions) {
      lab.run(100);
      lab.act(action);
    }
    const done = parseScenario(lab.scenario()!, "lab.txt").commands.map(({ action }) => action);
    for (const action of actions) expect(done).toContainEqual(scenarioAction(action));
  });

  it("repeats an action in a smaller pool", () => {
    const script = actions.map((action, i) => ({ at: i, action }));
    const small = new Session({ ...defaultSettings, members: 5 }, script);
    small.run(10);
    const done = parseScenario(small.scenario()!, "lab.txt").commands;
    expect(done.length).toBeGreaterThan(actions.length);
    expect(done.map(({ text }) => text)).toContain("partition 0,1");
  });

  it("spreads a rumour to all members", () => {
    const lab = session();
    lab.act({ type: "infect", member: 3 });
    lab.run(1000);
    expect(lab.story!.points.at(-1)).toMatchObject({ knows: 20 });
    expect(lab.story!.milestones.half).toBeLessThan(lab.story!.milestones.all!);
  });

  it("detects a death, and the return of the member", () => {
    const lab = session();
    lab.act({ type: "kill", member: 7 });
    expect(lab.process(7)).toBe(Process.dead);
    lab.run(30_000);
    expect(lab.story!.milestones.all).toBeGreaterThan(lab.story!.milestones.firstSuspects!);
    lab.act({ type: "restart", member: 7 });
    lab.run(5000);
    expect(lab.story!.milestones.clear).toBeGreaterThan(0);
    expect([...lab.story!.stages]).not.toContain(Stage.knows);
  });

  it("refutes the suspicion of a paused member", () => {
    const lab = session();
    lab.act({ type: "pause", member: 5, ms: 4500 });
    lab.run(15_000);
    expect(lab.story!.milestones).toMatchObject({ firstSuspects: expect.any(Number), clear: expect.any(Number) });
    expect(lab.story!.milestones.firstKnows).toBeUndefined();
  });

  it("counts suspicions from before a story", () => {
    const lab = session({ loss: 0.5, indirectPings: 0, lifeguard: false });
    lab.run(3000);
    expect(lab.story).toBeUndefined();
    lab.act({ type: "cut-link", members: [0, 1] });
    expect(lab.story!.points).toEqual([{ ms: 0, knows: 0, suspects: expect.any(Number) }]);
    expect(lab.story!.points[0]!.suspects).toBeGreaterThan(0);
  });

  it("merges after a partition", () => {
    const lab = session();
    lab.act({ type: "cut", members: [0, 1, 2, 3, 4, 5, 6] });
    expect(lab.sides.join("")).toBe("11111110000000000000");
    lab.run(60_000);
    expect(lab.story!.milestones.all).toBeGreaterThan(0);
    lab.act({ type: "heal" });
    expect(lab.sides.join("")).toBe("00000000000000000000");
    lab.run(60_000);
    expect(lab.story!.milestones.clear).toBeGreaterThan(0);
  });
});

describe.each<LabMode>(["swim", "push", "pull", "push-pull", "heartbeats", "central"])("mode %s", (mode) => {
  it("repeats its history from the settings and the actions", () => {
    const first = session({ mode });
    const messages = record(first);
    for (const action of actions) {
      first.run(1234.5);
      first.act(action);
    }
    first.run(2000);
    const again = new Session(first.settings, first.script);
    const repeated = record(again);
    again.run(first.now);
    expect(repeated).toEqual(messages);
    expect(again.story?.points).toEqual(first.story?.points);
    expect(messages.length).toBeGreaterThan(10);
  });
});

it("tells of a rumour only where members can pass it on", () => {
  for (const mode of ["heartbeats", "central"] as const) {
    const lab = session({ mode });
    lab.act({ type: "infect", member: 3 });
    expect(lab.story).toBeUndefined();
    lab.act({ type: "kill", member: 3 });
    expect(lab.story?.subject.kind).toBe("member");
  }
});

it("repeats the history of a pool with signed claims, which no scenario has", () => {
  const first = new Session({ ...defaultSettings, members: 10, signedClaims: true }, [], hearsayModel);
  const messages = record(first);
  for (const action of [{ type: "accuse", by: 1, member: 2 }, ...actions] as const) {
    first.run(1000);
    first.act(action);
  }
  first.run(2000);
  const again = first.again();
  const repeated = record(again);
  again.run(first.now);
  expect(repeated).toEqual(messages);
  expect(first.scenario()).toBeUndefined();
});

it("the story of a cut ends with the last verdict between the living members of both sides", () => {
  const session = new Session({ ...defaultSettings, members: 20 });
  const living = [...Array(19).keys()];
  session.act({ type: "kill", member: 19 });
  session.act({ type: "cut", members: living.slice(0, 10) });
  const isComplete = () =>
    living.every((a) =>
      living.every((b) => a < 10 === b < 10 || !/alive|suspect/.test(session.lists!.row(a, b).status)),
    );
  while (!isComplete() && session.now < 120_000) {
    expect(session.story!.costAt(session.now).isFinal).toBe(false);
    session.run(200);
  }
  const { ms, isFinal } = session.story!.costAt(session.now);
  expect([isFinal, ms > session.now - 200]).toEqual([true, true]);
});
