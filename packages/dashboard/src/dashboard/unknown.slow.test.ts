/** The page states nothing that it has not loaded, and confirms nothing that has not happened. */
import { expect, test } from "vitest";
import { all, type Browser } from "../../test/browser.ts";
import { FakeAgent, members } from "../../test/fake-agent.ts";
import { visiting } from "../../test/visiting.ts";
import { VIEWS } from "./common/route.ts";

const textOf = (browser: Browser, part: string) => browser.section(part).textContent;

/** Fills a form, confirms, and returns the text of its panel. */
async function act(browser: Browser, part: string, verb: string, fields: Record<string, string | boolean> = {}) {
  for (const [label, value] of Object.entries(fields)) await browser.enter(label, value, part);
  await browser.press(`${verb} …`, part);
  if (all(browser.section(part), "dialog[open]").length > 0) await browser.press(verb, part);
  return textOf(browser, part);
}

test("before the members are loaded, no view describes the pool", async () => {
  const agent = new FakeAgent();
  agent.isDown = true;
  await visiting(agent, async (browser) => {
    for (const view of VIEWS) {
      await browser.visit(`#${view}`);
      expect(all(browser.page, "main, .counts").map(({ textContent }) => textContent)).toEqual(["", ""]);
    }
  });
});

test.each(["stalled", "refused"] as const)("data that is %s is not taken for none", async (kind) => {
  const agent = new FakeAgent();
  for (const path of ["keys", "coordinates", "members/cache", "state?member=cache"]) agent[kind].add(`v1/${path}`);
  await visiting(agent, async (browser) => {
    await browser.enter("Place by", "coordinates");
    expect(browser.drawn().join()).toContain("coordinates not known");
    await browser.visit("#members/cache");
    expect(browser.page.textContent).toMatch(/observedNot known.*Round tripnot known.*StateNot known/);
    await browser.press("Actions");
    expect(textOf(browser, "Encryption keys")).toMatch(kind === "stalled" ? /Loading the keys/ : /keys are not known/);
  });
});

test("the encryption keys are loaded when the agent returns, and a partial list or step says so", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    agent.stop();
    await browser.press("Actions");
    const keys = [{ fingerprint: "778899", members: 6, primary: 6 }];
    agent.own.set("v1/keys", { keys, error: "6/7 nodes reported success", messages: {} });
    agent.isDown = false;
    await browser.wait(5000);
    await browser.enter("Step", "use", "Encryption keys");
    expect(textOf(browser, "Encryption keys")).toContain("778899: on 6 members, in useThe list of keys is incomplete");
    agent.own.set("POST v1/keys/778899/use", { ok: true, fingerprint: "778899", failed: ["cache"] });
    agent.stalled.add("v1/keys");
    expect(await act(browser, "Encryption keys", "Use key")).toMatch(/except 1 failed member.*Loading the keys/);
  });
});

test("the map says which keys and zones it lacks", async () => {
  const agent = new FakeAgent();
  agent.own.set("v1/state", { entries: [{ member: "web-1", key: "load", value: 1 }], next: "more" });
  agent.refused.add("v1/zones");
  await visiting(agent, async (browser) => {
    await browser.enter("Colour by", "state:load");
    expect(browser.page.textContent).toMatch(/only the first 1 MiB.*The other zones are not known/);
    agent.refused.add("v1/state");
    await browser.wait(4000);
    expect(browser.page.textContent).toContain("The keys are not known");
  });
});

test("an action without an effect is not confirmed", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Actions");
    for (const Tag of ["rack", "hs", "constructor"])
      expect(await act(browser, "Tags of", "Remove tag", { Tag })).toContain("Nothing was changed");
    await browser.press("Force leave …");
    agent.send("member-join", { member: { ...members[3], status: "alive", state: "alive" } });
    await browser.wait();
    await browser.press("Force leave");
    expect(textOf(browser, "Failed member")).toContain("Nothing was changed: cache is no longer listed as failed");
    await browser.press("Data");
    for (const Value of ["{", "1234567890123456789", "1e999"]) {
      const fields = { Key: "a/b", Value, "Parse as JSON": true };
      expect(await act(browser, "Write a shared key", "Write key", fields)).toContain("Nothing was changed");
    }
    expect(agent.changes).toEqual([]);
  });
});

