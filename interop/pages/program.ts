/** The story of `hearsay/dashboard` in Chromium, with the application of `program-app.mjs`. HEARSAY_SCREENSHOTS names a folder for pictures. */
import { get } from "node:http";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { BrowserContextOptions } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { Visit } from "../browser.ts";
import { launch, waitFor } from "../harness.ts";

const TOKEN = "sesame";

interface Story {
  /** 0: one process without `node:cluster`. */
  readonly workers: number;
  readonly isolate?: boolean;
  readonly routing?: "rooms";
  /** Also opens every view, and waits until the frozen member's own page gives up. */
  readonly isFull?: boolean;
  readonly browser?: BrowserContextOptions;
}

async function startApp({ workers, isolate, routing }: Story): Promise<string> {
  const program = fileURLToPath(new URL("program-app.mjs", import.meta.url));
  const child = launch([process.execPath, program, String(workers), TOKEN, isolate ? "isolate" : "", routing ?? ""]);
  const listening: { pid: number; port: number }[] = [];
  let errors = "";
  child.stderr!.on("data", (data) => (errors += data));
  createInterface(child.stdout!).on("line", (line) => listening.push(JSON.parse(line)));
  onTestFinished(() => {
    // A frozen worker does not notice the end of its primary.
    for (const { pid } of listening) process.kill(pid, "SIGKILL");
    child.kill("SIGKILL");
  });
  await waitFor(
    () => listening.length === Math.max(1, workers),
    undefined,
    () => errors,
  );
  return `http://127.0.0.1:${listening[0]!.port}`;
}

/** Returns the time that the page took to show each fault: ms. */
export async function findFaults(story: Story): Promise<Record<string, number>> {
  const { workers, isFull } = story;
  const origin = await startApp(story);
  await using visit = await Visit.open(`${origin}/admin/pool#token=${TOKEN}`, story.browser);
  const { page } = visit;
  const last = `web-${Math.max(1, workers)}`;
  const headline = (name: string | RegExp) => page.getByRole("heading", { level: 1, name }).waitFor();
  const check = async (title: string) => {
    expect(await visit.findings(), title).toEqual([]);
    const folder = process.env.HEARSAY_SCREENSHOTS;
    const name = `${workers}${story.isolate ? "-isolate" : ""}${story.routing ? "-rooms" : ""}-${title}.png`;
    if (folder) await page.screenshot({ path: join(folder, name), fullPage: true });
  };
  /** The members that have sent data since the page was loaded. */
  const sources = new Set<string | undefined>();
  const show = async (member: string) => {
    await page.getByLabel("Member").first().selectOption(member);
    await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name: "Show" }).click()]);
    await page.getByText(`Only the work of ${member}`).waitFor();
    sources.clear();
  };
  page.on("response", (response) => {
    if (response.status() === 200 && response.url().includes("/v1/")) sources.add(response.headers()["hearsay-member"]);
  });
  const times: Record<string, number> = {};
  const find = async (kind: string, shown: () => Promise<unknown>) => {
    const start = performance.now();
    expect((await fetch(`${origin}/fault/${last}/${kind}`, { method: "POST" })).status).toBe(200);
    await shown();
    times[kind] = Math.round(performance.now() - start);
  };
  const row = (table: string, text: RegExp) =>
    page.getByRole("region", { name: table }).getByText(text).first().waitFor();

  await headline(workers > 1 ? `All ${workers} members are alive` : "web-1 is alone in its pool");
  expect(await page.getByRole("link", { name: "Actions" }).count()).toBe(0);
  for (const view of [...(isFull ? ["Map", "Members", "Data", "Versions", "Flow"] : []), "Activity"]) {
    await page.getByRole("link", { name: view, exact: true }).click();
    await page.locator(`nav a[aria-current][href="#${view.toLowerCase()}"]`).waitFor();
    await page.getByText("Not known yet").first().waitFor({ state: "hidden" });
    expect(await page.locator("body").textContent()).not.toMatch(/not known|secret-order/i);
    if (isFull) await check(view);
  }
  await show(last);
  await find("slow-reader", () => row("Channels", /slow reader/));
  await find("slow-handler", () => row("Slow work", /Slow handler: price/));
  await check("slow");
  expect([...sources]).toEqual([last]);

  if (workers > 1) {
    await show("web-1");
    expect(await page.getByRole("region", { name: "Channels" }).textContent()).not.toContain("slow reader");
    await find("frozen", () =>
      // With `isolate`, the member stays alive.
      story.isolate ? row("Slow work", /Silent Socket.IO server: web-3/) : page.getByText(/^web-3[.;] /).waitFor(),
    );
    await check("frozen");
    expect([...sources]).toEqual(["web-1"]);
  } else await find("frozen", () => headline("No connection to web-1"));

  if (isFull && workers > 1) {
    // The primary gives a frozen worker one connection, which must not carry the page's files.
    for (let i = 0; i < workers; i++)
      await new Promise<unknown>((resolve) =>
        get(origin, { agent: false, timeout: 1000 }, resolve)
          .on("timeout", () => resolve(0))
          .on("error", resolve),
      );
    await page.goto(`${origin}/admin/pool/?member=${last}`);
    await headline(`No connection to ${last}`);
    await check("unreachable");
  }
  expect(visit.problems).toEqual([]);
  return times;
}
