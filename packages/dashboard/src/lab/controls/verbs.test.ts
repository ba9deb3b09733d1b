import { defaultSettings, type LabMode, Process } from "@hearsay/experiments/lab/index";
import { afterEach, expect, test, vi } from "vitest";
import type { Frame } from "../simulator/protocol.ts";
import { offerOf, type Verb, verbs } from "./verbs.ts";

afterEach(() => vi.restoreAllMocks());

/** Member 0 is dead, 1 is paused, and 2 and 3 run. */
const frame = {
  now: 10,
  processes: Uint8Array.of(Process.dead, Process.paused, Process.runs, Process.runs),
  script: [{ at: 5, action: { type: "cut", members: [0] } }],
} as Partial<Frame> as Frame;
const offer = (verb: Verb, selected?: number, mode: LabMode = "swim") =>
  offerOf(verb, { ...defaultSettings, mode, members: 4 }, frame, selected);

test.each([
  [0, 2],
  [0.49, 2],
  [0.5, 3],
  [0.999, 3],
])("without a choice, an action concerns a random member that runs (%d: %i)", (random, member) => {
  vi.spyOn(Math, "random").mockReturnValue(random);
  for (const verb of ["infect", "kill", "pause"] as const) expect(offer(verb).action!()).toMatchObject({ member });
});

test("a dead member can only be restarted, where there is gossip", () => {
  const texts = (mode: LabMode) =>
    verbs.slice(0, 4).map((verb) => {
      const { label, hint, action } = offer(verb, 0, mode);
      return `${label}: ${hint}${action ? ` (${action().type})` : ""}`;
    });
  expect(texts("swim")).toEqual([
    "Infect 0: the member is dead",
    "Restart 0: and join again (restart)",
    "Crash process 0: the member is dead",
    "Pause 0: the member is dead",
  ]);
  expect(texts("central")).toEqual([
    "Infect 0: only with gossip",
    "Restart 0: only with gossip",
    "Crash process 0: only with SWIM",
    "Pause 0: the member is dead",
  ]);
});

test("a pause lasts long enough for a suspicion, with any number of members", () => {
  const pauses = (["swim", "push", "central"] as const).map((mode) => offer("pause", 2, mode).action!());
  // 3 s and 1.5 log10 4 s; five rounds; nine heartbeats.
  expect(pauses).toEqual([3903, 1000, 1800].map((ms) => ({ type: "pause", member: 2, ms })));
});

test("a crash names the selected member only if the new pool has it", () => {
  const crashes = [49, 77].map((selected) => offerOf("crash", defaultSettings, frame, selected));
  expect(crashes.map(({ label }) => label)).toEqual(["Crash process 49", "Crash a process"]);
  expect(crashes[0]!.action!()).toEqual({ type: "crash", member: 49 });
  expect(crashes.map(({ question }) => question)).toEqual([undefined, expect.stringContaining("has no member 77")]);
});

test("without a running member, no action picks a random one", () => {
  const stopped = { ...frame, processes: Uint8Array.of(Process.dead, Process.paused) };
  for (const verb of ["infect", "kill", "crash", "pause"] as const) {
    expect(offerOf(verb, defaultSettings, stopped, undefined)).toMatchObject({
      hint: "no member runs",
      action: undefined,
    });
  }
});
