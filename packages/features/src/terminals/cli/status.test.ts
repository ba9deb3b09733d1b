import { Reader, Writer } from "@hearsay/wire";
import { expect, onTestFinished, test, vi } from "vitest";
import { type MemberReport, TERMINAL_OPERATIONS } from "../operations.ts";
import { statusText } from "./status.ts";

const member = (name: string, fields: Partial<MemberReport> = {}): MemberReport => ({
  ...{ name, address: "10.0.0.1:7946", status: "alive", version: "1.0.0", health: "ready", reasons: [] },
  ...fields,
});
const many = (length: number, fields?: Partial<MemberReport>) =>
  Array.from({ length }, (_, i) => member(`n${i}`, fields));
const full = { reasons: [{ code: "state-file", severity: "warning", message: "the disk is \x1b[2Jfull" }] };

test("of 1,000 members, those in trouble are listed, and the others are counted", () => {
  vi.stubEnv("NO_COLOR", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  const cause = "the process may be frozen, its event loop blocked, or its TCP port unreachable";
  const others = [...many(996), ...many(2, { version: "", health: "serf" })];
  expect(
    statusText([member("sick", full), member("mute", { version: "", health: "no answer", cause }), ...others], 60),
  ).toBe(
    `sick  10.0.0.1:7946  alive  1.0.0  ready
  state-file: the disk is \\u001b[2Jfull
mute  10.0.0.1:7946  alive         no answer
  the process may be frozen, its event loop blocked, or its
    TCP port unreachable
996 more: alive, 1.0.0, ready
2 more: alive, cannot answer: Serf agent

1000 members, 2 in trouble
`,
  );
});

test("a fault of all members is counted by its code", () => {
  expect(statusText(many(1000, full))).toMatch(/\n980 more: alive, 1.0.0, ready, state-file\n\n1000 members, 1000 in/);
});

test("many failures are listed with their causes, but without their evidence", () => {
  const failed = { status: "failed", cause: "ended", summary: "evidence" } as const;
  expect([3, 4].map((count) => statusText(many(count, failed)).match(/ended(\s+evidence)?/)![0])).toEqual([
    "ended\n  evidence",
    "ended",
  ]);
});

test("a start with a fault is trouble", () => {
  expect(statusText([member("a", { status: "starting", ...full })])).toMatch(/1 member, 1 in trouble\n$/);
});

test.each(["starting", "leaving", "replaced"] as const)("a member that is %s is not in trouble", (status) => {
  const reasons = [{ code: status === "starting" ? "syncing" : status, severity: "not-ready", message: "" }];
  expect(statusText([member("a", { status, reasons })])).toMatch(/1 member, none in trouble\n$/);
});

test("a health that only another release knows is read as not asked", () => {
  const reports = [{ Name: "a", Address: "10.0.0.1:7946", Status: "failed", Health: "older release" }];
  const bytes = new Writer({ dialect: "new" }).value(reports).finish();
  const { output } = TERMINAL_OPERATIONS.operations.status;
  expect(output!.read(new Reader(bytes))).toMatchObject([{ name: "a", health: "not asked" }]);
});
