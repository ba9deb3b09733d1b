/**
 * The demo's two views of one story, as they are recorded in `views-….txt`. If a difference is intended, `npm test -- demo/views -u`
 * writes the new ones.
 */

import type { Status } from "@hearsay/agent/cli/status-words";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LineView } from "./lines.ts";
import type { DemoEvent, DemoPool } from "./pool.ts";
import type { DemoView } from "./scenario.ts";
import { ScreenView } from "./screen.ts";

const lab = "http://127.0.0.1:5000/";
const names = ["alice", "bob", "carol", "dave", "erin"];

class FakePool {
  readonly dashboard = "http://127.0.0.1:4000/";
  readonly #listeners: ((event: DemoEvent) => void)[] = [];
  /** Status of each member that has not the status "alive". */
  readonly statuses: Record<string, Status> = {};
  readonly agents = names.map((name, i) => ({
    name,
    running: true,
    gossipPort: 7001 + i,
    rpcPort: 7101 + i,
    statusOf: (member: string) => this.statuses[member] ?? "alive",
  }));

  onEvent(listener: (event: DemoEvent) => void): void {
    this.#listeners.push(listener);
  }

  tell(viewer: string, member: string, type: string): void {
    for (const listener of this.#listeners) listener({ at: Date.now(), viewer, member, type });
  }
}

let pool: FakePool;
beforeEach(() => {
  pool = new FakePool();
  vi.useFakeTimers({ now: 1_000_000 });
});
afterEach(() => vi.useRealTimers());

/** Tells the story of a crash. Calls `look` after each step. */
function play(view: DemoView, look: () => void): void {
  const wait = (ms: number) => vi.advanceTimersByTime(ms);
  view.say("Five agents start on this machine. Each knows the addresses of the others.");
  for (const viewer of names)
    for (const member of names) if (viewer !== member) pool.tell(viewer, member, "member-join");
  wait(2000);
  look();
  view.round(1);
  view.say("Now carol is killed.");
  pool.agents[2]!.running = false;
  pool.statuses.carol = "suspect";
  pool.tell("bob", "carol", "member-suspect");
  wait(65_000);
  look();
  pool.statuses.carol = "failed";
  for (const viewer of ["alice", "bob", "dave", "erin"]) {
    pool.tell(viewer, "carol", "member-failed");
    wait(800);
  }
  pool.tell("alice", "bob", "member-update");
  const steps = Array.from({ length: 20 }, (_, i) => `  ${i}.0 s  step ${i} of the evidence about the crash`);
  view.explain("hearsay why carol", ["carol failed: its host refuses connections", "", ...steps]);
  wait(1000);
  look();
  view.clearExplanation();
  wait(1000);
  look();
  view.end();
}

test("as lines", async () => {
  let text = "";
  play(new LineView(pool as unknown as DemoPool, lab, (line) => (text += line)), () => {});
  await expect(text).toMatchFileSnapshot("views-lines.txt");
});

test.each([
  [100, 40],
  [60, 20],
])("on a screen of %i columns and %i rows", async (columns, rows) => {
  const frames: string[] = [];
  let frame = "";
  const out = { columns, rows, write: (text: string) => void (frame = text) } as unknown as NodeJS.WriteStream;
  const view = new ScreenView(pool as unknown as DemoPool, lab, out);
  expect(frame).toBe("\x1b[?1049h\x1b[?25l\x1b[2J");
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the codes that set colours and erase
  const codes = /\x1b\[[\d;]*[a-zA-Z]/g;
  play(view, () => {
    const lines = frame.replaceAll(codes, "").split("\r\n");
    expect(lines).toHaveLength(rows);
    for (const line of lines) expect([...line].length).toBeLessThanOrEqual(columns);
    frames.push(lines.map((line) => line.trimEnd()).join("\n"));
  });
  frames.push(frame);
  expect(vi.getTimerCount()).toBe(0);
  await expect(`${frames.join(`\n${"=".repeat(columns)}\n`)}`).toMatchFileSnapshot(`views-${columns}.txt`);
});

test("a long reason keeps its indent in every row", () => {
  let frame = "";
  const out = { columns: 100, rows: 40, write: (text: string) => void (frame = text) } as unknown as NodeJS.WriteStream;
  const view = new ScreenView(pool as unknown as DemoPool, lab, out);
  view.explain("hearsay why carol", ["carol  failed", `  ${"reason ".repeat(30).trim()}`]);
  vi.advanceTimersByTime(100);
  const rows = frame.split("\r\n").filter((row) => row.includes("reason"));
  view.close();
  expect(rows.map((row) => row.indexOf("reason"))).toEqual([3, 3, 3]);
});
