/**
 * Each step of each tour, on the page: time stops at the state that the text describes, and the picture names the members that the text
 * names.
 */
import { Process, Stage } from "@hearsay/experiments/lab/index";
import { h } from "preact";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { all, Browser, fire } from "../../../test/browser.ts";
import { startSimulator } from "../../../test/simulator.ts";
import { App } from "../app.tsx";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";
import { tours } from "./tours.ts";

/** What a step claims. `before` is the story at the end of the step before it. */
type Claim = (story: StoryFrame, frame: Frame, before: StoryFrame) => boolean;

const allKnow =
  (count: number): Claim =>
  ({ knows, audience }) =>
    knows === count && audience === count;
const isCleared: Claim = ({ knows, suspects, milestones }) => knows + suspects === 0 && milestones.clear !== undefined;
const fewMoreRounds =
  (count: number): Claim =>
  ({ knows, milestones }, _, before) =>
    knows === count && milestones.all! > before.milestones.all! && milestones.all! <= before.milestones.all! + 5 * 200;
const firstSuspicion: Claim = ({ knows, suspects, firstBy }, { stages }) =>
  knows === 0 && suspects === 1 && stages[firstBy![Stage.suspects]!] === Stage.suspects;
const asksThree: Claim = ({ knows, suspects }, { goal }) => knows + suspects === 0 && goal!.relay!.helpers.length === 3;
const isAtLink = (member: number | undefined) => member === 1 || member === 3;
/** The marked rows in the chosen member's list. */
const marked = ({ list }: Frame) =>
  list!.rows
    .filter(({ hasJustChanged }) => hasJustChanged)
    .map(
      ({ member, before, status, version }) => `${member}: ${before!.status} ${before!.version} > ${status} ${version}`,
    )
    .join();
/** The values of the shared key, by member. */
const reads =
  (expected: string): Claim =>
  (_, { values }) =>
    values!.map((value) => value || "-").join("") === expected;

/** Rounds from half of the members to all. */
const endRounds = ({ milestones }: StoryFrame) => (milestones.all! - milestones.half!) / 200;
const packetRate = ({ cost }: StoryFrame) => cost.packets / cost.ms;
const listed = ({ list }: Frame, wanted: string) =>
  list!.rows.filter(({ status }) => status === wanted).map(({ member }) => member);
const isFasterAndBusier: Claim = (story, _, before) =>
  story.knows === before.knows && story.cost.ms < before.cost.ms && packetRate(story) > packetRate(before);

/** For each step: its claim, and the words that its picture must have. */
const claims: Readonly<Record<string, readonly (readonly [Claim, ...words: string[]])[]>> = {
  epidemic: [
    [({ knows }) => knows === 3],
    [({ knows }, _, before) => knows > 3 * before.knows && knows < 40],
    [allKnow(40)],
    [allKnow(40)],
  ],
  rounds: [[allKnow(20)], [fewMoreRounds(200)], [fewMoreRounds(2000)]],
  modes: [
    [(story) => story.knows === 1000 && endRounds(story) >= 6],
    [
      (story, frame, push) =>
        isFasterAndBusier(story, frame, push) && endRounds(story) <= 4 && story.cost.packets > push.cost.packets,
    ],
    [isFasterAndBusier],
  ],
  tuning: [
    [allKnow(100)],
    [isFasterAndBusier],
    [({ cost }, _, before) => 5 * cost.ms === before.cost.ms && cost.packets === before.cost.packets],
    [({ knows, cost }, _, before) => knows === 100 && cost.ms < before.cost.ms],
  ],
  join: [
    [({ knows }, frame) => knows === 0 && listed(frame, "alive").join() === "19", "newcomer", "seed"],
    [({ knows }, frame) => knows === 1 && frame.list!.owner === 13 && marked(frame) === "19: unknown 0 > alive 1"],
    [({ knows }, frame) => knows < 19 && frame.list!.owner === 19 && listed(frame, "alive").length === 20],
    [({ knows }, frame) => knows === 19 && marked(frame) === "19: unknown 0 > alive 1"],
    [(_, frame) => listed(frame, "dead").join() === "13" && listed(frame, "alive").length === 19, "machine lost"],
  ],
  death: [
    [(story) => story === undefined],
    [asksThree, "machine lost", "gets no ack"],
    [firstSuspicion],
    [({ knows, suspects }) => knows === 1 && suspects === 48],
    [allKnow(49)],
  ],
  merge: [
    [(_, { list }) => list!.rows.filter(({ status, version }) => status === "alive" && version === 1).length === 6],
    [(_, frame) => marked(frame) === "3: alive 1 > suspect 1", "v1", "paused"],
    [({ suspects }, frame) => suspects === 5 && marked(frame) === "3: alive 1 > alive 2", "v1", "v2"],
    [(_, frame) => marked(frame) === "3: suspect 1 > alive 2", "v2"],
    [(...state) => isCleared(...state) && state[1].versions!.join("") === "222222", "v2"],
    [({ milestones }, frame) => milestones.firstKnows === undefined && marked(frame) === "", "v2", "sent v1"],
  ],
  faults: [
    // The first claim of the README.
    [({ knows, milestones }) => knows === 19 && milestones.all! < 500, "crashed"],
    [({ milestones }) => milestones.clear! >= 4000 && milestones.firstKnows === undefined, "crashed", "was paused"],
    [({ knows, milestones }) => knows === 18 && milestones.all! > 2000, "crashed", "was paused", "machine lost"],
  ],
  indirect: [
    [(...state) => firstSuspicion(...state) && isAtLink(state[0].firstBy![Stage.suspects]), "broken link"],
    [isCleared, "broken link"],
    [(...state) => asksThree(...state) && isAtLink(state[1].goal!.relay!.by), "broken link", "gets no ack"],
    [({ milestones }) => milestones.firstSuspects === undefined, "broken link"],
  ],
  refutation: [
    [({ knows, suspects }, { processes }) => knows === 0 && suspects > 1 && processes[5] === Process.paused, "paused"],
    [isCleared],
    [({ knows }) => knows > 10, "slow"],
    [({ knows }, _, before) => knows !== 1 && 5 * knows < before.knows, "slow"],
  ],
  partition: [
    [reads("-----AAAAAAAAAAAA---"), "A", "wrote A"],
    [allKnow(20), "A"],
    [reads("BBBBBAAAAAAAAAAAABBB"), "A", "B", "wrote A", "wrote B"],
    [reads("B".repeat(20)), "B"],
    [(...state) => isCleared(...state) && !state[1].sides.includes(1)],
  ],
  master: [[allKnow(39), "master"], [allKnow(38), "master"], [({ knows }) => knows === 0], [allKnow(38)]],
  claims: [
    [({ knows }) => knows >= 10, "lies", "accused"],
    [isCleared, "lies"],
    [({ suspects, milestones: at }) => suspects === 0 && at.firstSuspects! > 0 && at.firstKnows === undefined, "lies"],
  ],
};