test.each(["1.10", "", "two\nlines", "null", 1.1, null])("editing the value %j keeps it as it is", async (value) => {
  const agent = new FakeAgent();
  agent.own.set("v1/shared?scope=zone", { entries: [{ key: "k", value, writer: "db-1", time: new Date().toJSON() }] });
  await visiting(agent, async (browser) => {
    await browser.press("Data");
    await browser.press("Edit");
    expect(await act(browser, "Write a shared key", "Write key")).toContain(`New value${JSON.stringify(value)}`);
    expect(agent.changes).toEqual([`PUT v1/shared/k?scope=zone ${JSON.stringify({ value })}`]);
  });
});

test("the search reads whole values", async () => {
  const agent = new FakeAgent();
  const entry = { key: "long", value: `${"x".repeat(300)} needle`, time: new Date().toJSON() };
  agent.own.set("v1/shared?scope=zone", { entries: [{ ...entry, writer: "db-1" }] });
  agent.own.set("v1/state", { entries: [{ ...entry, value: [entry.value], member: "db-1" }] });
  await visiting(agent, async (browser) => {
    await browser.press("Data");
    await browser.enter("Search", "needle");
    expect(all(browser.page, "tbody th").map(({ textContent }) => textContent)).toEqual(["long", "long"]);
    expect(browser.page.textContent).not.toMatch(/x{201}/);
  });
});

test.each(["lost", "overdue"])("no health and no rate outlasts an answer that is %s", async (kind) => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    const page = () =>
      all(browser.page, ".link-sign, main")
        .map(({ textContent }) => textContent)
        .join();
    await browser.press("Activity");
    expect(page()).toMatch(/current rates.*healthy.*just now/);
    if (kind === "lost") agent.stop();
    for (const path of ["v1/activity", "v1/survey"]) agent.stalled.add(path);
    await browser.wait(10_000);
    expect(page()).not.toMatch(/current rates|healthy|just now/);
    // The earlier answers do not return with the connection.
    agent.isDown = false;
    await browser.wait(5000);
    expect(page()).toContain("live");
    expect(page()).not.toMatch(/current rates|healthy|just now/);
  });
});

test("the JSON flag of one key is not passed on to the next one", async () => {
  const agent = new FakeAgent();
  agent.own.set("v1/shared?scope=zone", {
    entries: [{ key: "k", value: {}, writer: "db-1", time: new Date().toJSON() }],
  });
  await visiting(agent, async (browser) => {
    const write = (fields: Record<string, string | boolean>) => act(browser, "Write a shared key", "Write key", fields);
    await browser.press("Data");
    await browser.press("Edit");
    await write({ Key: "a", Value: "1.10" });
    await write({ "Parse as JSON": true, Key: "b", Value: "2" });
    // The same name is typed again.
    await browser.enter("Key", "", "Write a shared key");
    await write({ Key: "b", Value: "3" });
    await write({ Key: "c", Value: "1.10" });
    expect(agent.changes.map((change) => change.split(" ").at(-1))).toEqual(
      ["1.10", 2, 3, "1.10"].map((value) => JSON.stringify({ value })),
    );
  });
});

test("input, choices and results outlast a visit to another view", async () => {
  await visiting(new FakeAgent(), async (browser) => {
    const views = {
      Map: ["Colour by", "health"],
      Members: ["Search", "web"],
      Data: ["Key", "k"],
      Actions: ["Tag", "t"],
    };
    const shown = () =>
      all(browser.page, "input, select, textarea, .result").map(
        (one) => (one as HTMLInputElement).value ?? one.textContent,
      );
    for (const [view, [label, value]] of Object.entries(views)) {
      await browser.press(view);
      await browser.enter(label!, value!);
      if (view === "Actions") expect(await act(browser, "Query", "Send query", { Name: "load" })).toContain("answered");
      const before = shown();
      await browser.press("Flow");
      await browser.press(view);
      expect(shown()).toEqual(before);
    }
  });
});
