import { expect, test } from "vitest";
import { Browser } from "../../../test/browser.ts";
import { FakeAgent, members, noon } from "../../../test/fake-agent.ts";
import { visiting } from "../../../test/visiting.ts";
import { Dashboard } from "./dashboard.ts";

test("many changes are drawn together, at most four times a second", async () => {
  const browser = new Browser(noon);
  try {
    const dashboard = new Dashboard();
    let drawn = 0;
    const end = dashboard.onRedraw(() => drawn++);
    for (let i = 0; i < 100; i++) {
      dashboard.redraw();
      await browser.wait(20);
    }
    expect(drawn).toBeGreaterThanOrEqual(7);
    expect(drawn).toBeLessThanOrEqual(8);
    await browser.wait(1000);
    const before = drawn;
    end();
    dashboard.redraw();
    await browser.wait(1000);
    expect(drawn).toBe(before);
  } finally {
    browser.close();
  }
});

test("without moving pictures, the ring around a changed member keeps its size", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.enter("Place by", "ring");
    /** The radii of the rings that are drawn around a suspected member in its first second. */
    const radii = async () => {
      agent.send("member-suspect", { member: { ...members[1]!, state: "suspect" } });
      const found = new Set<string>();
      for (let i = 0; i < 10; i++) {
        await browser.wait(100);
        const effects = browser.drawn().slice(browser.drawn().indexOf("canvas 2: 1200 × 1200"));
        for (const line of effects) if (line.startsWith("  arc")) found.add(line.split(" ")[5]!);
      }
      await browser.wait(2000);
      return found.size;
    };
    expect(await radii()).toBeGreaterThan(3);
    await browser.setMedia("(prefers-reduced-motion: reduce)", true);
    expect(await radii()).toBe(1);
  });
});