let browser: Browser;
let frame: () => Frame;
beforeEach(async () => {
  browser = new Browser(new Date(2026, 2, 1, 12));
  frame = await startSimulator();
  await browser.show(h(App, {}));
});
afterEach(() => expect(browser.close()).toEqual([]));

const textOf = (selector: string) => browser.page.querySelector(selector)?.textContent ?? "";
const drawnWords = () => browser.drawn().flatMap((call) => /^ {2}fillText (.*) \S+ \S+$/.exec(call)?.[1] ?? []);
const arrival = () =>
  vi.waitUntil(() => browser.wait(100).then(() => textOf(".tour-result")), { interval: 1, timeout: 60_000 });

const costs = () =>
  all(browser.page, ".costs tbody tr").map((row) => {
    const [, packets, rate] = all(row, "td").map(({ textContent }) => Number(textContent.replaceAll(",", "")));
    return { title: all(row, "th")[0]!.textContent, packets, rate };
  });

async function endOfRun(): Promise<StoryFrame["cost"]> {
  await browser.enter("Speed", "1");
  await browser.wait(2000);
  await browser.enter("Speed", "0.01");
  expect(frame().story!.cost.isFinal).toBe(true);
  return frame().story!.cost;
}

test("every step stops at the state that it describes, and each tour leads to the next", async () => {
  await browser.press(tours[0]!.title);
  for (const { id, title, steps } of tours) {
    expect(claims[id]).toHaveLength(steps.length);
    expect(textOf("#tour-title")).toBe(title);
    let before: StoryFrame | undefined;
    for (const [i, [claim, ...words]] of claims[id]!.entries()) {
      if (textOf(".tour-result") === "") await browser.press("Skip ahead");
      await arrival();
      const { now, story } = frame();
      await browser.wait(500);
      const text = `${steps[i]!.text} ${textOf(".tour-result")}`;
      expect(frame().now, text).toBe(now);
      expect(claim(story!, frame(), before!), `${text} ${JSON.stringify({ ...story, curve: 0, theory: 0 })}`).toBe(
        true,
      );
      expect(text).not.toMatch(/undefined|NaN/);
      const named = [...text.matchAll(/members? (\d+(?:(?:, | and )\d+)*)/gi)].flatMap(([, list]) =>
        list!.split(/\D+/),
      );
      expect(drawnWords(), text).toEqual(expect.arrayContaining([...named, ...words]));
      if (frame().values ?? frame().versions) {
        // The middle of the ring counts the labels of the dots.
        const labels = drawnWords().filter((word) => /^(A|B|v\d)$/.test(word));
        const counts = [...new Set(labels)]
          .sort()
          .map((label) => `${labels.filter((one) => one === label).length} × ${label}`);
        expect(
          all(browser.page, ".tally strong").map(({ textContent }) => textContent),
          text,
        ).toEqual(counts);
      } else if (story) {
        // The steps without and with Lifeguard count the same thing.
        const count = story.subject.kind === "accused" ? story.knows : story.knows || story.suspects;
        expect(textOf(".ring-count strong").replace(",", ""), text).toBe(String(count));
      }
      if (story?.knows === story?.audience) expect(textOf(".headline"), text).not.toContain("suspects");
      const compared = steps[i]!.compares ? [story!, before!] : [];
      expect(
        costs().map(({ packets }) => packets),
        text,
      ).toEqual(compared.map(({ cost }) => cost.packets));
      before = story;
      await browser.press(i < steps.length - 1 ? "Next" : id === tours.at(-1)!.id ? "End the course" : "Next tour");
    }
  }
  expect(textOf(".tour")).toBe("");
});

