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
      `-rollout=app=${app}`,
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
    await visiting("Map", {}, async (visit) => {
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
    const form = page.getByRole("region").filter({ has: page.getByRole("button", { name: `${verb} …` }) });
    for (const [name, value] of Object.entries(fields)) await form.getByRole("textbox", { name }).fill(value);
    await form.getByRole("button", { name: `${verb} …` }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText(warning).waitFor();
    await dialog.getByRole("button", { name: verb }).click();
    return form.getByRole("status");
  }

  test("user events and queries reach the members", async () => {
    await visiting("Actions", {}, async (visit) => {
      await act(visit, "Send event", { Name: "deploy", Payload: "v7" }, '5 members will receive the event "deploy"');
      await expect.poll(() => agent("bob").output).toContain("deploy");
      const result = await act(visit, "Send query", { Name: "load" }, "run it and answer");
      await result.getByText("5 of 5 members received it, 5 answered.").waitFor();
      await result.getByText("load of carol").waitFor();
    });
  });

  test("tags, forced leaves and joins", async () => {
    await visiting("Actions", {}, async (visit) => {
      const { page } = visit;
      const tag = await act(visit, "Change tag", { Tag: "version", Value: "7" }, "alice will have the tag version=7");
      await tag.getByText("Set version=7.").waitFor();
      await page.getByText("Now: role=web, version=7.").waitFor();
      const { address } = agent("dave");
      await agent("dave").kill();
      await headline(visit, "1 of 5 members has failed");
      const left = await act(visit, "Force leave", {}, "All members will list dave as left");
      await left.getByText("dave has left.").waitFor();
      await headline(visit, "All 4 members are alive");
      const returned = await start("dave", { address, join: [] });
      const joined = await act(visit, "Join", { Address: returned.gossip }, "alice will exchange its member list");
      await joined.getByText("Joined 1 member.").waitFor();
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
    ]);
    await command("state set -shared feature/search old", "bob");
    await command("state set load 0.25", "bob");
    await command("counter add visits 1234", "bob");
    await command("aggregate set -round=100ms -epoch=10 cpu 0.125");
    await visiting("Data", {}, async (visit) => {
      const { page } = visit;
      const rows = (title: string) => expect.poll(() => rowsOf(page, title));
      await page.getByRole("button", { name: "Edit feature/search" }).click();
      const written = await act(visit, "Write key", { Value: '{"on":true}' }, '"old", written by bob');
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

  test("asks for the token, and refuses a wrong one", async () => {
    await using visit = await Visit.open(url);
    const { page } = visit;
    const connect = async (token: string) => {
      await page.getByLabel("Token").fill(token);
      await page.getByRole("button", { name: "Connect" }).click();
    };
    await connect("wrong");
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
      await done(await act(visit, "Change keys", { "New key": nextKey }, "able to decrypt with the new key"));
      const keys = page.getByRole("combobox", { name: "Key", exact: true });
      await step.selectOption("2. Encrypt with it");
      await expect.poll(() => keys.getByRole("option").count()).toBe(2);
      await keys.selectOption(await keys.getByRole("option").filter({ hasNotText: "in use" }).textContent());
      await done(await act(visit, "Change keys", {}, "All members will encrypt with the key"));
      await step.selectOption("3. Remove the old key");
      await expect.poll(() => keys.getByRole("option").filter({ hasText: "in use" }).count()).toBe(1);
      await keys.selectOption(await keys.getByRole("option").filter({ hasNotText: "in use" }).textContent());
      // The device of an earlier test still has the old key.
      const result = await act(visit, "Change keys", {}, "All members will forget the key");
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
