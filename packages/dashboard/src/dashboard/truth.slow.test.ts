/** The page is never greener than the truth, and shows the texts of users as text. */
import { expect, test } from "vitest";
import { judge } from "../../../node/src/health/health.ts";
import { all, type Browser, fire } from "../../test/browser.ts";
import { activity, FakeAgent, members } from "../../test/fake-agent.ts";
import { visiting } from "../../test/visiting.ts";
import { lookOfRollout, type Rollout } from "./versions/rollout.ts";

const textOf = (browser: Browser, selector: string) => browser.page.querySelector(selector)?.textContent;

test.each<[Rollout["phase"], counts: object, finding: string | undefined, look: string]>([
  ["complete", {}, undefined, "alive"],
  ["running", {}, undefined, "leaving"],
  ["running", { failed: 1 }, undefined, "failed"],
  ["complete", { unhealthy: 1 }, undefined, "failed"],
  ["complete", { pending: 1 }, undefined, "leaving"],
  ["complete", {}, "warning", "suspect"],
  ["paused", {}, "stuck", "failed"],
  ["stopped", {}, undefined, "left"],
  ["back", {}, undefined, "failed"],
])(
  "a roll-out that is %s with %j and the finding %s looks %s, for members and devices",
  (phase, counts, state, look) => {
    const well = { healthy: 5, unhealthy: 0, pending: 0, failed: 0 };
    const rollout = { phase, members: well, findings: { first: state ? [{ state }] : [] } };
    for (const part of ["members", "devices"])
      expect(lookOfRollout({ ...rollout, [part]: { ...well, ...counts } } as unknown as Rollout)).toBe(look);
  },
);

/** The first roll-out of the agent, with changes. */
async function replaceRollout(agent: FakeAgent, changes: Partial<Rollout>): Promise<void> {
  const answer = await agent.fetch("v1/rollouts", { headers: { authorization: `Bearer ${agent.token}` } });
  const { rollouts } = (await answer.json()) as { rollouts: Rollout[] };
  agent.own.set("v1/rollouts", { rollouts: [{ ...rollouts[0], ...changes }] });
}

test("the warning of a roll-out stays while a member is unhealthy, and while the state is not known", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    const warning = () => browser.wait(5000).then(() => textOf(browser, ".note.failed"));
    const findings = { count: 1, first: [{ name: "db-1", state: "unhealthy", text: "" }] } as const;
    for (const phase of ["stopped", "complete", "back"] as const) {
      await replaceRollout(agent, { phase, findings });
      expect(await warning(), phase).toContain("Roll-out app 2.0");
    }
    await replaceRollout(agent, { findings: { count: 0, first: [] } });
    expect(await warning()).toBeUndefined();
    agent.refused.add("v1/rollouts");
    expect(await warning()).toContain("not known: this is off");
  });
});

test("a confirmed rollback does not hit a roll-out that has replaced the one in the dialog", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.visit("#versions/app");
    await browser.press("Roll back …");
    await replaceRollout(agent, { version: "3.0", time: new Date().toISOString() });
    await browser.press("Roll back");
    expect(agent.changes).toEqual([]);
  });
});

test("a dialog writes the value that it has shown, and a key with bytes has no editor", async () => {
  const agent = new FakeAgent();
  const entry = { key: "blob", valueBase64: "AAEC", writer: "db-1", time: new Date().toISOString() };
  await visiting(agent, async (browser) => {
    await browser.press("Data");
    await browser.press("Edit");
    await browser.press("Write key …");
    await browser.enter("Value", "other");
    await browser.press("Write key");
    expect(agent.changes).toEqual(['PUT v1/shared/a%2Fb?scope=zone {"value":{"on":true}}']);
    agent.own.set("v1/shared?scope=zone", { entries: [entry] });
    await browser.wait(2000);
    expect(browser.section("Shared keys").textContent).toMatch(/blob.3 bytes.*db-1$/);
  });
});

test("the headline and the ring count the same members", async () => {
  await visiting(new FakeAgent(), async (browser) => {
    await browser.enter("Place by", "ring");
    expect([textOf(browser, "h1"), textOf(browser, ".map-count")]).toEqual([
      "1 of 6 members has failed; queue-100 is flapping (currently down)",
      "2of 6 alive",
    ]);
  });
});

