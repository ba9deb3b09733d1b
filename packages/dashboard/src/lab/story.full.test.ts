/**
 * The lab as a visitor reads it, recorded in `story.txt` without the measured figures: its sentences, its tables, and what the ring
 * shows. If a difference is intended, `npm test -- lab/story -u` writes the new one.
 */

import { h } from "preact";
import { expect, test, vi } from "vitest";
import { all, Browser, fire } from "../../test/browser.ts";
import { startSimulator } from "../../test/simulator.ts";
import { App } from "./app.tsx";

/** Removes the parts of a page that depend on the seed: times, positions on a time axis, and counts of members and packets. */
function withoutFigures(lines: readonly string[]): string[] {
  return lines
    .filter((line) => !/text-anchor=middle|role=status/.test(line))
    .map((line) =>
      line
        .replace(/\b(d|points|left)=[-\d.,% A-Z]+(?=[\],])/g, "$1=…")
        .replace(/\b(max|value)=\d{5,}/g, "$1=…")
        .replace(/\d[\d.]* ?m?s\b/g, "<time>")
        .replace(/(class=number\]: )[\d,]+$/, "$1<count>")
        .replace(/\d+ of (\d+)/g, "<count> of $1"),
    );
}

test("the lab", async () => {
  const lines: string[] = [];
  const browser = new Browser(new Date(2026, 2, 1, 12));
  let left: string[] = [];
  await startSimulator();
  vi.spyOn(Math, "random").mockReturnValue(0.4);
  const draw = (title: string) => lines.push("", `# ${title}`, ...browser.drawn());
  /** Notes the sentences and figures of the moment. */
  const say = (title: string) => {
    const parts = ["What happens", "Measured and expected"].flatMap((label) => browser.labelled(label));
    lines.push("", `# ${title}`, ...withoutFigures(parts));
  };
  const until = async (holds: () => boolean) => {
    for (let ms = 0; !holds(); ms += 50) {
      expect(ms, String(holds)).toBeLessThan(10_000);
      await browser.wait(50);
    }
  };
  try {
    await browser.show(h(App, {}));
    lines.push("# At the start", ...browser.lines("page"));
    await browser.enter("Members", "1");
    const ring = browser.role("slider");
    fire(ring, "keydown", { key: "Home" });
    await browser.wait(100);
    await browser.press("Infect 0");
    fire(ring, "keydown", { key: "Escape" });
    // The head of a moving message.
    await until(() => browser.drawn().some((line) => /arc \S+ \S+ 2\.6 /.test(line)));
    await browser.enter("Speed", "1");
    await browser.wait(3000);
    say("It has reached all");

    const chosen = [];
    for (const key of [
      "ArrowDown",
      "PageDown",
      "Home",
      "PageUp",
      "End",
      "ArrowRight",
      "Escape",
      "x",
      "ArrowUp",
      "ArrowRight",
    ]) {
      const isLeft = fire(ring, "keydown", { key });
      await browser.wait(100);
      chosen.push(`${key}${isLeft ? " (left to the browser)" : ""}: ${ring.getAttribute("aria-valuetext")}`);
    }
    lines.push("", "# Keys on the ring", ...chosen);
    lines.push("", "# The list of the chosen member", ...browser.labelled("list-title"));
    await browser.press("Pause 1");
    await until(() => browser.labelled("What happens").join().includes("9 members suspect member 1"));
    say("The suspicion");
    // Without moving messages.
    await browser.setMedia("(prefers-reduced-motion: reduce)", true);
    await browser.wait(100);
    draw("A paused member is suspected");
    await browser.press("Lose machine 1");
    await browser.enter("Speed", "10");
    await browser.wait(2000);
    say("A death");
    draw("The dead member");
    await browser.press("Restart 1");
    const canvas = all(browser.page, "canvas")[0]!;
    for (const [type, x, y] of [
      ["down", 20, 270],
      ["move", 600, 220],
      ["up", 600, 220],
    ] as const)
      fire(canvas, `pointer${type}`, { clientX: x, clientY: y });
    await browser.wait(1000);
    await until(() => browser.labelled("What happens").join().includes("10 of 10 members"));
    say("A cut through the ring");
    draw("The two sides");
    // The versions in a list after a partition depend on the seed.
    fire(ring, "keydown", { key: "Escape" });
    await browser.press("Heal");
    await browser.wait(2000);
    lines.push("", "# After a while", ...withoutFigures(browser.lines("main")));

    for (const mode of ["Push", "Pull", "Push-pull", "Heartbeats", "Master"]) {
      await browser.enter(mode, true);
      await browser.wait(1000);
      say(`The last action again, with ${mode}`);
    }
  } finally {
    vi.restoreAllMocks();
    left = browser.close();
  }
  expect(left).toEqual([]);
  await expect(`${lines.join("\n").trim()}\n`).toMatchFileSnapshot("story.txt");
});
