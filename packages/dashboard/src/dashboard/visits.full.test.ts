/** What `pages.slow.test.ts` does not show: the mouse, refusals, large pools, and what the page asks of the agent. */

import { expect, test, vi } from "vitest";
import { all, Browser, fire } from "../../test/browser.ts";
import { FakeAgent, members, noon } from "../../test/fake-agent.ts";
import { visiting } from "../../test/visiting.ts";
import type { Member } from "./api/types.ts";

/** The text of the smallest element that contains all these texts. */
const textOf = (browser: Browser, ...texts: string[]) =>
  all(browser.page, "*")
    .filter(({ textContent: text }) => texts.every((part) => text.includes(part)))
    .at(-1)?.textContent;

test("the mouse shows a member, a click selects it, and a second click opens its page", async () => {
  await visiting(new FakeAgent(), async (browser) => {
    await browser.enter("Place by", "ring");
    const map = browser.role("slider");
    const shown: string[] = [];
    /** The point of a member on the ring: `db-1` is the second of seven from the top, clockwise, `queue-100` the fourth. */
    const places = { "db-1": [484, 181], "queue-100": [407, 521], centre: [310, 320] } as const;
    for (const [type, place] of [
      ["mousemove", "db-1"],
      ["mousemove", "centre"],
      ["click", "db-1"],
      ["mousemove", "queue-100"],
      ["mouseleave", "centre"],
      ["click", "centre"],
      ["click", "queue-100"],
    ] as const) {
      const [clientX, clientY] = places[place];
      fire(map, type, { clientX, clientY });
      await browser.wait();
      const foot = all(browser.page, "p").find((element) => element.getAttribute("class") === "map-foot")!;
      shown.push(`${type} ${place}: ${foot.textContent.trim()}`);
      expect(browser.location.hash).toBe("");
    }
    expect(shown).toEqual([
      "mousemove db-1: db-1 suspected, 10.0.0.4:7946",
      "mousemove centre: Choose a point to see its member.",
      "click db-1: db-1 suspected, 10.0.0.4:7946 Why? All details",
      "mousemove queue-100: queue-100 flapping, 10.0.0.9:7946",
      "mouseleave centre: db-1 suspected, 10.0.0.4:7946 Why? All details",
      "click centre: Choose a point to see its member.",
      "click queue-100: queue-100 flapping, 10.0.0.9:7946 Why? All details",
    ]);
    fire(map, "click", { clientX: 407, clientY: 521 });
    expect(browser.location.hash).toBe("#members/queue-100");
    browser.location.hash = "";
    fire(map, "keydown", { key: "Enter" });
    expect(browser.location.hash).toBe("#members/queue-100");
  });
});

test("an action that is cancelled or refused changes nothing, and says so", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Actions");
    const ask = async () => {
      await browser.enter("Address", "10.0.0.7", "Connect this pool");
      await browser.press("Join …", "Connect this pool");
    };
    const dialog = () => all(browser.section("Connect this pool"), "dialog")[0]!;
    await ask();
    expect(dialog()).toMatchObject({ open: true });
    await browser.press("Cancel", "Connect this pool");
    expect(dialog()).toMatchObject({ open: false });
    expect(agent.changes).toEqual([]);
    await ask();
    agent.refusal = { status: 400, code: "JOIN_FAILED", message: "no member answered" };
    await browser.press("Join", "Connect this pool");
    const result = () =>
      all(browser.section("Connect this pool"), "div").find((element) => element.hasAttribute("role"))!;
    expect(result().textContent).toBe("Nothing was changed: no member answered");
    expect(result().getAttribute("class")).toBe("result problem");
    agent.refusal = { status: 504, code: "TIMED_OUT", message: "it may still be done" };
    await browser.press("Join", "Connect this pool");
    expect(result().textContent).toBe("Not confirmed: it may still be done");
    agent.refusal = undefined;
    await browser.press("Join", "Connect this pool");
    expect(result().textContent).toBe("Exchanged the member list with 1 member.");
    expect(result().getAttribute("class")).toBe("result");
  });
});