test("after Back, a step still compares itself with the step before it", async () => {
  await browser.press("Push, pull, or both");
  for (const button of ["Next", "Next", "Back"]) {
    await browser.press("Skip ahead");
    await arrival();
    await browser.press(button);
  }
  expect(costs().map(({ title }) => title)).toEqual(["pull so far", "push"]);
});

test("the pool after the newcomer's tour has all its members", async () => {
  await browser.press("A newcomer finds the pool");
  await browser.enter("Fan-out", "5");
  fire(browser.role("slider"), "keydown", { key: "End" });
  await browser.wait();
  await browser.press("Infect 19");
  await endOfRun();
  expect(frame().story).toMatchObject({ knows: 20 });
});

test("a higher fan-out ends to the left of the previous curve, at a higher packet rate", async () => {
  /** The position at which a curve reaches the top of the chart. */
  const endOf = (line: string) => Number(/H([\d.]+)V14\.0/.exec(all(browser.page, line)[0]!.getAttribute("d")!)![1]);
  fire(browser.role("slider"), "keydown", { key: "Home" });
  await browser.enter("Fan-out", "1");
  await browser.press("Infect 0");
  const low = await endOfRun();
  // The slider passes the values between.
  for (const value of ["2", "3", "4", "5"]) await browser.enter("Fan-out", value);
  const high = await endOfRun();
  expect(textOf(".curve-key")).toContain("previous run: fan-out 2");
  expect(costs()).toMatchObject([
    { title: "fan-out 6", packets: high.packets },
    { title: "fan-out 2", packets: low.packets },
  ]);
  expect(costs()[0]!.rate).toBeGreaterThan(costs()[1]!.rate!);
  expect(textOf(".costs + p")).toContain("12 times: 1,200 packets in total");
  const zero = Number(all(browser.page, ".grid")[0]!.getAttribute("x1"));
  expect(high.ms).toBeLessThan(low.ms);
  expect((endOf(".informed-line") - zero) / (endOf(".previous-line") - zero)).toBeCloseTo(high.ms / low.ms);

  await browser.enter("Members", "2");
  await browser.enter("Push", true);
  expect(costs().map(({ title }) => title)).toEqual(["push, 20 members so far", "SWIM, 100 members"]);
  expect(textOf(".curve")).toMatch(/100 %0 ms/);
  await browser.enter("SWIM", true);
  await browser.press("Lose machine 0");
  expect(costs().map(({ title }) => title)).toEqual(["this run so far"]);
});

test("a step ends at the same moment if it is watched, skipped or repeated; after the tour, time runs again", async () => {
  await browser.press("A death and its detection");
  // The fourth step lasts for a whole suspicion, so it cannot end before it is skipped.
  for (let step = 1; step < 4; step++) {
    await arrival();
    await browser.press("Next");
  }
  const watched = [await arrival(), frame().now];
  await browser.press("Next");
  await browser.press("Back");
  expect(textOf(".tour-result")).toBe("");
  await browser.press("Skip ahead");
  expect([await arrival(), frame().now]).toEqual(watched);
  await browser.press("End");
  expect(frame().now).toBeGreaterThan(watched[1] as number);
  await browser.press("Why indirect pings");
  await browser.enter("Members", "0");
  expect(textOf(".tour")).toBe("");
});

test("a crash in the first pool makes a pool with crash reports, which knows of it within half a second", async () => {
  await browser.press("Crash a process");
  await vi.waitUntil(() => browser.wait(100).then(() => frame().story?.milestones.all), {
    interval: 1,
    timeout: 60_000,
  });
  expect(frame().story).toMatchObject({ knows: 49, milestones: { all: expect.toSatisfy((ms: number) => ms < 500) } });
});
