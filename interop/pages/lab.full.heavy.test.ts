/**
 * The lab in a real browser: every action, view and protocol. `tours.full.test.ts` of the lab checks each step of each tour.
 * The page has no console error, no request to another origin and no serious finding of axe.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator } from "playwright-core";
import { describe, expect, test } from "vitest";
import { hasChromium, Visit } from "../browser.ts";
import { headline, hearsay, press, serveLab, setSpeed, url, visiting } from "./lab.ts";

describe.skipIf(!hasChromium)("the lab", () => {
  serveLab();

  /** For each step: the ring's counts. */
  const tallies = {
    merge: [/^6$/, /^6 × v1$/, /^5 × v1,1 × v2$/, /[2-6] × v2$/, /^6 × v2$/, /^6 × v2$/],
    partition: [/^12 × A$/, /^12 × A$/, /^12 × A,8 × B$/, /^20 × B$/, /^20 × B$/],
  };
  const laptop = { width: 1366, height: 768 };
  /** The space that a phone's browser leaves between its bars. */
  const phone = { width: 390, height: 664 };

  async function expectOnScreen({ page }: Visit, selector: string): Promise<void> {
    const screen = page.viewportSize()!;
    for (const part of await page.locator(selector).all()) {
      const { x, y, width, height } = (await part.boundingBox())!;
      const outside = Math.max(-x, -y, x + width - screen.width, y + height - screen.height);
      expect(outside, String(part)).toBeLessThan(1);
    }
  }

  /** The step's list or chart needs no scrolling, and no part covers another. */
  async function expectWholeStep(visit: Visit): Promise<void> {
    const selector = ".tour, .ring canvas, .ring-count, .member-list, .curve, .curve-key, .costs, .comparison";
    await expectOnScreen(visit, selector);
    const covered = await visit.page.locator(selector).evaluateAll((parts) => {
      const overlap = (a: DOMRect, b: DOMRect) =>
        Math.min(a.right - b.left, b.right - a.left, a.bottom - b.top, b.bottom - a.top) > 1;
      const boxes = parts.map((part) => part.getBoundingClientRect());
      return boxes.filter((box) => boxes.some((other) => other !== box && overlap(box, other))).length;
    });
    expect(covered, visit.page.url()).toBe(0);
  }

  async function takeTour(id: keyof typeof tallies, input: "mouse" | "keyboard", viewport: typeof laptop) {
    await using visit = await Visit.open(`${url}#tour=${id}`, { viewport, reducedMotion: "reduce" });
    const { page } = visit;
    await page.locator(".tour:focus").waitFor();
    if (input === "keyboard") await page.keyboard.press("Tab");
    for (const [i, tally] of tallies[id].entries()) {
      if (i > 0) await (input === "mouse" ? press(visit, "Next") : page.keyboard.press("Enter"));
      await page.getByText(`${i + 1} of ${tallies[id].length} · time has stopped`).waitFor();
      expect((await page.locator(".ring-count strong").allTextContents()).join()).toMatch(tally);
      await expectOnScreen(visit, ".tour, .ring, .member-list");
    }
    if (input === "mouse") {
      const { x, y, width, height } = (await page.locator(".ring").boundingBox())!;
      await page.mouse.click(x + width / 2, y + height - 44);
    } else for (const key of ["Tab", "Tab", "Tab", "End"]) await page.keyboard.press(key);
    const members = id === "merge" ? 6 : 20;
    const chosen = input === "mouse" ? members / 2 : members - 1;
    const rows = page
      .getByRole("region", { name: `The list of member ${chosen}` })
      .getByRole("row", { name: /alive v\d/ });
    await expect.poll(() => rows.count()).toBe(members);
    expect(await visit.findings()).toEqual([]);
    expect(visit.problems).toEqual([]);
  }

  test("the merge tour runs by keyboard on a laptop", () => takeTour("merge", "keyboard", laptop));
  test("the partition tour runs by mouse on a phone", () => takeTour("partition", "mouse", phone));
  test("the merge tour runs by mouse on a phone", () => takeTour("merge", "mouse", phone));
  test("the partition tour runs by keyboard on a laptop", () => takeTour("partition", "keyboard", laptop));

  /** Takes all tours with Tab and Enter alone. */
  async function takeCourse(viewport: typeof laptop) {
    await visiting({ viewport, reducedMotion: "reduce" }, async (visit) => {
      const { page } = visit;
      if (viewport === laptop) await expectOnScreen(visit, ".tours");
      const titles = await page.locator(".tours button").allTextContents();
      // Without display frames, only "Skip ahead" advances the time, so the button cannot change just before a key.
      await page.evaluate("window.requestAnimationFrame = () => 0; undefined");
      for (const key of ["Tab", "Enter", "Tab", "Enter"]) await page.keyboard.press(key);
      for (const title of titles) {
        await page.locator(".tour:focus", { hasText: title }).waitFor();
        await page.keyboard.press("Tab");
        let label: string | null = "Next";
        while (label === "Next") {
          await page.locator("button:focus", { hasText: "Skip ahead" }).waitFor();
          await page.keyboard.press("Enter");
          label = await page.locator("button:focus", { hasNotText: "Skip ahead" }).textContent();
          await expectOnScreen(visit, ".tour, .ring, .curve:has(.previous-line)");
          if (viewport === phone) await expectWholeStep(visit);
          await page.keyboard.press("Enter");
        }
        expect(label).toBe(title === titles.at(-1) ? "End the course" : "Next tour");
      }
      await expect.poll(() => page.locator("#tour-title").allTextContents()).toEqual([]);
    });
  }

  test("the keyboard takes the whole course on a laptop", () => takeCourse(laptop));
  test("the keyboard takes the whole course on a phone", () => takeCourse(phone));

  test("the first screen of 1440 × 900 has the name, the way to the manual and the timeline", async () => {
    await visiting({ viewport: { width: 1440, height: 900 } }, async (visit) => {
      expect(await visit.page.getByRole("heading", { level: 1 }).textContent()).toContain("Hearsay");
      await expectOnScreen(visit, ".transport");
      await visit.page.getByRole("link", { name: "manual" }).click();
      await expectOnScreen(visit, "#manual");
    });
  });

  test("the whole picture stays in view beside the first and the last setting, in each layout", async () => {
    await using visit = await Visit.open(url, { reducedMotion: "reduce" });
    const { page } = visit;
    await press(visit, "Infect a member");
    for (const viewport of [laptop, { width: 1024, height: 768 }, phone]) {
      await page.setViewportSize(viewport);
      await page.evaluate(() => scrollTo(0, 0));
      for (const setting of [page.locator(".setup input").first(), page.locator(".setup input").last()]) {
        await setting.evaluate((element) => element.scrollIntoView({ block: "nearest" }));
        await expectOnScreen(visit, ".ring");
      }
    }
  });

  test("on a phone, the timeline and the member's list share the screen, and the controls of time stay usable", async () => {
    await using visit = await Visit.open(url, { viewport: phone, reducedMotion: "reduce" });
    const { page } = visit;
    const timeline = page.getByRole("slider", { name: "Time since the start" });
    const now = () => timeline.inputValue().then(Number);
    await page.getByRole("slider", { name: "Selected member" }).press("Home");
    await page.locator(".list-rows").evaluate((list) => list.scrollIntoView({ block: "end" }));
    await expectOnScreen(visit, ".ring, .transport, .member-list");
    const ring = (await page.locator(".stage").boundingBox())!;
    expect((await page.locator(".transport").boundingBox())!.y).toBeGreaterThan(ring.y + ring.height - 1);

    await expect.poll(now).toBeGreaterThan(1000);
    const step = () => page.getByRole("button", { name: "Step" }).boundingBox();
    const whileRunning = await step();
    // The click of a locator would scroll the page first.
    await page.getByRole("button", { name: "Stop time" }).dispatchEvent("click");
    await page.getByText("since the start, stopped").waitFor();
    expect(await step()).toEqual(whileRunning);
    await timeline.press("Home");
    await page.getByText(/^0 ms since the start/).waitFor();
    await timeline.press("ArrowRight");
    await expect.poll(now).toBeGreaterThanOrEqual(10);
  });

  /** Drags a slider between two shares of its track, slowly enough for several redraws. `held` runs before the release. */
  async function drag(slider: Locator, from: number, to: number, held?: () => Promise<void>): Promise<void> {
    const page = slider.page();
    await slider.scrollIntoViewIfNeeded();
    const { x, y, width, height } = (await slider.boundingBox())!;
    const thumb = 16;
    const moveTo = (share: number) => page.mouse.move(x + thumb / 2 + share * (width - thumb), y + height / 2);
    await moveTo(from);
    await page.mouse.down();
    for (const share of [(from + to) / 2, to]) {
      await moveTo(share);
      await page.waitForTimeout(200);
    }
    await held?.();
    await page.mouse.up();
  }

  test("while time runs, each setting can be dragged or typed, and the timeline follows the pointer and the keys", async () => {
    await visiting({ viewport: { width: 1280, height: 800 } }, async (visit) => {
      const { page } = visit;
      const slider = (name: string) => page.getByRole("slider", { name });
      await setSpeed(visit, "real time");
      await press(visit, "Infect a member");
      await expect.poll(() => headline(visit)).toMatch(/^All 100/);
      await drag(slider("Fan-out"), 0.4, 1, async () => {
        expect(await slider("Fan-out").getAttribute("aria-valuetext")).toBe("6 others a round");
      });
      await page.getByText("previous run: fan-out 3").waitFor();
      await drag(slider("Members"), 4 / 9, 3 / 9);
      await drag(slider("Gossip interval"), 0.4, 0.2);
      // A press on the track.
      await drag(slider("Lost messages"), 1 / 6, 1 / 6);
      const seed = page.getByRole("spinbutton", { name: "Random seed" });
      await seed.selectText();
      await page.keyboard.type("4711\n", { delay: 150 });
      await expect
        .poll(() => page.locator(".repeat textarea").inputValue())
        .toMatch(/^nodes 50 seed 4711\n(?=.*gossip-nodes 6)(?=.*gossip-interval 100ms).*loss 0.01/s);

      await setSpeed(visit, "30 times faster");
      const timeline = slider("Time since the start");
      const share = () => timeline.evaluate(({ value, max }: HTMLInputElement) => Number(value) / Number(max));
      await expect.poll(() => timeline.inputValue().then(Number)).toBeGreaterThan(30_000);
      await drag(timeline, 1, 0.8, async () => expect(await share()).toBeCloseTo(0.8, 1));
      const before = await share();
      for (let i = 0; i < 20; i++) await page.keyboard.press("ArrowLeft", { delay: 20 });
      await page.getByText("since the start, stopped").waitFor();
      expect(await share()).toBeCloseTo(before - 0.2, 2);
    });
  });

  test("on laptops, the timeline and the member's list share the screen, and no button loses the focus", async () => {
    await using visit = await Visit.open(url, { reducedMotion: "reduce" });
    const { page } = visit;
    const ring = page.getByRole("slider", { name: "Selected member" });
    await press(visit, "Cut");
    await ring.press("Home");
    await page.locator(".list-rows").waitFor();
    for (const [width, height] of [
      [1280, 800],
      [1366, 650],
      [1024, 768],
    ] as const) {
      await page.setViewportSize({ width, height });
      await page.evaluate(() => scrollTo(0, 200));
      await expectOnScreen(visit, ".ring, .timeline, .member-list");
    }
    for (const name of [/^Heal/, /^Crash process 0/]) {
      await page.getByRole("button", { name, disabled: false }).press("Enter");
      await page.getByRole("button", { name, disabled: true }).waitFor();
      expect(await page.locator(":focus").allTextContents()).toEqual([expect.stringMatching(name)]);
    }
    const tour = page.locator(".tours button").first();
    await tour.press("Enter");
    await page.getByRole("button", { name: "End", exact: true }).press("Enter");
    await tour.and(page.locator(":focus")).waitFor();
  });

  test("the page says so if the simulator cannot be loaded", async () => {
    await using visit = await Visit.open(url, { reducedMotion: "reduce" });
    await expect.poll(() => headline(visit)).toContain("100 members");
    // Complete nodes need a further file.
    await visit.page.context().route("**/*.js", (route) => route.abort());
    await press(visit, "Crash a process");
    await expect.poll(() => headline(visit)).toBe("The simulator has failed.");
  });

  test("the ring and a member's list agree on a forgotten member, and a new pool repeats its restart", async () => {
    await visiting({ reducedMotion: "reduce" }, async (visit) => {
      const { page } = visit;
      const ring = page.getByRole("slider", { name: "Selected member" });
      await page.getByRole("slider", { name: "Members" }).fill("1");
      await setSpeed(visit, "30 times faster");
      await ring.press("End");
      await press(visit, "Lose machine 9");
      await ring.press("Home");
      await expect.poll(() => headline(visit)).toBe("9 members have forgotten member 9.");
      expect(await page.locator(".ring-count").textContent()).toBe("9have forgotten member 9");
      expect(await page.locator(".list-rows tbody tr").count()).toBe(9);
      await ring.press("End");
      await press(visit, "Restart 9");
      await page.getByRole("rowheader", { name: "this run", exact: true }).waitFor();
      await page.getByRole("slider", { name: "Fan-out" }).press("End");
      await page.getByRole("rowheader", { name: "fan-out 6", exact: true }).waitFor();
      expect(await headline(visit)).toMatch(/^Member 9 is cleared/);
    });
  });

  test("the keyboard chooses a member and acts on it", async () => {
    await visiting({ colorScheme: "dark" }, async (visit) => {
      const ring = visit.page.getByRole("slider", { name: "Selected member" });
      await ring.focus();
      await ring.press("PageUp");
      await ring.press("ArrowRight");
      await press(visit, "Lose machine 10");
      await expect.poll(() => ring.getAttribute("aria-valuetext")).toContain("member 10, dead");
      await press(visit, "Restart 10");
      await expect.poll(() => ring.getAttribute("aria-valuetext")).toContain("member 10, running");
      await ring.press("Escape");
      expect(await ring.getAttribute("aria-valuetext")).toBe("none");
    });
  });

  test("the mouse chooses a member, and cuts the network with a line", async () => {
    await visiting({}, async (visit) => {
      const box = (await visit.page.locator(".ring canvas").boundingBox())!;
      const at = (x: number, y: number) => [box.x + box.width * x, box.y + box.height * y] as const;
      await visit.page.mouse.click(...at(0.5, 0.07));
      await visit.page.getByRole("button", { name: "Infect 0" }).waitFor();
      await visit.page.mouse.move(...at(0.2, 0.1));
      await visit.page.mouse.down();
      await visit.page.mouse.move(...at(0.2, 0.9), { steps: 4 });
      await visit.page.mouse.up();
      await expect.poll(() => headline(visit)).toContain("The network is cut");
    });
  });

  test("time stops, goes on in steps, and goes back", async () => {
    await visiting({}, async (visit) => {
      const now = () => visit.page.getByRole("slider", { name: "Time since the start" }).inputValue().then(Number);
      await setSpeed(visit, "real time");
      await press(visit, "Infect a member");
      await expect.poll(() => headline(visit)).toMatch(/^All 100/);
      const said = await headline(visit);
      await press(visit, "Stop time");
      await press(visit, "Rewind");
      await expect.poll(() => headline(visit)).toMatch(/^1 of 100/);
      const before = await now();
      await press(visit, "Step");
      await expect.poll(now).toBeGreaterThan(before);
      await press(visit, "Run");
      // The same seed and the same action: the same history.
      await expect.poll(() => headline(visit)).toBe(said);
    });
  });

  test("the other protocols spread a rumour, or find a death", async () => {
    await visiting({}, async (visit) => {
      await setSpeed(visit, "10 times faster");
      for (const mode of ["Push", "Pull", "Push-pull", "Heartbeats", "Master"]) {
        const isEpidemic = mode.startsWith("P");
        await visit.page.getByRole("radio", { name: mode, exact: true }).check();
        // A new pool repeats the last action.
        if (mode === "Push" || mode === "Heartbeats")
          await press(visit, isEpidemic ? "Infect a member" : "Lose a machine");
        await expect.poll(() => headline(visit)).toMatch(isEpidemic ? /^All 100 .* rounds/ : /^All 99 others know/);
      }
    });
  });

  test("the command line repeats the session", async () => {
    await visiting({}, async (visit) => {
      await setSpeed(visit, "real time");
      await visit.page.getByText("Repeat this on the command line").click();
      await press(visit, "Infect a member");
      await expect.poll(() => headline(visit)).toMatch(/^All 100/);
      const [, shown] = /after (\d+) ms/.exec(await headline(visit))!;
      const text = visit.page.getByRole("textbox", { name: "Scenario" });
      const scenario = await text.inputValue();
      const folder = mkdtempSync(join(tmpdir(), "hearsay-lab-"));
      try {
        writeFileSync(join(folder, "lab.txt"), scenario);
        const args = [hearsay, "sim", "run", join(folder, "lab.txt")];
        const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
        const [, sent] = /(\S+) {2}broadcast from /.exec(stdout)!;
        const [, last] = / to (\S+) +broadcast 1 heard by /.exec(stdout)!;
        // The transcript's times are rounded to milliseconds, too.
        expect(Math.abs(1000 * (Number(last) - Number(sent)) - Number(shown))).toBeLessThan(1.5);
      } finally {
        rmSync(folder, { recursive: true });
      }
    });
  });

  test("settings repeat the last action in a new pool, and the session can be copied", async () => {
    await visiting({ reducedMotion: "reduce" }, async (visit) => {
      await setSpeed(visit, "real time");
      await press(visit, "Infect a member");
      const set = (name: string, value: number) => visit.page.getByRole("slider", { name }).fill(String(value));
      await set("Members", 3);
      await set("Fan-out", 1);
      await set("Gossip interval", 1);
      await set("Lost messages", 2);
      await visit.page.getByRole("checkbox", { name: "Lifeguard" }).uncheck();
      await visit.page.getByRole("checkbox", { name: "Indirect pings" }).uncheck();
      await press(visit, "Repeat with other random choices");
      await expect.poll(() => headline(visit)).toMatch(/^All 50 members have the rumour/);
      await visit.page.getByText("Repeat this on the command line").click();
      await expect
        .poll(() => visit.page.getByRole("textbox", { name: "Scenario" }).inputValue())
        .toMatch(/^nodes 50 seed 2\n(.*\n)*broadcast from/);
    });
  });

  test("a tour waits for its reader, with its picture, legend and text on one screen", async () => {
    await visiting({ viewport: { width: 1280, height: 800 } }, async (visit) => {
      const { page } = visit;
      await press(visit, "A crash, a pause, a lost machine");
      await page.getByText(/^All others list member 3 as dead after \d+ ms/).waitFor();
      expect(await visit.findings()).toEqual([]);
      await page.getByText("1 of 3 · time has stopped").waitFor();
      for (let step = 2; step <= 3; step++) await press(visit, "Next");
      await page.getByText("Lost machine: all list it as dead after").waitFor();
      for (const part of [".ring", ".legend", ".tour", ".comparison"]) {
        const { y, height } = (await page.locator(part).boundingBox())!;
        expect([part, y > -1, y + height <= 800]).toEqual([part, true, true]);
      }
    });
  });
});
