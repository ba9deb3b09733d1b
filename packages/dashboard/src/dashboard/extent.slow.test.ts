/** How much the dashboard shows: of large pools and long lists, and of a pool that has nothing yet. */

import { expect, test } from "vitest";
import { all, type Browser } from "../../test/browser.ts";
import { activity, FakeAgent, members } from "../../test/fake-agent.ts";
import { visiting } from "../../test/visiting.ts";
import type { Member } from "./api/types.ts";

const poolOf = (count: number, tagsOf: (i: number) => Member["tags"] = () => ({})): Member[] =>
  Array.from({ length: count }, (_, i) => ({
    ...members[0]!,
    name: `m${String(i).padStart(4, "0")}`,
    tags: tagsOf(i),
  }));

const options = (browser: Browser, label: string) =>
  all(all(browser.page, "label").find(({ textContent: text }) => text.startsWith(label))!, "option").map(
    ({ textContent }) => textContent,
  );

const count = (browser: Browser, name: string, listClass: string) =>
  all(browser.page, name).filter(({ parentElement }) => parentElement!.getAttribute("class") === listClass).length;

test("the menus of the map have the twenty most frequent tags, and twenty keys", async () => {
  const agent = new FakeAgent();
  // Tag t00 is on all 30 members, t29 on the last one only.
  agent.members = poolOf(30, (i) =>
    Object.fromEntries(
      ["y", "x", ...Array.from({ length: i + 1 }, (_, j) => `t${String(j).padStart(2, "0")}`)].map((tag) => [tag, "1"]),
    ),
  );
  agent.own.set("v1/state", {
    entries: Array.from({ length: 25 }, (_, i) => ({ member: "m0001", key: `k${i}`, value: 1 })),
  });
  await visiting(agent, async (browser) => {
    const [status, health, ...more] = options(browser, "Colour by");
    expect([status, health]).toEqual(["status", "failure detector"]);
    const rest = Array.from({ length: 17 }, (_, i) => `tag t${String(i + 1).padStart(2, "0")}`);
    expect(more.slice(0, 20)).toEqual(["tag t00", "tag x", "tag y", ...rest]);
    expect(more.slice(20)).toEqual(Array.from({ length: 20 }, (_, i) => `state key k${i}`));
  });
});

test("the map follows the tags of the members, and shows zones as soon as there are two", async () => {
  const agent = new FakeAgent();
  agent.members = poolOf(2, () => ({ zone: "a" }));
  await visiting(agent, async (browser) => {
    const placedBy = () => all(browser.page, "select")[0] as unknown as { readonly value: string };
    expect(placedBy().value).toBe("ring");
    agent.send("member-join", { member: { ...members[0], name: "new", tags: { zone: "b", rack: "7" } } });
    await browser.wait();
    expect(placedBy().value).toBe("zone");
    expect(options(browser, "Colour by")).toEqual(expect.arrayContaining(["tag zone", "tag rack"]));
  });
});

test.each([
  // The names take 43 px at each side.
  [40, 40, 243],
  [41, 0, 286],
])("on a ring of %i members, %i have their names, and the radius is %i px", async (size, names, radius) => {
  const agent = new FakeAgent();
  agent.members = poolOf(size);
  await visiting(agent, async (browser) => {
    const drawn = browser.drawn().map((line) => line.trim());
    expect(drawn.filter((line) => line.startsWith("fillText"))).toHaveLength(names);
    expect(drawn).toContain(`arc 300 300 ${radius} 0 6.3`);
  });
});

test.each([
  [2, "map"],
  [3, "map high"],
])("a map of %i zones has the class %s, for phones", async (zones, expected) => {
  const agent = new FakeAgent();
  agent.members = poolOf(20, (i) => ({ zone: `z${i % zones}` }));
  await visiting(agent, async (browser) => {
    expect(browser.role("slider").getAttribute("class")).toBe(expected);
  });
});

test.each([
  [0.1, "100 µs"],
  [10, "1.0 ms"],
  [3000, "100 ms"],
])("the ruler of a pool that is %d ms wide has the length of %s", async (ms, expected) => {
  const agent = new FakeAgent();
  const coordinates = [0, ms / 1000].map((x, i) => ({ member: members[i]!.name, vec: [x, 0] }));
  agent.own.set("v1/coordinates", { coordinates });
  await visiting(agent, async (browser) => {
    await browser.enter("Place by", "coordinates");
    const ruler = all(browser.page, "p").find((element) => element.getAttribute("class") === "ruler")!;
    expect(ruler.textContent).toBe(expected);
  });
});

