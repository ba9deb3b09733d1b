import { Content, Process, Stage } from "@hearsay/experiments/lab/index";
import { afterEach, expect, test, vi } from "vitest";
import { createCanvas } from "../../../test/browser.ts";
import type { Colours } from "./colours.ts";
import { Picture, type Scene } from "./picture.ts";

afterEach(() => vi.unstubAllGlobals());

/** Draws scenes with this many members, and returns the calls for the last one. */
function draw(members: number, ...scenes: readonly Partial<Scene>[]): string[] {
  vi.stubGlobal("devicePixelRatio", 2);
  const canvas = createCanvas();
  /** Each colour is its own name. */
  const colours = new Proxy({}, { get: (_, name) => name }) as Colours;
  const picture = new Picture(canvas, colours);
  const bytes = () => new Uint8Array(members);
  const frame = {
    now: 0,
    processes: bytes(),
    sides: bytes(),
    stages: bytes(),
    messages: new Float64Array(),
    story: undefined,
    script: [],
    scenario: undefined,
  };
  const still = {
    frame,
    marks: { roles: new Map(), brokenLinks: [], detours: [] },
    flights: [],
    clock: 10_000,
    selected: undefined,
    cut: undefined,
    isCalm: false,
  };
  for (const scene of scenes) picture.draw({ ...still, ...scene, frame: { ...frame, ...scene.frame } });
  expect([canvas.width, canvas.height]).toEqual([1200, 1200]);
  return canvas.drawn.map((call) => call.join(" "));
}

const flight = { from: 0, to: 1, startsAt: 9500, lastsMs: 1000, isLost: false };

test.each([
  [Content.check, "muted"],
  [Content.relay, "relay"],
  [Content.rumour, "informed"],
  [Content.suspicion, "suspect"],
  [Content.death, "dead"],
  [Content.alive, "refuted"],
])("a message of content %i is %s", (content, colour) => {
  const calls = draw(4, { flights: [{ ...flight, content }] });
  expect(calls).toContain(`strokeStyle = ${colour}`);
  // Without animations, messages are not drawn.
  expect(draw(4, { flights: [{ ...flight, content }], isCalm: true })).not.toContain(`strokeStyle = ${colour}`);
  // Neither before they are sent, nor after they have arrived.
  for (const clock of [9499, 10_501]) {
    expect(draw(4, { flights: [{ ...flight, content }], clock })).not.toContain(`strokeStyle = ${colour}`);
  }
});

test("a lost message ends in a cross on its way", () => {
  const crosses = (clock: number) => {
    const calls = draw(4, { clock, flights: [{ ...flight, content: Content.rumour, isLost: true }] });
    return calls.filter((call) => call.startsWith("moveTo")).length - 1;
  };
  expect([9900, 10_200].map(crosses)).toEqual([0, 2]);
});

test("a member that changes its stage is marked for 0.7 s", () => {
  const stages = Uint8Array.of(0, 0, Stage.knows, 0);
  const marks = (clock: number, isCalm = false) => {
    const change = { frame: { stages } as unknown as Scene["frame"], isCalm };
    const calls = draw(4, {}, { ...change, clock: 10_000 }, { ...change, clock });
    return calls.filter((call) => call === "strokeStyle = dead").length;
  };
  expect([marks(10_600), marks(10_700), marks(10_600, true)]).toEqual([1, 0, 0]);
});

test("in a large pool all dots are squares, and dead members are still crosses", () => {
  const processes = new Uint8Array(5000);
  processes[7] = Process.dead;
  const calls = draw(5000, { frame: { processes } as unknown as Scene["frame"] });
  expect(calls.filter((call) => call.startsWith("fillRect"))).toHaveLength(4999);
  expect(calls.filter((call) => call.startsWith("lineTo"))).toHaveLength(2);
});

test("the sides of a partition move apart, and together again when it is healed", () => {
  const cut = { frame: { sides: Uint8Array.of(1, 0, 0, 0) } as unknown as Scene["frame"] };
  /** Height of the topmost dot, that of member 0. */
  const top = (...scenes: Partial<Scene>[]) =>
    Math.min(...draw(4, ...scenes).flatMap((call) => (call.startsWith("arc") ? Number(call.split(" ")[2]) : [])));
  const whole = top({});
  const apart = top({ ...cut, isCalm: true });
  expect(Math.round(apart - 0.95 * whole)).toBe(-15);
  const moving = [1, 5, 40].map((count) => top(...Array(count).fill(cut)));
  expect(moving).toEqual([...moving].sort((a, b) => b - a));
  expect(moving[2]! - apart).toBeLessThan(0.5);
  expect(top(...Array(40).fill(cut), {})).toBe(whole);
});