test("a query shows its answers as they arrive, and no second one starts meanwhile", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Actions");
    const part = "A question to all members";
    const send = agent.holdQuery();
    await browser.enter("Name", "load", part);
    await browser.press("Send query …", part);
    await browser.press("Send query", part);
    expect(browser.section(part).textContent).toContain("0 of 3 members received it, 0 answered so far …");
    expect(all(browser.section(part), "fieldset")[0]).toMatchObject({ disabled: true });
    expect(browser.section(part).textContent).toContain("Working …");
    send("ack", { from: "db-1" });
    send("ack", { from: "db-1" });
    send("answer", { from: "db-1", payloadBase64: "AAEC" });
    await browser.wait();
    expect(browser.section(part).textContent).toContain(
      "1 of 3 members received it, 1 answered so far …db-1AAEC (base64)",
    );
    send("problem", { message: "the agent is leaving" });
    agent.endQuery();
    await browser.wait();
    expect(browser.section(part).textContent).toContain(
      "1 answered. This result is incomplete: the agent is leaving.db-1",
    );
    expect(all(browser.section(part), "fieldset")[0]).toMatchObject({ disabled: false });
  });
});

test("a link with a token lets the visitor act at once, and another link starts the page anew", async () => {
  const agent = new FakeAgent();
  const browser = new Browser(noon);
  vi.stubGlobal("fetch", agent.fetch);
  try {
    browser.location.hash = `#token=${encodeURIComponent(agent.token)}`;
    await import("./main.tsx");
    await browser.wait(1000);
    expect(browser.location.hash).toBe("");
    await browser.press("Actions");
    const fields = all(browser.page, "fieldset") as readonly { readonly disabled?: boolean }[];
    expect(fields.some(({ disabled }) => !disabled)).toBe(true);
    expect(browser.location.reload).not.toHaveBeenCalled();
    await browser.visit("#token=another");
    expect(browser.location.reload).toHaveBeenCalledOnce();
    expect([...browser.storage.values()]).toContain("another");
  } finally {
    browser.close();
  }
});

test("actions without a subject say why they are impossible", async () => {
  const agent = new FakeAgent();
  agent.members = members.slice(0, 2);
  agent.own.set("v1/keys", { keys: [], error: "2/2 nodes reported failure", messages: { "web-1": "No keyring" } });
  await visiting(agent, async (browser) => {
    await browser.press("Actions");
    expect(browser.section("Failed member").textContent).toContain("No member has failed.");
    expect(browser.section("Encryption keys").textContent).toContain("No keys to change: No keyring");
    for (const part of ["Failed member", "Encryption keys"])
      expect(all(browser.section(part), "fieldset")[0]).toMatchObject({ disabled: true });
  });
});

test("the list of events shows one kind, and stands still when it is stopped", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Flow");
    expect(textOf(browser, "None yet.")).toBe("None yet.");
    agent.send("member-failed", { member: members[1] });
    agent.send("user-event", { name: "deploy", payloadBase64: "AAEC" });
    agent.send("user-event", { name: "restart" });
    agent.send("query", { name: "load", from: "db-1" });
    await browser.wait();
    const events = () =>
      all(browser.page, "li").flatMap(({ textContent: text }) => /^\d\d:\d\d:\d\d(.*)/.exec(text)?.[1] ?? []);
    expect(events()).toEqual([
      "load query from db-1",
      "restart user event",
      "deploy user event: AAEC (base64)",
      "web-20 failed",
    ]);
    for (const [kind, shown] of [
      ["member changes", ["web-20 failed"]],
      ["user events", ["restart user event", "deploy user event: AAEC (base64)"]],
      ["queries", ["load query from db-1"]],
    ] as const) {
      await browser.enter("Show", kind);
      expect(events()).toEqual(shown);
    }
    await browser.press("Pause the list");
    agent.send("query", { name: "uptime", from: "db-1" });
    await browser.wait();
    expect(events()).toEqual(["load query from db-1"]);
    await browser.press("Continue");
    expect(events()).toEqual(["uptime query from db-1", "load query from db-1"]);
  });
});

