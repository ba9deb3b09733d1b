/** `hearsay top`: its screen at any size of the terminal, and its lines without one. */
import { PassThrough } from "node:stream";
import type { ReadStream, WriteStream } from "node:tty";
import { afterEach, expect, test } from "vitest";
import { agent, cli, endAgents, signal } from "../../../test/running-agents.ts";
import type { MemberRecord } from "../../rpc/messages/messages.ts";
import { columnsOf, paint } from "../terminal-line.ts";
import { Choice } from "./top/choice.ts";
import { MemberWatch } from "./top/member-watch.ts";
import { topLines } from "./top/screen.ts";
import { Terminal } from "./top/terminal.ts";

const record = (name: string, status: string, isSuspect = false): MemberRecord => ({
  name,
  address: "10.0.0.1",
  port: 7946,
  tags: { role: "web" },
  status,
  isSuspect,
  isDamped: false,
  isStopping: false,
  protocolMin: 1,
  protocolMax: 5,
  protocolCur: 2,
  delegateMin: 2,
  delegateMax: 5,
  delegateCur: 5,
});
// biome-ignore lint/suspicious/noControlCharactersInRegex: the sequences that colour a terminal
const plain = (text: string) => text.replace(/\x1b\[\d+m/g, "");

function screen(watch: MemberWatch, width: number, height: number, choice = new Choice()): string[] {
  const view = { watch, agent: "127.0.0.1:7373", now: new Date(2026, 0, 1, 12, 0, 9), problem: undefined, choice };
  return topLines(view, width, height).map((line) => plain(paint(line, width)));
}

test("fills the terminal exactly, at any size and with any number of members", () => {
  for (const count of [1, 5, 500]) {
    const watch = new MemberWatch();
    const members = Array.from({ length: count }, (_, i) => ({
      ...record(`東京の節点-${i}`.repeat(1 + (i % 3)), "alive"),
      tags: { 役割: "ウェブ".repeat(i) },
    }));
    watch.update(members, new Date());
    for (const changed of [0, 30]) {
      watch.update(
        members.map((member, i) => (i < changed ? record(member.name, "failed") : member)),
        new Date(),
      );
      for (const [width, height] of [
        [80, 24],
        [40, 10],
        [200, 60],
      ] as const) {
        const lines = screen(watch, width, height);
        expect(lines.length).toBe(height);
        expect(Math.max(...lines.map((line) => columnsOf(line)))).toBeLessThanOrEqual(width);
      }
    }
  }
});

test("the screen of a long list whose agent does not answer", () => {
  const watch = new MemberWatch();
  const members = (status: string) => [...Array(9).keys()].map((i) => record(`node-${i}`, i === 8 ? status : "alive"));
  watch.update(members("alive"), new Date(2026, 0, 1, 12, 0, 0));
  watch.update(members("failed"), new Date(2026, 0, 1, 12, 0, 7));
  const now = new Date(2026, 0, 1, 12, 0, 9);
  const lines = topLines(
    { watch, agent: "10.0.0.1:7373", now, problem: "It does not answer.", choice: new Choice() },
    76,
    12,
  );
  expect(lines.map((line) => plain(paint(line, 76)).trimEnd()).join("\n")).toMatchInlineSnapshot(`
    " Hearsay  members as seen by 10.0.0.1:7373                         12:00:09
     It does not answer.

       NAME      STATUS   CHANGED   ADDRESS                TAGS
    >✕ node-8    failed   12:00:07  10.0.0.1:7946          role=web
     ● node-0    alive              10.0.0.1:7946          role=web
     ● node-1    alive              10.0.0.1:7946          role=web
     ● node-2    alive              10.0.0.1:7946          role=web
     ● node-3    alive              10.0.0.1:7946          role=web
    ── latest changes ──────────────────────────────────────────────────────────
     12:00:07  node-8: alive → failed
     q quit   ↑ ↓ select   Enter why   / filter   4 more below"
  `);
});

test("the order of the members, and as many of the latest changes as fit", () => {
  const watch = new MemberWatch();
  const names = [..."hgfedcba"];
  const at = (minute: number) => new Date(2026, 0, 1, 12, minute, 0);
  const statuses = new Map(names.map((name) => [name, "alive"]));
  const update = (minute: number) =>
    watch.update(
      names.map((name) => record(name, statuses.get(name)!)),
      at(minute),
    );
  update(0);
  for (const [i, name] of ["b", "a", "c"].entries()) {
    statuses.set(name, "failed");
    update(i + 1);
  }
  statuses.set("e", "left");
  statuses.set("d", "leaving");
  update(4);
  statuses.set("b", "alive");
  update(5);
  statuses.set("g", "failed");
  update(6);
  const lines = screen(watch, 80, 28);
  // Failed ones first, in each status the latest change first, then by name.
  expect(lines.slice(4, 12).map((line) => line.slice(3, 4))).toEqual([..."gcadebfh"]);
  const latest = lines.slice(lines.findIndex((line) => line.includes("latest changes")) + 1, -1);
  expect(latest.map((line) => line.trim().slice(0, 11))).toEqual([
    "12:06:00  g",
    "12:05:00  b",
    "12:04:00  e",
    "12:04:00  d",
    "12:03:00  c",
    "12:02:00  a",
  ]);
  // On a small screen, changes take a quarter of the lines.
  expect(screen(watch, 80, 12).filter((line) => line.includes("→"))).toHaveLength(3);
  // Eight members, with the third one selected.
  const small = screen(watch, 80, 10, Object.assign(new Choice(), { name: "a" }));
  expect(small[4]!.trim().slice(2, 3)).toBe("c");
  expect(small.at(-1)).toContain("5 more below");
});

test("wide names keep the columns aligned, and long evidence keeps its summary and its end", () => {
  const watch = new MemberWatch();
  watch.update([record("東京-1", "alive"), record("web-1", "alive")], new Date());
  const starts = screen(watch, 80, 24)
    .slice(4, 6)
    .map((line) => columnsOf(line.split("alive")[0]!));
  expect(starts).toEqual([13, 13]);
  const why = ["web-1  failed", "  no answer", "", ...Array.from({ length: 30 }, (_, i) => `step ${i}`)];
  const lines = screen(watch, 80, 10, Object.assign(new Choice(), { why })).map((line) => line.trim());
  expect(lines.slice(3)).toEqual(["web-1  failed", "no answer", "", "…", "step 28", "step 29", "q quit   Esc back"]);
});

test("the latest 100 changes are kept", () => {
  const watch = new MemberWatch();
  for (let i = 0; i <= 103; i++) watch.update([record("a", i % 2 === 0 ? "alive" : "failed")], new Date(i));
  expect([watch.changes.length, watch.changes[0]!.time.getTime(), watch.changes.at(-1)!.time.getTime()]).toEqual([
    100, 103, 4,
  ]);
});

test("the colours of each status", () => {
  const watch = new MemberWatch();
  const statuses = ["failed", "leaving", "left", "alive"];
  watch.update(
    [...statuses.map((status) => record(status, status)), record("suspect", "alive", true)],
    new Date(2026, 0, 1),
  );
  const lines = topLines({ watch, agent: "a", now: new Date(), problem: undefined, choice: new Choice() }, 80, 24);
  expect(
    lines.slice(4, 9).map(([[sign, ...style] = [""], [name] = [""]]) => [sign.trim(), name.trim(), ...style]),
  ).toEqual([
    [">✕", "failed", "red"],
    ["◐", "suspect", "yellow"],
    ["◌", "leaving", "blue"],
    ["○", "left", "blue"],
    ["●", "alive", "green"],
  ]);
});

test("counts the members of each zone, those with failures first", () => {
  const watch = new MemberWatch();
  const inZone = (name: string, status: string, zone: string) => ({ ...record(name, status), tags: { zone } });
  watch.update([inZone("a", "alive", "east"), inZone("b", "alive", "west")], new Date());
  expect(screen(watch, 80, 24)[2]?.trim()).toBe("zones: east 1   west 1");
  watch.update(
    [inZone("a", "alive", "east"), inZone("b", "failed", "west"), inZone("c", "alive", "west"), record("d", "alive")],
    new Date(),
  );
  expect(screen(watch, 80, 24)[2]?.trim()).toBe("zones: west 2 ✕ 1   east 1");
});

test("members that need attention come first, and control characters do not reach the terminal", () => {
  const watch = new MemberWatch();
  watch.update(
    [record("a", "alive"), record("b", "alive"), record("c\x1b[2J", "alive")],
    new Date(2026, 0, 1, 12, 0, 0),
  );
  watch.update(
    [record("a", "alive"), record("b", "failed"), record("c\x1b[2J", "alive", true)],
    new Date(2026, 0, 1, 12, 0, 9),
  );
  const lines = screen(watch, 80, 24);
  expect(lines[1]).toContain("3 members: ● 1 alive   ◐ 1 suspect   ✕ 1 failed");
  expect(lines.slice(4, 7).map((line) => line.trim().split(/\s+/).slice(0, 3))).toEqual([
    [">✕", "b", "failed"],
    ["◐", "c\\u001b[2J", "suspect"],
    ["●", "a", "alive"],
  ]);
  expect(lines.join("\n")).toContain("12:00:09  b: alive → failed");
});

test("members that have left the list take no memory", () => {
  const watch = new MemberWatch();
  for (let i = 0; i < 1000; i++) watch.update([record(`pod-${i}`, "alive")], new Date());
  expect([...watch.changedAt.keys()]).toEqual(["pod-999"]);
});

afterEach(endAgents);

test("without a terminal, it prints the members and then each change", async () => {
  const a = await agent("-node=a");
  const top = cli("top", `-rpc-addr=${a.rpc}`);
  await expect.poll(() => top.out).toMatch(/^\d\d:\d\d:\d\d {2}a: alive\n$/);
  await agent("-node=b", `-join=${a.gossip}`);
  await expect.poll(() => top.out).toMatch(/\n\d\d:\d\d:\d\d {2}b: not in the list → alive\n$/);
  signal("SIGTERM");
  expect(await top.code).toBe(0);
});

/** Streams of a terminal, which record what is written and whether keys arrive one by one. */
function terminal() {
  const seen = { written: "", isRaw: false };
  const input = Object.assign(new PassThrough(), { isTTY: true, setRawMode: (isRaw: boolean) => (seen.isRaw = isRaw) });
  const write = (text: string) => (seen.written += text);
  const streams = [input as unknown as ReadStream, { write, columns: 80, rows: 24 } as unknown as WriteStream] as const;
  return { seen, input, streams };
}

test.each([
  [100, 30, 100, 30],
  [20, 5, 40, 10],
  // Not a terminal, or one that does not tell its size.
  [undefined, undefined, 80, 24],
])("a terminal of %j x %j is used as %d x %d", (columns, rows, width, height) => {
  const { streams } = terminal();
  using shown = new Terminal(streams[0], Object.assign(streams[1], { columns, rows }), () => {});
  expect([shown.width, shown.height]).toEqual([width, height]);
});

test.each(["at its end", "when the process exits before"])("gives the terminal its old state back %s", (how) => {
  const { seen, input, streams } = terminal();
  const before = process.listeners("exit");
  const keys: string[] = [];
  const shown = new Terminal(...streams, (key) => keys.push(key));
  shown.draw([[["members"]]]);
  // Keys that arrive together, and a character that arrives in two parts.
  const bytes = Buffer.from("j\x1b[B\x1b[6~東q");
  for (const part of [bytes.subarray(0, 9), bytes.subarray(9)]) input.emit("data", part);
  expect([seen.isRaw, keys, seen.written.startsWith("\x1b[?1049h\x1b[?25l")]).toEqual([
    true,
    ["j", "\x1b[B", "\x1b[6~", "東", "q"],
    true,
  ]);
  const atExit = process.listeners("exit").find((listener) => !before.includes(listener))!;
  if (how === "at its end") shown[Symbol.dispose]();
  else atExit.call(process, 1);
  expect([seen.isRaw, seen.written.endsWith("\x1b[?25h\x1b[?1049l")]).toEqual([false, true]);
  expect(process.listeners("exit")).toEqual(before);
  const { written } = seen;
  shown.draw([[["late"]]]);
  expect(seen.written).toBe(written);
});
