/** The dashboard in a real browser, with real agents: every view and every action. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { hasChromium, Visit } from "../browser.ts";
import { type Agent, type AgentOptions, launch, Pool, program, runCli } from "../harness.ts";

const TOKEN = "sesame";
const encrypt = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const nextKey = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
/** The title of the panel that has each verb. */
const PANELS: Readonly<Record<string, string>> = {
  "Send event": "User event",
  "Send query": "Query",
  "Change tag": "Tags of",
  "Remove tag": "Tags of",
  "Force leave": "Failed member",
  Join: "Join",
  "Write key": "Write a shared key",
  "Delete key": "Write a shared key",
  "Install key": "Encryption keys",
  "Use key": "Encryption keys",
  "Remove key": "Encryption keys",
};
const names = ["alice", "bob", "carol", "dave", "erin"];

describe.skipIf(!hasChromium)("the dashboard", () => {
  const pool = new Pool("dashboard");
  const agents = new Map<string, Agent>();
  let url = "";
  const folder = mkdtempSync(join(tmpdir(), "hearsay-dashboard-"));
  /** Installs a version. Version 2 does not work on carol. */
  const app = join(folder, "app");
  const script = `#!/bin/sh
file=${folder}/$SERF_SELF_NAME
case $HEARSAY_ROLLOUT in
  version) cat $file 2>/dev/null || echo 1 ;;
  apply) echo $HEARSAY_VERSION > $file ;;
  check) if [ $SERF_SELF_NAME = carol ] && grep -qs 2 $file; then echo '<b>no</b> database' >&2; exit 1; fi ;;
esac
`;
  writeFileSync(app, script, { mode: 0o755 });

  /** The first agent serves the page. */
  const start = async (name: string, options: AgentOptions = {}) => {
    const isFirst = name === names[0];
    const port = new URL(url).port;
    const flags = [
      "-event-handler=query:load=echo load of $SERF_SELF_NAME",
      "-event-handler=query:disk=echo Size Used; echo 20G 5G",
      "-event-handler=query:partial=if [ $SERF_SELF_NAME = bob ]; then echo only bob; fi",
      `-rollout=app=${app}`,
      "-rollout-operator=any",
      ...(isFirst ? ["-devices", `-http-addr=127.0.0.1:${port}`, `-http-token=${TOKEN}`] : []),
    ];
    const seed = [...agents.values()].find((agent) => agent.name !== name && agent.running);
    const tags = { role: isFirst ? "web" : "db" };
    const agent = await pool.hearsay({ name, tags, flags, encrypt, ...(seed && { join: seed }), ...options });
    agents.set(name, agent);
    return agent;
  };
  const agent = (name: string) => agents.get(name)!;

  beforeAll(async () => {
    url = `http://127.0.0.1:${await freePort("127.0.0.1")}/`;
    for (const name of names) await start(name);
  });
  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  /** Runs a command against the agent of the page. Returns the cells of its lines. */
  const command = async (line: string, name = "alice") => {
    const [family, verb, ...rest] = line.split(" ");
    const words = verb === undefined ? [family!] : [family!, verb];
    const output = await runCli("hearsay", [...words, `-rpc-addr=${agent(name).rpc}`, ...rest]);
    return output.split("\n").map((text) => text.split(/ {2,}/));
  };
  /** The cells of a table on the page. */
  const rowsOf = (page: Page, title: string) =>
    page
      .getByRole("region", { name: title })
      .locator("tbody tr")
      .evaluateAll((rows) => rows.map((row) => Array.from(row.children, (cell) => cell.textContent)));

  /** Ends with the checks that hold for every view. */
  async function visiting(
    view: string,
    options: Parameters<typeof Visit.open>[1],
    use: (visit: Visit) => Promise<void>,
  ): Promise<void> {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`, options);
    await headline(visit, "All 5 members are alive");
    await visit.page.getByRole("link", { name: view, exact: true }).click();
    await use(visit);
    expect(await visit.findings()).toEqual([]);
    expect(visit.problems).toEqual([]);
  }

  const headline = ({ page }: Visit, text: string | RegExp) =>
    page.getByRole("heading", { level: 1, name: text }).waitFor();

  test("a killed member turns failed without a reload, and its page says why", async () => {
    await visiting("Map", { timezoneId: "Asia/Kathmandu" }, async (visit) => {
      const { page } = visit;
      const { address } = agent("erin");
      await agent("erin").kill();
      await headline(visit, "1 of 5 members has failed");
      await page.getByText("erin failed", { exact: false }).first().waitFor();
      const map = page.getByRole("slider", { name: "Members on the map" });
      await map.press("End");
      expect(await map.getAttribute("aria-valuetext")).toBe("erin, failed");
      expect(await visit.findings()).toEqual([]);
      await map.press("Enter");
      await page.getByRole("heading", { name: "erin failed" }).waitFor();
      await page.getByText("declared it dead").first().waitFor();
      const since = await page.locator("dt:text('Status since') + dd").textContent();
      await page.getByText(`Failed at ${since}.`).waitFor();
      expect(await visit.findings()).toEqual([]);
      await start("erin", { address });
      await headline(visit, "All 5 members are alive");
    });
  });

  test.each([
    { colorScheme: "dark" as const, viewport: { width: 1200, height: 800 } },
    { colorScheme: "light" as const, viewport: { width: 390, height: 844 } },
  ])("the map places and colours members in other ways: $colorScheme", async (options) => {
    await visiting("Map", options, async ({ page }) => {
      for (const way of ["round-trip time", "tag role"]) {
        await page.getByRole("combobox", { name: "Place by" }).selectOption(way);
      }
      for (const colour of ["failure detector", "tag role"]) {
        await page.getByRole("combobox", { name: "Colour by" }).selectOption(colour);
      }
      await page.locator(".legend li").filter({ hasText: "db 4" }).waitFor();
      await page.getByText("alice joined").waitFor({ state: "detached" });
      expect(await page.getByText("as alice sees it").isVisible()).toBe(true);
    });
  });

  test("the member list is searched and sorted", async () => {
    await visiting("Members", {}, async ({ page }) => {
      const rows = () => page.getByRole("rowheader").allTextContents();
      await expect.poll(rows).toEqual(names);
      await page.getByRole("button", { name: "Name" }).click();
      await expect.poll(rows).toEqual([...names].reverse());
      await page.getByRole("searchbox", { name: "Search" }).fill("role=db a");
      await expect.poll(rows).toEqual(["dave", "carol"]);
      await page.getByRole("combobox", { name: "Status" }).selectOption("failed");
      await page.getByText("No member matches.").waitFor();
    });
  });

  test("the flow has charts and events", async () => {
    await visiting("Flow", {}, async ({ page }) => {
      await page.locator(".chart strong").filter({ hasText: "/s" }).first().waitFor();
      // The agent is older than the page, and has kept its counters.
      expect((await page.locator("polyline").first().getAttribute("points"))!.split(" ").length).toBeGreaterThan(1);
      await page.locator(".plot").first().hover();
      await page
        .locator(".plot time")
        .getByText(/^\d\d:\d\d:\d\d$/)
        .first()
        .waitFor();
      await page.getByRole("combobox", { name: "Show" }).selectOption("member changes");
      await page.getByRole("button", { name: "Pause the list" }).click();
      await page.getByRole("button", { name: "Continue" }).click();
    });
  });

  /** Fills the fields of a form, and confirms. */
  async function act({ page }: Visit, verb: string, fields: Readonly<Record<string, string>>, warning: string) {
    const form = page.getByRole("region").filter({ has: page.getByRole("heading", { name: PANELS[verb]! }) });
    for (const [name, value] of Object.entries(fields)) await form.getByRole("textbox", { name }).fill(value);
    await form.getByRole("button", { name: `${verb} …` }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(warning).waitFor();
    await dialog.getByRole("button", { name: verb }).click();
    expect(await form.evaluate((panel) => panel.contains(document.activeElement))).toBe(true);
    return form.getByRole("status");
  }

  /** Lets queries stay open until all members have answered. The default deadline is only three seconds. */
  const extendQueries = ({ page }: Visit) =>
    page.route("**/v1/queries", (route) =>
      route.continue({ postData: { ...route.request().postDataJSON(), timeoutMs: 600_000 } }),
    );

  test("user events and queries reach the members", async () => {
    await visiting("Actions", {}, async (visit) => {
      await act(visit, "Send event", { Name: "deploy", Payload: "v7" }, '5 members will receive the event "deploy"');
      await expect.poll(() => agent("bob").output).toContain("deploy");
      await extendQueries(visit);
      const result = await act(visit, "Send query", { Name: "load" }, "run it and answer");
      await result.getByText("5 of 5 members received it, 5 answered.").waitFor();
      await result.getByText("load of carol").waitFor();
      await act(visit, "Send query", { Name: "disk" }, "run it and answer");
      await result.getByText("5 answered.").waitFor();
      expect(await result.locator("pre").first().textContent()).toBe("Size Used\n20G 5G\n");
    });
  });

  test("tags, forced leaves and joins", async () => {
    await visiting("Actions", {}, async (visit) => {
      const { page } = visit;
      const tag = await act(visit, "Change tag", { Tag: "version", Value: "7" }, "alice will have the tag version=7");
      await tag.getByText("Set version=7.").waitFor();
      await page.getByText("Now: role=web, version=7.").waitFor();
      for (const Tag of ["rack", "hs"]) {
        await act(visit, "Remove tag", { Tag, Value: "" }, "alice will lose the tag");
        await tag.getByText(`Nothing was changed: alice has no tag "${Tag}"`).waitFor();
      }
      const { address } = agent("dave");
      await agent("dave").kill();
      await headline(visit, "1 of 5 members has failed");
      const left = await act(visit, "Force leave", {}, "All members will list dave as left");
      await left.getByText("dave has left.").waitFor();
      await headline(visit, "All 4 members are alive");
      const returned = await start("dave", { address, join: [] });
      const joined = await act(visit, "Join", { Address: returned.gossip }, "alice will exchange its member list");
      await joined.getByText("Exchanged the member list with 1 member.").waitFor();
      await headline(visit, "All 5 members are alive");
    });
  });

  test("each kind of data is shown as its command prints it", async () => {
    const device = pool.run([
      ...program("hearsay"),
      "device",
      `-join=${agent("alice").gossip}`,
      `-encrypt=${encrypt}`,
      "-name=lamp",
      "-bind=127.0.0.1",
      "-power=battery",
      `-rollout=firmware=${app}`,
      "-rollout-operator=any",
    ]);
    await command("state set -shared feature/search old", "bob");
    await command("state set load 0.25", "bob");
    await command("counter add visits 1234", "bob");
    await command("aggregate set -round=100ms -epoch=10 cpu 0.125");
    await visiting("Data", {}, async (visit) => {
      const { page } = visit;
      const rows = (title: string) => expect.poll(() => rowsOf(page, title));
      await page.getByRole("button", { name: "Edit feature/search" }).click();
      const written = await act(visit, "Write key", { Value: "1.10" }, '"1.10"');
      await written.getByText("Wrote feature/search.").waitFor();
      expect((await command("state get -shared feature/search"))[0]).toEqual(["1.10"]);
      await act(visit, "Delete key", { Value: "" }, '"1.10", written by alice');
      await written.getByText("Deleted feature/search.").waitFor();
      await act(visit, "Write key", { Key: "..", Value: "1" }, "will be written");
      await written.getByText('Nothing was changed: a browser cannot send the names "." and ".."').waitFor();
      await page.getByRole("checkbox", { name: "Parse as JSON" }).check();
      await act(visit, "Write key", { Key: "feature/search", Value: '{"on":true}' }, "The key does not exist.");
      await written.getByText("Wrote feature/search.").waitFor();
      const [value] = (await command("state get -shared feature/search"))[0]!;
      expect(value).toBe('{"on":true}');
      await rows("Shared keys").toEqual([["feature/search", value, expect.stringMatching(/ago by alice$/), "Edit"]]);

      // The reports of the roll-out are left out.
      await rows("Keys of members").toEqual([["load", "bob", '"0.25"']]);
      expect((await command("state get -member=bob load"))[0]).toEqual(["0.25"]);
      await rows("Counters").toEqual([["visits", "1,234", "0"]]);
      expect((await command("counter list"))[0]).toEqual(["visits", "1234", "own 0"]);
      await rows("Aggregates").toEqual([["cpu", "0.125", "0.125", "0.125", "0.125", "1", expect.any(String)]]);
      expect((await command("aggregate list"))[0]).toEqual(["cpu", "own 0.125", "mean 0.125 of 1 ± 100 %"]);
      await rows("Devices").toEqual([["firmware", "1", "1", "1"]]);
      expect(await command("devices")).toContainEqual(["firmware", "1", "1", "1"]);

      await page.getByRole("textbox", { name: "Channel" }).fill("news/eu");
      await page.getByRole("button", { name: "Listen", exact: true }).click();
      await page.getByText("Listening to news/eu").waitFor();
      await command("channel publish news/eu <i>hello</i>", "bob");
      await page.getByText("bob <i>hello</i>").waitFor();
      await rows("Channels at alice").toEqual([["news/eu", "1", "0", "1", "Listen"]]);
      await page.getByRole("button", { name: "Stop listening" }).click();
      await rows("Channels at alice").toEqual([["news/eu", "0", "0", "1", "Listen"]]);
    });
    device.kill();
  });

  test("a roll-out with a failed canary is shown as its command prints it, and is paused, resumed and rolled back", async () => {
    await command("rollout start -stages=100% -for=10m app 2");
    await visiting("Map", {}, async (visit) => {
      const { page } = visit;
      await page.getByRole("link", { name: "Roll-out app 2" }).click();
      const head = page.locator(".rollout-head p");
      await head.getByText("4 healthy, 1 unhealthy").waitFor();
      const status = await command("rollout status app");
      expect(status).toContainEqual(["this stage", "4 healthy, 1 unhealthy, 0 pending, 0 failed"]);
      expect(status).toContainEqual(["state", await head.locator("strong").textContent()]);
      const findings = await rowsOf(page, "Need attention now");
      expect(findings).toEqual([["carol", "unhealthy", expect.stringContaining("<b>no</b> database")]]);
      expect(status).toEqual(expect.arrayContaining([...findings, ...(await rowsOf(page, "By version"))]));
      expect(await head.locator(".mark").getAttribute("class")).toBe("mark failed");
      expect(await visit.findings()).toEqual([]);
      for (const [verb, phase] of [
        ["Pause", "paused"],
        ["Resume", "running"],
        ["Stop", "stopped"],
        ["Roll back", "rolled back"],
      ] as const) {
        await page.getByRole("button", { name: `${verb} …` }).click();
        await page.getByRole("dialog").getByRole("button", { name: verb }).click();
        await head.getByText(`${phase}, stage 1 of 1`).waitFor();
      }
      expect(await command("rollout status app")).toContainEqual(["state", await head.locator("strong").textContent()]);
    });
  });

  test("a value is typed slowly and pasted while the page redraws, and the dialog shows its lines", async () => {
    await visiting("Data", { permissions: ["clipboard-write"] }, async ({ page }) => {
      const panel = page.getByRole("region", { name: "Write a shared key" });
      await panel.getByRole("textbox", { name: "Key" }).pressSequentially("motd", { delay: 150 });
      await page.evaluate(() => navigator.clipboard.writeText("one\ntwo"));
      for (const key of ["Tab", "ControlOrMeta+V", "Shift+Enter", "3", "Enter"])
        await page.keyboard.press(key, { delay: 150 });
      await panel.getByRole("dialog").getByText(String.raw`"one\ntwo\n3"`).waitFor();
      await panel.getByRole("button", { name: "Write key", exact: true }).click({ delay: 300 });
      await panel.getByText("Wrote motd.").waitFor();
      expect((await command("state get -shared motd")).flat().slice(0, 3)).toEqual(["one", "two", "3"]);
      await command("state delete -shared motd");
    });
  });

  test("asks for the token, and refuses a wrong one", async () => {
    await using visit = await Visit.open(url);
    const { page } = visit;
    const connect = async (token: string) => {
      await page.getByLabel("Token").fill(token);
      await page.getByRole("button", { name: "Connect" }).click();
    };
    await connect("  ");
    await page.getByText("A token cannot consist of spaces alone.").waitFor();
    for (const token of ["wrong", "ы3скуе", `“${TOKEN}”`, `${TOKEN}\u200b`]) {
      await connect(token);
      await page.getByText("The agent rejected this token.").waitFor();
      await page.reload();
    }
    await page.getByText("The agent rejected this token.").waitFor();
    expect(await visit.findings()).toEqual([]);
    await connect(TOKEN);
    await headline(visit, "All 5 members are alive");
    // The browser itself reports each refusal.
    expect(visit.problems.filter((problem) => !problem.includes("401 (Unauthorized)"))).toEqual([]);
  });

  test("says that the agent was restarted, and connects again", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`);
    await headline(visit, "All 5 members are alive");
    const note = visit.page.getByText("The agent was restarted.");
    expect(await note.count()).toBe(0);
    const { address } = agent("alice");
    await agent("alice").kill();
    await headline(visit, "No connection to alice");
    await start("alice", { address });
    await headline(visit, "All 5 members are alive");
    await note.waitFor();
  });

  test("a listener gets the messages that were published while the tab was hidden or the agent was away", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`);
    const { page } = visit;
    const hide = (value: boolean) =>
      page.evaluate((value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
      }, value);
    const shows = (...texts: string[]) =>
      expect.poll(() => page.locator(".messages pre").allTextContents()).toEqual(texts);
    await page.getByRole("link", { name: "Data" }).click();
    await page.getByRole("textbox", { name: "Channel" }).fill("jobs");
    await page.getByRole("button", { name: "Listen", exact: true }).last().click();
    await page.getByText("Listening to jobs").waitFor();
    await command("channel publish jobs one", "bob");
    await shows("one");
    await hide(true);
    await page.getByText("The agent is not connected.").waitFor();
    await command("channel publish jobs two", "bob");
    await hide(false);
    await shows("two", "one");
    const { address } = agent("alice");
    await agent("alice").kill();
    await headline(visit, "No connection to alice");
    const published = command("channel publish jobs three", "carol");
    await start("alice", { address });
    await published;
    await shows("three", "two", "one");
  });

  test("a query is incomplete if the agent dies, and the keys are listed when the agent is back", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`);
    const { page } = visit;
    await headline(visit, "All 5 members are alive");
    await page.getByRole("link", { name: "Actions" }).click();
    await extendQueries(visit);
    const result = await act(visit, "Send query", { Name: "partial" }, "run it and answer");
    await result.getByText("only bob").waitFor();
    const { address } = agent("alice");
    await agent("alice").kill();
    await result.getByText("answered. This result is incomplete").waitFor();
    await page.getByRole("link", { name: "Members" }).click();
    await page.getByRole("link", { name: "Actions" }).click();
    await start("alice", { address });
    await page.getByRole("combobox", { name: "Step" }).selectOption("2. Encrypt with it");
    await page.getByRole("option", { name: "in use" }).waitFor({ state: "attached" });
  });

  test("at 320 px, no view is wider than the screen, and no name is cut off", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`, { viewport: { width: 320, height: 640 } });
    const { page } = visit;
    await page.route("**/v1/members", async (route) => {
      const { members } = await (await route.fetch()).json();
      const pod = { ...members[0], name: "payments-api-7f9c8d6b54-x7k2p" };
      await route.fulfill({ json: { members: [...members, pod] } });
    });
    await page.reload();
    await headline(visit, /6 members/);
    for (const link of await page.getByRole("navigation").getByRole("link").all()) {
      await link.click();
      await link.and(page.locator("[aria-current]")).waitFor();
      expect(await page.evaluate(() => document.documentElement.scrollWidth), page.url()).toBe(320);
    }
    await page.getByRole("link", { name: "Members" }).click();
    const cell = page.getByRole("rowheader", { name: "x7k2p" });
    expect(
      await cell.evaluate((cell: HTMLElement) => [cell.scrollWidth - cell.clientWidth, cell.offsetHeight]),
    ).toEqual([0, 37]);
  });

  test("the ring shows short names whole", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`);
    const { page } = visit;
    await page.route("**/v1/members", async (route) => {
      const { members } = await (await route.fetch()).json();
      await route.fulfill({ json: { members: ["alice", "gamma", "WWWWW"].map((name) => ({ ...members[0], name })) } });
    });
    await page.addInitScript(`
      window.drawn = [];
      CanvasRenderingContext2D.prototype.fillText = (text) => drawn.push(text);
    `);
    await page.reload();
    await expect.poll(() => page.evaluate("drawn")).toEqual(expect.arrayContaining(["alice", "gamma", "WWWWW"]));
  });

  test("on a phone, the bar keeps its height when the connection is lost", async () => {
    await using visit = await Visit.open(`${url}#token=${TOKEN}`, { viewport: { width: 360, height: 640 } });
    await headline(visit, "All 5 members are alive");
    const barHeight = () => visit.page.locator(".bar").evaluate((bar) => bar.clientHeight);
    const connectedHeight = await barHeight();
    const { address } = agent("alice");
    await agent("alice").kill();
    await headline(visit, "No connection to alice");
    const disconnectedHeight = await barHeight();
    await start("alice", { address });
    await headline(visit, "All 5 members are alive");
    expect(disconnectedHeight).toBe(connectedHeight);
  });

  // The last test: the agents above start with the old key.
  test("a new encryption key is installed and used, and the key of a device is not removed", async () => {
    await visiting("Actions", {}, async (visit) => {
      const { page } = visit;
      const step = page.getByRole("combobox", { name: "Step" });
      const done = (result: Locator) => result.getByText("Done on all members").waitFor();
      await done(await act(visit, "Install key", { "New key": nextKey }, "able to decrypt with the new key"));
      const keys = page.getByRole("combobox", { name: "Key", exact: true });
      await step.selectOption("2. Encrypt with it");
      await expect.poll(() => keys.getByRole("option").count()).toBe(2);
      await keys.selectOption(await keys.getByRole("option").filter({ hasNotText: "in use" }).textContent());
      await done(await act(visit, "Use key", {}, "All members will encrypt with the key"));
      await step.selectOption("3. Remove the old key");
      await expect.poll(() => keys.getByRole("option").filter({ hasText: "in use" }).count()).toBe(1);
      await keys.selectOption(await keys.getByRole("option").filter({ hasNotText: "in use" }).textContent());
      // The device of an earlier test still has the old key.
      const result = await act(visit, "Remove key", {}, "All members will forget the key");
      await result.getByText("no key was removed").waitFor();
      expect(visit.problems.splice(0)).toEqual([expect.stringContaining("409")]);
      expect(await keys.getByRole("option").count()).toBe(2);
    });
  });
});

test.skipIf(!hasChromium)(
  "the demo prints the address of a page that shows its agents, and the killed one failing",
  async () => {
    const demo = launch([...program("hearsay"), "demo", "-lines"]);
    try {
      let output = "";
      demo.stdout!.on("data", (text) => (output += text));
      await expect.poll(() => output).toContain("all five see all five");
      await using visit = await Visit.open(/Watch them in your browser: (\S+)/.exec(output)![1]!);
      for (const text of ["All 5 members are alive", "1 of 5 members has failed", "All 5 members are alive"]) {
        await visit.page.getByRole("heading", { name: text }).waitFor();
      }
      await visit.page.getByRole("link", { name: "Data" }).click();
      for (const name of ["feature/new-search", "requests", "orders"])
        await visit.page.getByRole("rowheader", { name }).waitFor();
      expect(visit.problems).toEqual([]);
    } finally {
      demo.kill("SIGTERM");
      await once(demo, "exit");
    }
  },
);
