/** The page's side of the simulator, with a worker that answers only when a test says so. */
import { defaultSettings, type LabAction } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import type { Frame, Request, StoryFrame } from "../simulator/protocol.ts";
import { Lab } from "./lab.ts";

const nothing: Frame = {
  now: 0,
  processes: new Uint8Array(),
  sides: new Uint8Array(),
  stages: new Uint8Array(),
  messages: new Float64Array(),
  story: undefined,
  script: [],
  scenario: undefined,
};

function open() {
  const requests: Request[] = [];
  const worker = { postMessage: (request: Request) => requests.push(request) } as unknown as Worker;
  const lab = new Lab(worker);
  return {
    lab,
    /** The requests since the last call. */
    sent: () => requests.splice(0),
    answer: (frame: Partial<Frame> = {}) =>
      worker.onmessage!({ data: { ...nothing, ...frame } } as MessageEvent<Frame>),
  };
}

test("time runs with the display, but a long pause of the display is not made up for", () => {
  const { lab, sent, answer } = open();
  expect(sent()).toEqual([{ type: "start", settings: defaultSettings, script: [] }]);
  expect(lab.isStarting).toBe(true);
  lab.tick(16);
  // A third request waits until the simulator has answered one.
  lab.tick(16);
  expect(sent()).toEqual([{ type: "run", ms: 16, budgetMs: 20 }]);
  answer();
  expect(lab.isStarting).toBe(false);
  lab.chosenSpeed = 3;
  lab.tick(60_000);
  expect(sent()).toEqual([{ type: "run", ms: 750, budgetMs: 250 }]);
  lab.pause();
  answer();
  lab.tick(16);
  expect(sent()).toEqual([]);
});

test("a step plays for half a second", () => {
  const { lab } = open();
  lab.pause();
  lab.step();
  lab.tick(250);
  expect(lab.isPlaying).toBe(true);
  lab.tick(250);
  expect(lab.isPlaying).toBe(false);
  // The next start has no end.
  lab.play();
  for (let i = 0; i < 10; i++) lab.tick(250);
  expect(lab.isPlaying).toBe(true);
});

test("time runs again after an action", () => {
  const { lab } = open();
  lab.pause();
  lab.act({ type: "heal" });
  expect(lab.isPlaying).toBe(true);
});

test("while one moment is computed, only the latest other one is remembered", () => {
  const { lab, sent, answer } = open();
  answer();
  sent();
  for (const to of [100, 200, 300]) lab.seek(to);
  expect(sent()).toEqual([{ type: "seek", to: 100 }]);
  answer({ now: 100 });
  expect(sent()).toEqual([{ type: "seek", to: 300 }]);
  answer({ now: 300 });
  expect(sent()).toEqual([]);
});

test("a new pool repeats the last action, unless a tour begins", () => {
  const { lab, sent } = open();
  const kill = { type: "kill", member: 3 } as const;
  lab.act(kill);
  sent();
  lab.change({ members: 10 });
  const settings = { ...defaultSettings, members: 10 };
  expect(sent()).toEqual([{ type: "start", settings, script: [{ at: 1000, action: kill }] }]);
  lab.change({ seed: 2 }, false);
  expect(sent()).toEqual([{ type: "start", settings: { ...settings, seed: 2 }, script: [] }]);
  lab.change({ seed: 3 });
  expect(sent()).toMatchObject([{ script: [] }]);
});

test.each<[LabAction, LabAction]>([
  [
    { type: "kill", member: 3 },
    { type: "restart", member: 3 },
  ],
  [
    { type: "crash", member: 3 },
    { type: "restart", member: 3 },
  ],
  [{ type: "cut", members: [0, 1] }, { type: "heal" }],
])("a new pool repeats %j before %j, with the same time between them", (fault, end) => {
  const { lab, sent, answer } = open();
  const other = { type: "kill", member: 4 } as const;
  // The last action of the script is still to come: the visitor has gone back in time.
  const script = [
    { at: 5000, action: fault },
    { at: 6000, action: other },
    { at: 20_000, action: fault },
  ];
  answer({ now: 12_000, script });
  lab.act(end);
  lab.change({ fanout: 6 });
  expect(sent().at(-1)).toMatchObject({
    script: [
      { at: 1000, action: fault },
      { at: 8000, action: end },
    ],
  });
});

