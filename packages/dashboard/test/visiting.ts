/** The dashboard of an agent in memory, in a browser in memory. */
import { h } from "preact";
import { expect, vi } from "vitest";
import { Api } from "../src/dashboard/api/client.ts";
import type { Poll } from "../src/dashboard/api/poll.ts";
import { App } from "../src/dashboard/app.tsx";
import { Dashboard, DashboardContext } from "../src/dashboard/common/dashboard.ts";
import { Browser } from "./browser.ts";
import { type FakeAgent, noon } from "./fake-agent.ts";

/** Opens the page with the agent's token, and closes it after `use`. */
export async function visiting(
  agent: Pick<FakeAgent, "fetch" | "token">,
  use: (browser: Browser) => Promise<void>,
  poll?: Poll,
): Promise<void> {
  const browser = new Browser(noon);
  vi.stubGlobal("fetch", agent.fetch);
  let left: string[] = [];
  try {
    const dashboard = new Dashboard(new Api(poll));
    dashboard.api.token = agent.token;
    dashboard.start();
    await browser.show(h(DashboardContext.Provider, { value: dashboard }, h(App, {})));
    await browser.wait(1000);
    await use(browser);
  } finally {
    left = browser.close();
  }
  expect(left).toEqual([]);
}