test("a change in a large pool is drawn at the member's place, and a removed member has none", async () => {
  const agent = new FakeAgent();
  agent.members = poolOf(5000);
  await visiting(agent, async (browser) => {
    /** The centres of the rectangles that were drawn by these calls. */
    const centres = (call: string) =>
      browser.drawn().flatMap((line) => {
        const [name, x, y, width] = line.trim().split(" ");
        return name === call ? [[Number(x) + Number(width) / 2, Number(y) + Number(width) / 2] as const] : [];
      });
    const place = centres("fillRect")[1234]!;
    agent.send("member-failed", { member: { ...agent.members[1234]!, status: "failed", state: "dead" } });
    await browser.wait(300);
    // The old point is cleared, the new one drawn, and a frame drawn around it.
    const [cleared, , ...more] = centres("clearRect");
    expect(more).toEqual([]);
    for (const [x, y] of [cleared!, ...centres("fillRect"), ...centres("rect")])
      expect(Math.hypot(x - place[0], y - place[1])).toBeLessThan(2);
    expect([centres("fillRect").length, centres("rect").length]).toEqual([1, 1]);
    agent.send("member-reap", { member: agent.members[7] });
    await browser.wait(1000);
    expect(centres("fillRect")).toHaveLength(4999);
  });
});

test("long lists end: 18 events beside the map, 200 of the flow, and the latest 100 files", async () => {
  const agent = new FakeAgent();
  const file = { version: "1", size: 9, publisher: "m", state: "none", bytes: 0 };
  const files = Array.from({ length: 120 }, (_, i) => {
    return { ...file, name: `f${i}`, publishedAt: new Date(1e12 + 1000 * i).toISOString() };
  });
  agent.own.set("v1/files", { files });
  await visiting(agent, async (browser) => {
    for (let i = 0; i < 210; i++) agent.send("user-event", { name: `e${i}` });
    await browser.wait();
    expect(count(browser, "li", "events")).toBe(18);
    await browser.press("Flow");
    expect(count(browser, "li", "events")).toBe(200);
    await browser.press("Versions");
    const names = all(browser.section("Files"), "th").map(({ textContent }) => textContent);
    expect([names[5], names.at(-1), names.length]).toEqual(["f119", "f20", 5 + 100]);
  });
});

test("after a change of the keys, the menu has the present ones", async () => {
  const agent = new FakeAgent();
  await visiting(agent, async (browser) => {
    await browser.press("Actions");
    await browser.enter("New key", "c2VjcmV0", "Encryption keys");
    agent.own.set("v1/keys", { keys: [{ fingerprint: "778899", members: 7, primary: 0 }] });
    await browser.press("Install key …", "Encryption keys");
    await browser.press("Install key", "Encryption keys");
    await browser.enter("Step", "use", "Encryption keys");
    expect(browser.section("Encryption keys").textContent).toContain("778899: on 7 members");
  });
});

/** If a difference is intended, `npm test -- dashboard/extent -u` writes the new one. */
test("a pool of one member that has nothing", async () => {
  const agent = new FakeAgent();
  agent.members = [{ ...members[0]!, tags: {}, capabilities: "" }];
  for (const [path, answer] of Object.entries({
    "v1/activity": { ...activity, reasons: [] },
    "v1/coordinates": { coordinates: [] },
    "v1/state": { entries: [] },
    "v1/state?member=web-1": { entries: [] },
    "v1/members/web-1": { summary: "alive since it joined", evidence: [] },
    "v1/rollouts": { rollouts: [] },
    "v1/shared?scope=zone": { entries: [] },
    "v1/counters?scope=zone": { counters: [] },
    "v1/aggregates": { aggregates: [] },
    "v1/channels": { channels: [] },
    "v1/devices": { gateways: 0, devices: 0, away: 0, rollouts: [] },
    "v1/stats/history": { samples: [] },
  }))
    agent.own.set(path, answer);
  // Its answer does not come.
  agent.refused.add("v1/files");
  const lines: string[] = [];
  await visiting(agent, async (browser) => {
    const note = (title: string, part = "main") => lines.push("", `# ${title}`, ...browser.lines(part));
    note("The map", "page");
    await browser.press("Members");
    await browser.enter("Search", "web-9");
    note("No member found");
    await browser.visit("#members/web-1");
    note("The member");
    for (const view of ["Data", "Versions", "Flow"]) {
      await browser.press(view);
      note(view);
    }
  });
  await expect(`${lines.join("\n").trim()}\n`).toMatchFileSnapshot("empty-pool.txt");
});