test("a look back keeps the time line, an action ends it there, and a new pool begins a new one", () => {
  const { lab, answer } = open();
  answer();
  lab.seek(5000);
  answer({ now: 5000 });
  lab.seek(1000);
  answer({ now: 1000 });
  expect(lab.reachedMs).toBe(5000);
  lab.act({ type: "kill", member: 1 });
  answer({ now: 1000 });
  expect(lab.reachedMs).toBe(1000);
  // The old pool still answers a request.
  lab.tick(16);
  lab.change({});
  answer({ now: 1016 });
  answer({ now: 0 });
  expect(lab.reachedMs).toBe(0);
});

test("messages fly until they arrive, at most 250 at once, and disappear with the moment that they belong to", () => {
  const { lab, answer } = open();
  answer();
  lab.chosenSpeed = 1;
  /** So many messages that take a second. */
  const messages = (count: number) =>
    Float64Array.from(Array.from({ length: count }, (_, i) => [i, 0, 0, 0, 1000]).flat());
  lab.choose(0);
  answer({ messages: messages(300) });
  expect(lab.flights).toHaveLength(250);
  expect(lab.flights[0]!.from).toBe(50);
  for (let i = 0; i < 3; i++) lab.tick(250);
  expect(lab.flights).toHaveLength(250);
  lab.tick(250);
  expect(lab.flights).toEqual([]);
  answer({ messages: messages(5) });
  expect(lab.flights).toHaveLength(5);
  answer();
  lab.seek(0);
  answer({ messages: messages(5) });
  expect(lab.flights).toEqual([]);
});

test("the timeline shows the latest wanted moment until it is computed, and an action happens there", () => {
  const { lab, sent, answer } = open();
  answer();
  for (const to of [100, 200]) lab.seek(to);
  expect(lab.soughtMs).toBe(200);
  sent();
  lab.act({ type: "heal" });
  expect(sent()).toMatchObject([{ type: "seek", to: 200 }, { type: "act" }]);
  answer({ now: 100 });
  expect(lab.soughtMs).toBe(200);
  answer({ now: 200 });
  expect(lab.soughtMs).toBeUndefined();
});

test.each([500, 1100])("after a look back to %i ms, a new pool is compared with the finished run", (to) => {
  const { lab, answer } = open();
  const story = (isFinal: boolean) => ({ subject: { kind: "rumour" }, cost: { isFinal } }) as StoryFrame;
  answer({ now: 5000, story: story(true) });
  lab.seek(to);
  answer({ now: to, story: to < 1000 ? undefined : story(false) });
  lab.change({ fanout: 6 });
  answer({ now: 1000, story: story(false) });
  expect(lab.runs?.previous).toEqual({ settings: defaultSettings, story: story(true) });
});

test("a cut keeps its share of the pool through changes of the size", () => {
  const { lab, sent } = open();
  const first = (count: number) => [...Array(count).keys()];
  lab.change({ members: 20 });
  lab.act({ type: "cut", members: first(10) });
  for (const members of [100, 5, 1000]) lab.change({ members });
  const cuts = [50, 3, 500].map((count) => ({ script: [{ action: { members: first(count) } }] }));
  expect(sent().slice(-3)).toMatchObject(cuts);
});

test.each<LabAction>([{ type: "heal" }, { type: "restart", member: 3 }])(
  "an epidemic repeats its last rumour, the actions after it, and the fault before %j",
  (action) => {
    const { lab, sent, answer } = open();
    const fault: LabAction = action.type === "heal" ? { type: "cut", members: [0] } : { type: "kill", member: 3 };
    const actions: LabAction[] = [
      { type: "infect", member: 1 },
      fault,
      { type: "infect", member: 2 },
      { type: "pause", member: 4, ms: 9 },
    ];
    const timed = (list: LabAction[], from: number) => list.map((action, i) => ({ at: from + 100 * i, action }));
    lab.change({ mode: "push" });
    answer({ now: 400, script: timed(actions, 0) });
    lab.act(action);
    lab.change({ fanout: 6 });
    expect(sent().at(-1)).toMatchObject({ script: timed([...actions.slice(1), action], 1000) });
  },
);
