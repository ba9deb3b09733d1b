/** The page of a program: the number of its requests, and its words for the health of members. */
import type { Finding } from "@hearsay/agent/http/activity/survey";
import { expect, test } from "vitest";
import { activity, FakeAgent, members } from "../../test/fake-agent.ts";
import { visiting } from "../../test/visiting.ts";
import { Poll } from "./api/poll.ts";

function fakeProgram() {
  const agent = new FakeAgent();
  const read = (path: string, request: RequestInit) => agent.fetch(path, request).then((answer) => answer.json());
  const program = {
    token: agent.token,
    polls: 0,
    status: 200,
    findings: [] as Finding[],
    async fetch(target: string, request: RequestInit) {
      const count = ++program.polls;
      const recoveries = { recovered: 0, failed: 3 };
      const failure = { endedAt: 1, message: "no database" };
      const schedule = [
        { name: "mail", owner: "web-20", isFailing: true, success: { endedAt: 0 }, failure, nextTick: 2 },
      ];
      const features = {
        schedule,
        "socket-io": { published: 100 * count, delivered: 0, missed: {}, recoveries, links: [] },
      };
      agent.own.set("v1/activity", { ...activity, atMs: 5000 * count, reasons: [], features });
      const paths = new URLSearchParams(target.split("?")[1]).getAll("read");
      const results = await Promise.all(paths.map(async (path) => ({ answer: await read(path, request) })));
      const page = { self: "web-1", members: members.slice(0, 2), events: [], lastEventId: "1", isContinued: true };
      return Response.json({ ...page, results, findings: program.findings }, { status: program.status });
    },
  };
  return program;
}

test("an idle tab makes 12 requests a minute in every view, also while they are refused", async () => {
  const program = fakeProgram();
  const views = ["map", "members", "members/cache", "activity/gone", "data", "versions", "versions/app", "flow"];
  await visiting(
    program,
    async (browser) => {
      for (const view of [...views, "refused"]) {
        if (view === "refused") program.status = 429;
        await browser.visit(`#${view}`);
        await browser.wait(1000);
        program.polls = 0;
        await browser.wait(20_000);
        expect(program.polls, view).toBe(4);
      }
      expect(browser.page.textContent).toContain("No connection to the program");
    },
    new Poll(),
  );
});

test("only a member that reports no warning is well", async () => {
  const program = fakeProgram();
  const well = { latenessMs: 120, warnings: [], omitted: 0 };
  const cases: [Finding["outcome"] | undefined, RegExp][] = [
    [well, /None has failed.*web-20healthy120 ms/],
    [undefined, /health of 1 member is not known.*web-20not known yet/],
    ["absent", /health of 1 member is not known.*no dashboard/],
    ["silent", /1 of 2 members needs attention.*web-20: No answer/],
    ["invalid", /needs attention.*invalid answer/],
    [{ ...well, warnings: [["health", "<b>\u202e", 0]], omitted: 2 }, /attention.*web-20: <b>\\u202e.*3 warnings/],
  ];
  await visiting(
    program,
    async (browser) => {
      await browser.visit("#activity");
      for (const [outcome, text] of cases) {
        program.findings = outcome ? [{ member: "web-20", ageMs: 0, outcome }] : [];
        await browser.wait(6000);
        expect(browser.page.textContent).toMatch(text);
      }
      expect(browser.page.textContent).toMatch(/Published: [\d,]+ \(20\/s\).*Recoveries: 0 of 3\./);
      expect(browser.page.textContent).toMatch(/mail failedweb-20(\d+ \w+ [\d:]{8})\1: no database\1/);
      await browser.visit("#activity/web-20");
      expect(browser.page.textContent).toContain("The activity of web-20 is not known");
      expect(browser.page.textContent).not.toContain("Recoveries");
    },
    new Poll(),
  );
});
