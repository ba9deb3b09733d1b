/** A first visit to the lab in a real browser. `lab.full.heavy.test.ts` has every action, view and protocol. */

import { describe, expect, test } from "vitest";
import { hasChromium, type Visit } from "../browser.ts";
import { headline, press, serveLab, setSpeed, visiting } from "./lab.ts";

describe.skipIf(!hasChromium)("the lab", () => {
  serveLab();

  /**
   * The headline after a pause. Probes choose their targets at random, so about one pause in 50 ends before a probe has reached the
   * member. The page then says that the member is back, and the visitor pauses another member.
   */
  async function afterNoticedPause(visit: Visit): Promise<string> {
    const said = await headline(visit);
    if (/^Member \d+ is back/.test(said)) await press(visit, "Pause a member");
    return said;
  }

  test("a new visitor follows the highlighted buttons: epidemic, death, crash, refutation, partition and healing", async () => {
    await visiting({}, async (visit) => {
      await setSpeed(visit, "10 times faster");
      const next = () => visit.page.locator(".verb.primary").click();
      await next();
      await expect.poll(() => headline(visit)).toMatch(/^All 100 members have the rumour after \d+ ms/);
      await next();
      await expect.poll(() => headline(visit)).toMatch(/^All 99 others know that member \d+ is dead/);
      await next();
      await expect.poll(() => headline(visit)).toMatch(/^All 49 others know that member \d+ is dead, after \d+ ms/);
      await next();
      await expect.poll(() => afterNoticedPause(visit)).toMatch(/^Member \d+ is cleared/);
      await next();
      await expect.poll(() => headline(visit)).toContain("The network is cut. Each side");
      await next();
      await expect.poll(() => headline(visit)).toContain("The living members are one pool again");
      expect(await visit.page.locator(".said .prose").textContent()).toMatch(/Member \d+ is down/);
    });
  });
});