test("an agent that keeps its stream open but answers nothing counts as lost after six seconds", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    agent.isFrozen = true;
    await browser.wait(6500);
    expect([textOf(browser, "h1"), browser.page.querySelector("main")!.className]).toEqual([
      "No connection to web-1",
      "outdated",
    ]);
  });
});

test("data that the agent refuses is not known, and returns when the agent answers again", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Data");
    agent.refused.add("v1/counters?scope=zone");
    await browser.wait(2000);
    expect(textOf(browser, '[aria-label="Counters"]')).toBe("Counters Not known: this is off");
    agent.refused.clear();
    await browser.wait(30_000);
    expect(textOf(browser, '[aria-label="Counters"]')).toContain("9,007,199,254,740,993");
  });
});

test("the search applies to all data, and rows lead to their panels", async () => {
  await visiting(new FakeAgent(), async (browser) => {
    await browser.press("Data");
    await browser.press("Edit");
    expect(all(browser.section("Write a shared key"), "input, textarea")).toMatchObject([
      { value: "a/b" },
      { value: '{"on":true}' },
      { checked: true },
    ]);
    await browser.press("Listen", "Channels at");
    expect(browser.section("Listen to a channel").textContent).toContain(
      "Not listening: the connection was closeddb-1 [1]",
    );
    await browser.enter("Search", "DB-1");
    expect(all(browser.page, "tbody th").map(({ textContent }) => textContent)).toEqual(["a/b", "blob"]);
  });
});

test("the pointer reads the same earlier moment in all charts", async () => {
  await visiting(new FakeAgent(), async (browser) => {
    await browser.press("Flow");
    expect(textOf(browser, ".chart ul")).toContain("sent 50/s");
    fire(all(browser.page, ".plot")[1]!, "pointermove", { clientX: 200 });
    await browser.wait();
    expect([textOf(browser, ".chart ul"), textOf(browser, ".plot time")]).toEqual([
      "received 12/ssent 10/s",
      "11:58:00",
    ]);
  });
});

test("no view shows a character that turns the text around, or a long name in full", async () => {
  const agent = new FakeAgent();
  const name = `a\u202e${"b".repeat(100)}`;
  agent.members = [members[0]!, { ...members[3]!, name, tags: { "x\u202e": "<b>\u202e" } }];
  await visiting(agent, async (browser) => {
    agent.send("member-failed", { member: agent.members[1] });
    for (const view of ["Map", "Members", "Flow", "Actions"]) {
      await browser.press(view);
      const shown = browser.page.textContent + browser.drawn().join();
      expect(shown).toContain("a\\u202ebbb");
      expect(shown).not.toMatch(/\u202e|b{40}/);
    }
  });
});

test("the page of a failed canary names its problem, although it answers probes", async () => {
  const agent = new FakeAgent();
  await replaceRollout(agent, { problems: [{ member: "web-20", problem: "no database" }] });
  await visiting(agent, async (browser) => {
    await browser.visit("#members/web-20");
    expect(textOf(browser, "article .note.failed")).toBe("Roll-out app 2.0 on this member: unhealthy: no database");
    expect(textOf(browser, "article dl")).not.toContain("healthy");
    await browser.visit("#members/web-1");
    expect(textOf(browser, "article .note.failed")).toBeUndefined();
  });
});

test("the page of a canary names the problem that caused the rollback", async () => {
  const agent = new FakeAgent();
  const causes = {
    count: 1,
    first: [{ name: "web-20", isDevice: false, state: "unhealthy", text: "no database" }],
  } as const;
  await replaceRollout(agent, { phase: "back", problems: [], causes });
  await visiting(agent, async (browser) => {
    await browser.visit("#members/web-20");
    expect(textOf(browser, "article .note.failed")).toContain("unhealthy at the rollback: no database");
  });
});

test("unknown health is not shown as good health", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    agent.refused.add("v1/activity");
    await browser.wait(5500);
    expect(textOf(browser, '[aria-label="Warnings"]')).toBe("web-1: Health and activity are not known: this is off");
  });
});

