/** The story of `hearsay/dashboard` in Chromium, with the application of `program-app.mjs`. HEARSAY_SCREENSHOTS names a folder for pictures. */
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
  /** Default: the browser keeps its connections, and so its workers. */
  readonly balancer?: "round-robin";
  readonly routing?: "rooms";
  readonly browser?: BrowserContextOptions;
}

async function startApp({ workers, isolate, routing, balancer }: Story): Promise<string> {
  const program = fileURLToPath(new URL("program-app.mjs", import.meta.url));
  const flags = [isolate ? "isolate" : "", routing ?? "", balancer ?? ""];
  const child = launch([process.execPath, program, String(workers), TOKEN, ...flags]);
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
  const { workers } = story;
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
  /** The members that have received polls. */
  const sources = new Set<string | undefined>();
  const show = async (member: string) => {
    await page.getByRole("region", { name: "Health" }).getByRole("link", { name: member }).click();
    await page.getByText(`The activity of ${member} is counted`).waitFor();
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
  for (const view of ["Map", "Members", "Data", "Versions", "Flow", "Activity"]) {
    await page.getByRole("link", { name: view, exact: true }).click();
    await page.locator(`nav a[aria-current][href="#${view.toLowerCase()}"]`).waitFor();
    await page.getByText("Not known yet").first().waitFor({ state: "hidden" });
    expect(await page.locator("body").textContent()).not.toMatch(/not known|secret-order|hearsay:|NaN/i);
    await check(view);
  }
  await show("web-1");
  await Promise.all([
    find("slow-reader", () => row("Warnings", new RegExp(`${last}: Slow reader`))),
    find("slow-handler", () => row("Warnings", new RegExp(`${last}: Slow handler: price`))),
  ]);
  await headline(/attention/);
  await row("Caches", /\d\/s/);
  await row("Rate limits", /^all$/);
  await row("Jobs", /report/);
  await check("pool");
  await show(last);
  await row("Channels", /slow reader/);
  await check("slow");
  if (story.balancer) expect(sources.size).toBeGreaterThan(1);

  if (workers > 1) {
    await show("web-1");
    expect(await page.getByRole("region", { name: "Channels" }).textContent()).not.toContain("slow reader");
    await find("frozen", () =>
      // With `isolate`, the member stays alive.
      story.isolate ? row("Warnings", /web-3: No answer/) : page.getByText(/^web-3[.;] /).waitFor(),
    );
    await check("frozen");
  } else await find("frozen", () => headline("No connection to the program"));

  if (workers > 1) {
    await Promise.all([page.waitForResponse(/member=web-3/), page.goto(`${origin}/admin/pool/#activity/${last}`)]);
    await page.getByText(`The activity of ${last} is not known`).waitFor();
    await check("unreachable");
  }
  expect(visit.problems).toEqual([]);
  return times;
}
