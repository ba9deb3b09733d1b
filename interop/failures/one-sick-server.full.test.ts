/**
 * The short form of `bench/one-sick-server.mjs`: each single fault once, with little traffic and without Redis. It asserts counts, not times.
 * One of four web servers stalls, freezes, is killed, or loses its network. The other servers lose no logout or event, and fail only
 * writes to that server's keys.
 */
import { describe, expect, test } from "vitest";
import { withHearsay } from "../../bench/one-sick-server/site.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { canNetns } from "../harness.ts";
import { expectOnlyItsShare, measure } from "./sick-server.ts";

describe.skipIf(!canNetns)("one sick server of four", () => {
  test.each([...fullOnly("stall"), "freeze", "kill", ...fullOnly("unplug")] as const)(
    "%s costs only its share",
    expectOnlyItsShare,
  );

  test("a server that is cut off, and still gets requests, accepts no ended login", async () => {
    const { history, figures, report } = await measure(withHearsay, { fault: "cut", seconds: 0, graceMs: 0 });
    const { requests, healthy, faultAt, backAt } = history;
    const meanwhile = requests.filter(({ server, at }) => !healthy.includes(server) && at > faultAt && at < backAt);
    expect(meanwhile.length, report).toBeGreaterThan(0);
    expect(figures.logoutsUndone, report).toBe(0);
  });

  test("each figure shows a planted fault", async () => {
    const faulty = new URL("faulty-backend.mjs", import.meta.url).href;
    const { figures } = await measure(faulty, { fault: "none", seconds: 4, graceMs: 0 });
    for (const [name, figure] of Object.entries(figures))
      expect(figure, name).toBeGreaterThan(name.endsWith("Ms") ? 1500 : 0);
    expect(figures.lostEntries).toBeGreaterThan(1.2 * figures.sickEntries);
  });
});
