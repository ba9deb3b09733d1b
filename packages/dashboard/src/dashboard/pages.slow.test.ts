/**
 * The dashboard as a visitor reads it, as it is recorded in `pages.txt`: all views, what the map draws, and the request of each
 * action. If a difference is intended, `npm test -- dashboard/pages -u` writes the new one.
 */

import { h } from "preact";
import { expect, test, vi } from "vitest";
import { all, Browser, fire } from "../../test/browser.ts";
import { FakeAgent, members, noon } from "../../test/fake-agent.ts";
import { App } from "./app.tsx";
import { Dashboard, DashboardContext } from "./common/dashboard.ts";

test("all views and actions", async () => {
  const lines: string[] = [];
  const browser = new Browser(noon);
  const agent = new FakeAgent();
  let left: string[] = [];
  vi.stubGlobal("fetch", agent.fetch);
  /** Notes a part of the page. */
  const note = (title: string, part = "main") => lines.push("", `# ${title}`, ...browser.lines(part));
  const draw = (title: string) => lines.push("", `# ${title}`, ...browser.drawn());
  try {
    const dashboard = new Dashboard();
    dashboard.start();
    await browser.show(h(DashboardContext.Provider, { value: dashboard }, h(App, {})));
    note("Without a token", "page");
    await browser.enter("Token", "wrong");
    await browser.press("Connect");
    note("With a wrong token");
    await browser.enter("Token", "sesame");
    await browser.press("Connect");
    await browser.wait(1000);
    note("The map", "page");
    draw("The map's points");

    await browser.enter("Place by", "coordinates");
    await browser.enter("Colour by", "health");
    note("The map by round-trip time and health");
    draw("The points by round-trip time");
    await browser.wait(11_000);
    await browser.enter("Place by", "tag:role");
    await browser.enter("Colour by", "state:load");
    await browser.setMedia("(prefers-color-scheme: dark)", true);
    note("The map by tag and state, in the dark");
    draw("The points by tag");
    await browser.enter("Place by", "ring");
    await browser.enter("Colour by", "status");
    const map = browser.role("slider");
    const chosen = [];
    for (const key of [
      "ArrowUp",
      "PageUp",
      "End",
      "ArrowRight",
      "ArrowLeft",
      "PageDown",
      "Home",
      "Escape",
      "x",
      "ArrowDown",
    ]) {
      const isLeft = fire(map, "keydown", { key });
      await browser.wait();
      chosen.push(`${key}${isLeft ? " (left to the browser)" : ""}: ${map.getAttribute("aria-valuetext")}`);
    }
    lines.push("", "# Keys on the map", ...chosen);
    note("A chosen member");

    agent.send("member-suspect", { member: { ...members[1], state: "suspect" }, from: "db-1" });
    await browser.wait(300);
    draw("A suspicion");
    agent.send("member-refuted", { member: members[1] });
    agent.send("member-update", { member: { ...members[0], tags: { role: "api" } } });
    agent.send("member-reap", { member: members[6] });
    agent.send("member-join", { member: { ...members[0], name: "new" } });
    agent.send("user-event", { name: "deploy", payload: "v2" });
    agent.send("query", { name: "load", from: "db-1" });
    agent.send("missed", { reason: "12 events" });
    await browser.wait(2000);
    note("After some events", "page");

    await browser.press("Members");
    note("Members");
    await browser.press("In this status");
    await browser.press("In this status");
    await browser.enter("Search", "role=web");
    await browser.enter("Status", "alive");
    note("Members, sorted and chosen");
    await browser.visit("#members/cache");
    note("A failed member");
    await browser.visit("#members/nobody");
    note("An unknown member");
    await browser.press("Versions");
    note("Versions");
    await browser.press("app");
    note("A roll-out with a failed canary");
    await browser.visit("#versions/rules");
    note("A roll-out that was rolled back");
    await browser.press("Data");
    note("Data");
    await browser.press("Flow");
    await browser.wait(3000);
    note("Flow");

    await browser.press("Actions");
    note("Actions");
    const act = async (title: string, verb: string, fields: Readonly<Record<string, string | boolean>>) => {
      for (const [label, value] of Object.entries(fields)) await browser.enter(label, value, title);
      await browser.press(`${verb} …`, title);
      const question = all(browser.section(title), ".warning")[0]!.textContent;
      await browser.press(verb, title);
      const result = all(browser.section(title), "div").find((element) => element.hasAttribute("role"))!.textContent;
      lines.push("", `${title}: ${question}`, ...agent.changes.splice(0), result);
    };
    lines.push("", "# What the actions do");
    await act("User event", "Send event", { Name: "deploy", Payload: "v3" });
    await act("Query", "Send query", { Name: "load", Payload: "5m" });
    await act("Tags of web-1", "Change tag", { Tag: "role", Value: "db" });
    await act("Tags of web-1", "Remove tag", { Value: "" });
    await act("Failed member", "Force leave", {});
    await act("Failed member", "Force leave", { Member: "queue-100", "Remove it": true });
    await act("Join", "Join", { Address: "10.0.0.7" });
    await act("Encryption keys", "Install key", { "New key": "c2VjcmV0" });
    await act("Encryption keys", "Use key", { Step: "use", Key: "4d5e6f" });
    await act("Encryption keys", "Remove key", { Step: "remove", Key: "1a2b3c" });
    await browser.press("Data");
    await act("Write a shared key", "Write key", { Key: "a/b", Value: '{"x":1.10}', "Parse as JSON": true });
    await act("Write a shared key", "Delete key", { Value: "" });
    await browser.press("Actions");

    agent.stop();
    await browser.wait(5000);
    note("Without the agent", "page");
    agent.isDown = false;
    await browser.visit("#map");
    await browser.enter("Place by", "zone");
    await browser.wait(5000);
    agent.send("missed", { reason: "the agent was restarted" });
    agent.send("member-failed", { member: { ...members[0], status: "failed", state: "dead" } });
    await browser.wait(1000);
    note("With the agent again", "page");
  } finally {
    left = browser.close();
  }
  expect(left).toEqual([]);
  await expect(`${lines.join("\n").trim()}\n`).toMatchFileSnapshot("pages.txt");
});
