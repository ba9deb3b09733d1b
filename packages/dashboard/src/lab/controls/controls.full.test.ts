/** What each control of the lab asks of the simulator. The worker answers all requests with a quiet pool. */

import { defaultSettings, type LabSettings } from "@hearsay/experiments/lab/index";
import { h } from "preact";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { all, Browser, fire } from "../../../test/browser.ts";
import { App } from "../app.tsx";
import type { Frame, Request } from "../simulator/protocol.ts";
import { tours } from "../tours/tours.ts";

let browser: Browser;
const requests: Request[] = [];
/** All requests since the last call but those that let time pass. */
const sent = () => requests.splice(0).filter(({ type }) => type !== "run");

/** What the worker tells of the pool. */
let story: Frame["story"];

class QuietWorker {
  onmessage: ((event: { readonly data: Frame }) => void) | undefined;
  #now = 0;
  #members = 0;

  postMessage(request: Request): void {
    requests.push(request);
    if (request.type === "start") [this.#now, this.#members] = [0, request.settings.members];
    if (request.type === "run") this.#now += request.ms;
    if (request.type === "seek") this.#now = request.to;
    const bytes = () => new Uint8Array(this.#members);
    const data: Frame = {
      now: this.#now,
      processes: bytes(),
      sides: bytes(),
      stages: bytes(),
      messages: new Float64Array(),
      story,
      script: [],
      scenario: "nodes 100\n",
    };
    setTimeout(() => this.onmessage?.({ data }));
  }
}

beforeEach(async () => {
  browser = new Browser(new Date(2026, 2, 1, 12));
  vi.stubGlobal("Worker", QuietWorker);
  await browser.show(h(App, {}));
  sent();
});
afterEach(() => {
  vi.restoreAllMocks();
  expect(browser.close()).toEqual([]);
});

test("each setting starts a new pool that differs in this alone", async () => {
  let last: LabSettings = defaultSettings;
  const changed = async (label: string, value: string | boolean) => {
    await browser.enter(label, value);
    const [start, ...more] = sent();
    if (start?.type !== "start") throw new Error(`${label} starts no pool`);
    expect(more).toEqual([]);
    const before = last;
    last = start.settings;
    return Object.fromEntries(Object.entries(last).filter(([key, now]) => now !== before[key as keyof LabSettings]));
  };
  for (const [label, value, expected] of [
    ["Members", "9", { members: 5000 }],
    ["Fan-out", "0", { fanout: 1 }],
    ["Gossip interval", "3", { intervalMs: 500 }],
    ["Lost messages", "2", { loss: 0.05 }],
    ["Lifeguard", false, { lifeguard: false }],
    ["Indirect pings", false, { indirectPings: 0 }],
    ["Indirect pings", true, { indirectPings: 3 }],
    ["Random seed", "12.7", { seed: 12 }],
    ["Random seed", "-4", { seed: 0 }],
    ["Random seed", "12345678", { seed: 999_999 }],
    // Each heartbeat goes to all others, so that the pool is smaller. Heartbeats have a longer interval.
    ["Heartbeats", true, { mode: "heartbeats", members: 500, intervalMs: 1000 }],
    ["Heartbeat interval", "5", { intervalMs: 2000 }],
    ["Master", true, { mode: "central" }],
    ["Push-pull", true, { mode: "push-pull", intervalMs: 200 }],
    ["SWIM", true, { mode: "swim" }],
    ["Signed claims", true, { signedClaims: true, members: 50 }],
    ["Crash reports", true, { crashReports: true }],
    ["Pull", true, { mode: "pull", signedClaims: false, crashReports: false }],
  ] as const) {
    expect([label, await changed(label, value)]).toEqual([label, expected]);
  }
  await browser.press("Repeat with other random choices");
  expect(sent()).toMatchObject([{ type: "start", settings: { seed: 0 } }]);
});

test("controls without a use say so", async () => {
  const fanOut = () => all(browser.page, "label").find(({ textContent: text }) => text.startsWith("Fan-out"))!;
  expect(fanOut().textContent).toBe("Fan-out3 others a round");
  await browser.enter("Heartbeats", true);
  expect(fanOut().textContent).toBe("Fan-outnot used");
  expect(all(fanOut(), "input")[0]).toMatchObject({ disabled: true });
  // Only SWIM has Lifeguard, indirect pings and signed claims.
  expect(browser.page.textContent).not.toContain("Signed claims");
  const verbs = () =>
    all(browser.page, "button")
      .filter((element) => element.getAttribute("class")?.startsWith("verb"))
      .map((button) => `${button.textContent}${button.getAttribute("aria-disabled") === "true" ? ", impossible" : ""}`);
  expect(verbs()).toEqual([
    "Infect a memberonly with gossip, impossible",
    "Lose a machineit falls silent",
    "Crash a processonly with SWIM, impossible",
    "Pause a memberfor 9 s",
    "Cutthe network in two",
    "Healafter a cut, impossible",
  ]);
  await browser.enter("Push", true);
  expect(verbs()[3]).toBe("Pause a memberfor 5 rounds");
});

test("actions concern the chosen member", async () => {
  fire(browser.role("slider"), "keydown", { key: "End" });
  await browser.wait();
  await browser.press("Infect 99");
  await browser.press("Lose machine 99");
  await browser.press("Pause 99");
  await browser.press("Cut");
  expect(sent()).toEqual([
    { type: "choose", member: 99 },
    { type: "act", action: { type: "infect", member: 99 } },
    { type: "act", action: { type: "kill", member: 99 } },
    { type: "act", action: { type: "pause", member: 99, ms: 6000 } },
    { type: "act", action: { type: "cut", members: Array.from({ length: 50 }, (_, i) => i) } },
  ]);
  // A smaller pool may not have this member.
  await browser.enter("Members", "0");
  expect(browser.role("slider").getAttribute("aria-valuetext")).toBe("none");
});

test("time stops, steps, and goes back", async () => {
  await browser.press("Stop time");
  requests.length = 0;
  await browser.wait(1000);
  expect(requests).toEqual([]);
  await browser.press("Step");
  await browser.wait(2000);
  const stepped = requests.reduce((sum, request) => sum + (request.type === "run" ? request.ms : 0), 0);
  expect(stepped).toBeGreaterThan(300);
  expect(stepped).toBeLessThanOrEqual(500);
  await browser.press("Run");
  requests.length = 0;
  await browser.wait(1000);
  expect(requests.length).toBeGreaterThan(5);
  await browser.enter("Time since the start", "200");
  expect(sent()).toEqual([{ type: "seek", to: 200 }]);
  requests.length = 0;
  await browser.wait(1000);
  expect(requests).toEqual([]);
  await browser.press("Rewind");
  expect(sent()).toEqual([{ type: "seek", to: 0 }]);
});

test("a rewind leads back to the last action, and from there to the start", async () => {
  story = {
    subject: { kind: "pool", cause: "cut" },
    startedAt: 3000,
    audience: 100,
    knows: 0,
    suspects: 0,
    forgot: 0,
    milestones: {},
    cost: { ms: 0, packets: 0, isFinal: false },
    curve: new Float64Array(3),
    theory: undefined,
  };
  try {
    // The slider ends at the latest time that the pool has reached.
    await browser.enter("Speed", "10");
    await browser.wait(1000);
    await browser.enter("Time since the start", "8000");
    await browser.press("Rewind");
    await browser.press("Rewind");
    expect(sent()).toEqual([8000, 3000, 0].map((to) => ({ type: "seek", to })));
  } finally {
    story = undefined;
  }
});

test("time passes at the chosen speed, until that is automatic again", async () => {
  const speeds = [];
  for (const value of ["10", "0.1", ""]) {
    await browser.enter("Speed", value);
    requests.length = 0;
    await browser.wait(1000);
    speeds.push(new Set(requests.map((request) => (request.type === "run" ? Math.round(request.ms) : request))));
  }
  // The display has ten frames a second.
  expect(speeds).toEqual([new Set([1000]), new Set([10]), new Set([100])]);
});

test("the button of the scenario confirms a copy for a moment, and only a copy that was made", async () => {
  await browser.press("Copy");
  expect(browser.copied).toEqual(["nodes 100\n"]);
  await browser.press("Copied");
  await browser.wait(2500);
  vi.spyOn(navigator.clipboard, "writeText").mockRejectedValue(new Error("not allowed"));
  await browser.press("Copy");
  expect(all(browser.page, ".repeat button")[0]!.textContent).toContain("has refused");
});

test("the list of tours shows which one runs", async () => {
  const running = () =>
    all(browser.page, "button")
      .filter((element) => element.getAttribute("aria-pressed") === "true")
      .map(({ textContent }) => textContent);
  const { prototype: pageElements } = document.defaultView!.HTMLElement;
  const focus = vi.spyOn(pageElements, "focus");
  const scroll = vi.spyOn(pageElements, "scrollIntoView");
  expect(running()).toEqual([]);
  for (const { title } of tours.slice(0, 2)) {
    await browser.press(title);
    expect(running()).toEqual([title]);
  }
  // The keyboard and the view go to the card of each tour, and stay there.
  await browser.press("Skip ahead");
  expect(focus.mock.calls).toEqual([[{ preventScroll: true }], [{ preventScroll: true }]]);
  expect(scroll.mock.calls).toEqual([[{ block: "start" }], [{ block: "start" }]]);
  await browser.press("End");
  expect(running()).toEqual([]);
});

test("an address opens its tour, or says that the lab has no such tour", async () => {
  await browser.visit("#tour=marge");
  expect(browser.role("alert").textContent).toContain("no tour “marge”");
  for (const { id, title } of tours) {
    await browser.visit(`#tour=${id}`);
    expect(all(browser.page, "#tour-title, [role=alert]").map(({ textContent }) => textContent)).toEqual([title]);
  }
  await browser.press("End");
  expect(browser.location.hash).toBe("");
});

test("a click on a dot chooses it or no longer does, a line cuts the network, and a broken-off one does nothing", async () => {
  await browser.enter("Members", "0");
  sent();
  const canvas = all(browser.page, "canvas")[0]!;
  const point = async (...steps: readonly (readonly [type: string, x: number, y: number])[]) => {
    // The canvas is 600 px wide, at 10 px from the left and 20 px from the top of the window.
    for (const [type, x, y] of steps) fire(canvas, `pointer${type}`, { clientX: 310 + x, clientY: 320 + y });
    await browser.wait();
    return browser.role("slider").getAttribute("aria-valuetext");
  };
  // The line goes on when the pointer leaves the canvas.
  const capture = vi.spyOn(canvas, "setPointerCapture");
  fire(canvas, "pointerdown", { clientX: 310, clientY: 320, pointerId: 7 });
  fire(canvas, "pointercancel");
  expect(capture.mock.calls).toEqual([[7]]);
  // Member 0 is at the top.
  expect(await point(["down", 3, -265], ["up", 3, -265])).toBe("member 0, running");
  expect(await point(["down", 0, -270], ["up", 0, -270])).toBe("none");
  expect(sent()).toEqual([0, undefined].map((member) => ({ type: "choose", member })));
  await point(["down", -290, -200], ["move", 290, -200]);
  const line = ["setLineDash 8,6", "beginPath", "moveTo -290 -200", "lineTo 290 -200", "stroke"];
  expect(browser.drawn().map((call) => call.trim())).toEqual(expect.arrayContaining(line));
  await point(["cancel", 0, 0], ["up", 0, 0]);
  expect(sent()).toEqual([]);
  await point(["down", -290, -200], ["move", 290, -200], ["up", 290, -200]);
  expect(sent()).toEqual([{ type: "act", action: { type: "cut", members: [0] } }]);
});

test("the picture follows the colour scheme of the system", async () => {
  expect(browser.drawn()).toContain("  fillStyle = --idle");
  await browser.setMedia("(prefers-color-scheme: dark)", true);
  expect(browser.drawn()).toContain("  fillStyle = --idle-dark");
});