test("an agent's page shows a peer's busy event loop in one line, and no warning for a Serf agent", async () => {
  const agent = new FakeAgent();
  const report = (outcome: unknown) =>
    agent.own.set("v1/survey", { findings: [{ member: "web-20", ageMs: 0, outcome }] });
  agent.members = members.slice(0, 2);
  agent.own.set("v1/activity", { ...activity, reasons: [] });
  report("absent");
  await visiting(agent, async (browser) => {
    expect(textOf(browser, ".verdict")).toContain("All 2 members are aliveThe health of 1 member is not known.");
    expect(textOf(browser, '[aria-label="Warnings"]')).toBeUndefined();
    const { message } = judge({ others: { alive: 1, failed: 0 }, queues: {}, latenessMs: 1200 }).reasons[0]!;
    const late = ["late", "", 1200];
    report({ latenessMs: 1200, warnings: [["health", message, 0], late], omitted: 0 });
    await browser.wait(5000);
    expect(textOf(browser, "h1")).toBe("1 of 2 members needs attention");
    expect(textOf(browser, '[aria-label="Warnings"]')).toBe(`web-20: ${message}`);
  });
});

test("an update is listed with what it has changed, and one of a hidden tag not as new tags", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.visit("#flow");
    const tags = { role: "api" };
    for (const changes of [{}, { capabilities: "s" }, { tags }, { tags, port: 1 }, {}])
      agent.send("member-update", { member: { ...members[1], ...changes } });
    await browser.wait();
    const lines = all(browser.page, ".flow li").flatMap(
      ({ textContent }) => /web-20 (.*)/.exec(textContent)?.[1] ?? [],
    );
    expect(lines).toEqual(["has new tags and a new address", "has a new address", "has new tags", "was updated"]);
  });
});

test("slow readers, handlers and members are named above every view, and unknown activity is not taken for none", async () => {
  const agent = new FakeAgent();
  const handler = { counts: [1, 1], sumMs: 3000, open: 0, oldestMs: 0 };
  const link = { key: "default", state: "up", queuedBytes: 0 };
  const features = {
    channels: {
      published: 0,
      waiting: 0,
      delivered: 0,
      missed: {},
      channels: 1,
      subscribed: [
        { name: "<b>", subscriptions: 1, delivered: 0, unread: 100, unreadBytes: 100, missed: 0 },
        { name: "large", subscriptions: 1, delivered: 0, unread: 9, unreadBytes: 9_000_000, missed: 0 },
      ],
    },
    requests: {
      ...{ replies: 0, handled: 0, errors: { TIMED_OUT: 2 }, limitsMs: [1000] },
      handlers: [
        { ...handler, name: "recent", slow: { ms: 2000, agoMs: 59_000 } },
        { ...handler, name: "earlier", slow: { ms: 2000, agoMs: 61_000 } },
        { ...handler, name: "stuck", counts: [0, 0], sumMs: 0, open: 1, oldestMs: 9000 },
      ],
      awaited: [
        { member: "db-1", open: 3, oldestMs: 1000 },
        { member: "web-20", open: 1, oldestMs: 999 },
      ],
    },
    "socket-io": {
      published: 0,
      delivered: 0,
      missed: {},
      recoveries: { recovered: 0, failed: 0 },
      links: [
        { ...link, member: "db-1", silentMs: 4000 },
        { ...link, member: "web-20", silentMs: 5 },
      ],
    },
  };
  await visiting(agent, async (browser) => {
    const troubles = () => all(browser.page, '[aria-label="Warnings"] p').map(({ textContent }) => textContent);
    expect(troubles()).toEqual([`web-1: ${activity.reasons[0]}`]);
    agent.own.set("v1/activity", { ...activity, reasons: ["a", "b"], latenessMs: 1000, features });
    await browser.wait(2500);
    expect(troubles()).toEqual([
      ...["web-1: a", "web-1: b", "web-1: Busy event loop: a timer was 1,000 ms late."],
      "web-1: Slow reader: channel <b> has 100 unread messages.",
      "web-1: Slow reader: channel large has 9 unread messages.",
      "web-1: Slow handler: recent ran for 2.0 s.",
      "web-1: Slow handler: stuck ran for 9.0 s.",
      "web-1: Late reply: a request to db-1 has waited 1.0 s.",
      "And 1 more.",
    ]);
    await browser.visit("#activity");
    expect(all(browser.page, "main .status")).toHaveLength(7);
    expect(textOf(browser, "main")).toContain("db-1 silent");
    expect(textOf(browser, "main")).not.toMatch(/NaN|undefined/);
    agent.refused.add("v1/activity");
    await browser.wait(2500);
    expect(troubles()).toEqual(["web-1: Health and activity are not known: this is off"]);
  });
});
