import { type Evidence, Lateness, type MemberView, type SwimEvent } from "@hearsay/core";
import { beforeEach, expect, test } from "vitest";
import type { DropReport } from "../log/drop-log.ts";
import { features } from "../testing/all-features.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { Conditions } from "./conditions.ts";

let now: number;
let lateness: Lateness;
let conditions: Conditions;
let warnings: () => string[];
let reports: DropReport[];
let isAddressOutdated: boolean;

function start(probeTimeoutMs: number): void {
  now = 0;
  lateness = new Lateness();
  reports = [];
  isAddressOutdated = false;
  const { logger, lines } = recordingLogger();
  warnings = () => lines.filter(({ level }) => level === "warn").map(({ message }) => message);
  conditions = new Conditions({
    features,
    address: { address: "10.0.0.9", port: 7946 },
    probeTimeoutMs,
    lateness,
    logger,
    isEncrypted: () => true,
    members: () => [],
    now: () => now,
    isAddressOutdated: () => isAddressOutdated,
    emit: (report) => reports.push(report),
  });
}
beforeEach(() => start(500));

const member = (name: string) => ({ name, endpoint: { address: "10.0.0.1", port: 7946 } }) as MemberView;
const streamOnly = (name: string, isBlocked: boolean): SwimEvent => ({
  type: "stream-only",
  member: member(name),
  relays: 3,
  isBlocked,
});
const evidence = (name: string, one: Omit<Evidence, "at" | "incarnation">): SwimEvent => ({
  type: "evidence",
  name,
  evidence: { at: now, incarnation: 1, ...one } as Evidence,
});

test("blocked UDP: reported only if neither loss nor lateness explains the probe", () => {
  conditions.onEvent(streamOnly("b", false));
  conditions.onEvent(streamOnly("a", true));
  expect(warnings()).toEqual([
    "a (10.0.0.1:7946) is reachable over TCP but not over UDP: open UDP port 7946 in both directions; if either host is on multiple networks, set its advertise option",
  ]);
});

test("blocked UDP: not reported while acks go to an address that the host has lost", () => {
  isAddressOutdated = true;
  for (let i = 0; i < 3; i++) conditions.onEvent(streamOnly("a", true));
  expect(warnings()).toEqual([]);
});

test("warnings that peers can cause are limited to one a minute, whatever their ports are", () => {
  for (; now < 90_000; now += 1000) {
    const port = 40_000 + now / 1000;
    conditions.onEvent({ type: "merge-refused", peer: { address: "10.0.0.1", port }, reason: "another version" });
    conditions.onEvent({ type: "address-clash", member: member("b") });
    // Three processes with one name claim it in turn.
    const address = `10.0.0.${2 + (port % 2)}`;
    conditions.onEvent({ type: "conflict", held: member("a"), address, port: 7946, own: false });
  }
  const about = (text: string) => warnings().filter((line) => line.includes(text)).length;
  expect([about("refused: another version"), about("b advertises"), about("name conflict")]).toEqual([2, 2, 4]);
});

const pause = (lateMs: number) => lateness.noteWakeUp(lateMs, now);
const accuse = (from: string, dead = false) => conditions.onEvent({ type: "accused", at: now, from, dead });

test.each([
  [
    false,
    12_000,
    /^b suspected this node of having failed \(now refuted\): this process was paused for 12\.0 s \(.*\)$/,
  ],
  [true, 12_000, /^b declared this node failed \(now refuted\): this process was paused for 12\.0 s/],
  // Too short to delay an ack beyond its timeout.
  [false, 400, /pings timed out; check the load on both machines.* "wan" .* 40 s$/],
  [false, undefined, /pings timed out; check the load on both machines.* "wan" .* 40 s$/],
])("this node was suspected (dead: %s) after a pause of %s ms", (dead, pausedMs, expected) => {
  now = 100_000;
  if (pausedMs !== undefined) pause(pausedMs);
  now += 5000;
  // A shorter pause after it does not replace it.
  pause(300);
  for (const from of ["b", "c"]) accuse(from, dead);
  expect(warnings()).toEqual([expect.stringMatching(expected)]);
});

test.each([1000, 3000])("a node with a probe timeout of %i ms does not advise the profile wan", (probeTimeoutMs) => {
  start(probeTimeoutMs);
  now = 100_000;
  accuse("b");
  expect(warnings()).toEqual([expect.not.stringContaining("wan")]);
});

test("an old pause does not explain a suspicion", () => {
  pause(12_000);
  now = 61_000;
  accuse("b");
  expect(warnings()).toEqual([expect.stringContaining("pings timed out")]);
});

test("a new node does not report suspicions of an earlier process", () => {
  now = 1000;
  accuse("b", true);
  now = 100_000;
  // In a push/pull, which names no suspector.
  accuse("");
  expect(warnings()).toEqual([]);
  pause(12_000);
  accuse("");
  expect(warnings()).toEqual([expect.stringMatching(/^another member suspected this node/)]);
});

test("packets that cannot be sent", () => {
  const unanswered = { type: "ping-unanswered", seqNo: 1, elapsedMs: 1 };
  conditions.onEvent(evidence("a", unanswered as never));
  conditions.onEvent(evidence("a", { ...unanswered, sendError: "no route to host" } as never));
  expect(warnings()).toEqual(["cannot send packets to a: no route to host; check this machine's routes and firewall"]);
});

test("a clock that is ahead", () => {
  conditions.onEvent({ type: "clock-ahead", writer: "a", aheadMs: 600_000, wallMs: 0 } as never);
  const { endpoint } = member("b");
  conditions.onEvent({ type: "clock-refused", name: "b", endpoint, aheadMs: 90_000 } as never);
  expect(warnings()).toEqual([
    "shared keys written by a are being rejected: that member's clock is 10 min ahead of this node's; synchronize both clocks (NTP)",
    "b is rejecting this node's writes to shared keys: the local clock is 90.0 s ahead of that member's; synchronize both clocks (NTP)",
  ]);
  expect(reports).toEqual([{ reason: "state: clock-refused", peer: "10.0.0.1:7946", count: 1 }]);
});