test("each view asks the agent only for what it shows", async () => {
  const agent = new FakeAgent();
  const always = { "v1/self": 10, "v1/rollouts": 4, "v1/activity": 10, "v1/survey": 8 };
  await visiting(agent, async (browser) => {
    for (const [view, own] of [
      ["members/cache", { "v1/coordinates": 2, "v1/state?member=cache": 7, "v1/rollouts": 11 }],
      ["members", { "v1/coordinates": 2 }],
      ["versions", { "v1/rollouts": 7, "v1/files": 7 }],
      ["map", { "v1/state": 7, "v1/zones": 4 }],
      ["flow", { "v1/stats/history": 10 }],
      ["actions", {}],
    ] as const) {
      await browser.visit(`#${view}`);
      await browser.wait(1000);
      agent.reads.length = 0;
      await browser.wait(20_000);
      const counts: Record<string, number> = {};
      for (const path of agent.reads) if (path !== "v1/members") counts[path] = (counts[path] ?? 0) + 1;
      expect(counts, view).toEqual({ ...always, ...own });
    }
  });
});

test("a hidden page asks for nothing, and a refused question is repeated rarely", async () => {
  const agent = new FakeAgent();
  agent.refused.add("v1/state");
  await visiting(agent, async (browser) => {
    await browser.wait(20_000);
    expect(agent.reads.filter((path) => path === "v1/state")).toHaveLength(1);
    (document as { hidden: boolean }).hidden = true;
    fire(document as unknown as Element, "visibilitychange");
    await browser.wait();
    agent.reads.length = 0;
    await browser.wait(60_000);
    expect(agent.reads).toEqual([]);
  });
});

const large = Array.from(
  { length: 5000 },
  (_, i): Member => ({ ...members[0]!, name: `m${String(i).padStart(4, "0")}`, tags: {} }),
);

test("a large pool: single changes draw only their own points, for two seconds", async () => {
  const agent = new FakeAgent();
  agent.members = large;
  await visiting(agent, async (browser) => {
    const fail = (i: number) =>
      agent.send("member-failed", { member: { ...large[i]!, status: "failed", state: "dead" } });
    fail(7);
    await browser.wait(300);
    const drawn = browser.drawn();
    const calls = (name: string) => drawn.filter((line) => line.trim().startsWith(name));
    expect(calls("fillRect")).toHaveLength(1);
    expect(calls("strokeStyle = --failed")).toHaveLength(2);
    expect(calls("rect")).toHaveLength(1);
    for (let i = 0; i < 400; i++) fail(1000 + i);
    await browser.wait(300);
    expect(browser.drawn().filter((line) => line.startsWith("  rect"))).toHaveLength(300);
    await browser.wait(2000);
    expect(browser.drawn().filter((line) => line.startsWith("  rect"))).toEqual([]);
  });
});

test("a large pool: the table has rows only for the members in view, at their places", async () => {
  const agent = new FakeAgent();
  agent.members = large;
  await visiting(agent, async (browser) => {
    await browser.press("Members");
    const rowPx = 37;
    const table = all(browser.page, "section").find((element) => element.getAttribute("class") === "rows")!;
    for (const [scrollTop, first, last] of [
      [0, 0, 32],
      [1000 * rowPx, 992, 1024],
      [5000 * rowPx, 4991, 4999],
    ] as const) {
      Object.assign(table, { scrollTop });
      fire(table, "scroll");
      await browser.wait();
      const names = all(table, "a").map(({ textContent }) => textContent);
      expect([names[0], names.at(-1)]).toEqual([large[first]!.name, large[last]!.name]);
      const heights = all(table, "tr").map(({ style }) => Number.parseInt(style.height || "37", 10));
      // The header has a row, too.
      expect(heights.reduce((sum, height) => sum + height, 0)).toBe((large.length + 1) * rowPx);
      expect(
        all(table, "tr")
          .find((row) => row.textContent.startsWith(names[0]!))!
          .getAttribute("aria-rowindex"),
      ).toBe(String(first + 2));
    }
  });
});
