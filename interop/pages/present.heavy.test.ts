/** The built dashboard (`dist/web`) in Chromium, over a pool in virtual time. HEARSAY_SCREENSHOTS names a folder for pictures. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { schedule } from "../../packages/hearsay/src/app.ts";
import { createCache } from "../../packages/hearsay/src/cache.ts";
import { createDashboard } from "../../packages/hearsay/src/dashboard.ts";
import type { HearsayNode } from "../../packages/hearsay/src/index.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";
import { hasChromium, Visit } from "../browser.ts";

test.skipIf(!hasChromium)("the page shows present trouble first, and no trouble that has ended", async () => {
  const quiet = { logger: { trace() {}, debug() {}, info() {}, warn() {}, error() {} } };
  await using pool = await createTestPool({ nodes: [quiet, quiet, quiet] });
  let isDatabaseDown = false;
  const startApp = (node: HearsayNode) => {
    schedule(node, "cleanup", { everyMs: 10_000 }, () => {});
    schedule(node, "report", { everyMs: 10_000 }, () => {
      if (isDatabaseDown) throw new Error("the database refuses connections");
    });
    const users = createCache(node, { name: "users", maxBytes: 1e6 });
    return { users, dashboard: createDashboard(node, { guarded: true }) };
  };
  const { users, dashboard } = pool.nodes.map(startApp)[0]!;
  const server = createServer((request, response) => {
    dashboard(request, response);
    // The survey of the other members takes virtual time.
    if (request.url!.includes("v1/page")) void pool.advance("2s");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");

  const read = (length: number, keyOf: (i: number) => string) =>
    pool.until(Promise.all(Array.from({ length }, (_, i) => users.get(keyOf(i)))));
  /** Returns the titles and texts of the sections, once the page has this headline. */
  const look = async (title: string, headline: string) => {
    await using visit = await Visit.open(`http://127.0.0.1:${(server.address() as AddressInfo).port}/#activity`);
    const { page } = visit;
    await page.getByRole("heading", { level: 1, name: headline }).waitFor();
    await page.getByRole("region", { name: "Caches" }).waitFor();
    const folder = process.env.HEARSAY_SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, `${title}.png`), fullPage: true });
    expect(await visit.findings()).toEqual([]);
    expect(visit.problems).toEqual([]);
    const titles = await page.locator("main h2").allInnerTexts();
    return { titles, text: await page.locator("body").textContent() };
  };

  pool.crash(2);
  await pool.advance("30s");
  await look("crashed", "1 of 3 members has failed");

  startApp(await pool.add(quiet));
  await pool.advance("30s");
  await pool.until(users.set("ann", 1));
  await read(500, () => "ann");
  const calm = await look("calm", "All 3 members are alive");
  expect(calm.titles.slice(0, 3)).toEqual(["Health", "Jobs", "Caches"]);
  expect(calm.text).toMatch(/0 failed1 gone.*100 %/);
  expect(calm.text).not.toMatch(/Channels|Socket\.IO|Rate limits|cold/);

  isDatabaseDown = true;
  await pool.advance("60s");
  await read(50, (i) => (i < 5 ? "ann" : `user-${i}`));
  const trouble = await look("trouble", "1 of 3 members needs attention");
  expect(trouble.titles.slice(0, 3)).toEqual(["Jobs", "Caches", "Health"]);
  expect(trouble.text).toMatch(/report failed.*cleanup.*users cold550.*10 %/);
});
