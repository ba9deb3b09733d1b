import type { DropReason } from "@hearsay/core";
import { beforeEach, expect, test } from "vitest";
import { features } from "../testing/all-features.ts";
import { type LoggedLine, recordingLogger } from "../testing/recording-logger.ts";
import { DropLog, type DropReport } from "./drop-log.ts";
import { dropText } from "./drop-text.ts";

let lines: LoggedLine[];
let reports: DropReport[];
let isEncrypted: boolean;
let log: DropLog;
const warnings = () => lines.filter(({ level }) => level === "warn").map(({ message }) => message);

beforeEach(() => {
  const recorded = recordingLogger();
  lines = recorded.lines;
  reports = [];
  isEncrypted = true;
  log = new DropLog({
    features,
    address: { address: "10.0.0.3", port: 7946 },
    logger: recorded.logger,
    isEncrypted: () => isEncrypted,
    members: () => [
      { name: "a", endpoint: { address: "10.0.0.1", port: 7946 } },
      { name: "b", endpoint: { address: "10.0.0.2", port: 7946 } },
      { name: "c", endpoint: { address: "10.0.0.2", port: 7947 } },
      { name: "me", endpoint: { address: "10.0.0.3", port: 7946 } },
    ],
    emit: (report) => reports.push(report),
  });
});

test("an event a second and a warning a minute for each reason, with the member's name", () => {
  for (let now = 0; now < 120_000; now += 100) log.add("label-mismatch", "10.0.0.1:7946", now);
  expect(reports).toHaveLength(120);
  expect(reports.slice(0, 2)).toEqual([
    { reason: "label-mismatch", peer: "10.0.0.1:7946", count: 1 },
    { reason: "label-mismatch", peer: "10.0.0.1:7946", count: 10 },
  ]);
  expect(warnings()).toEqual([
    expect.stringMatching(/^dropped a message from a \(10\.0\.0\.1:7946\): its label differs: .* \(label-mismatch\)$/),
    expect.stringMatching(/^dropped 10 messages from a /),
  ]);
  expect(lines).toHaveLength(120);
});

test.each([
  ["10.0.0.1:51234", "from a (10.0.0.1:51234):"],
  ["10.0.0.2:7947", "from c (10.0.0.2:7947):"],
  ["10.0.0.2:51234", "from 10.0.0.2:51234:"],
  // Another process on this node's machine.
  ["10.0.0.3:51234", "from 10.0.0.3:51234:"],
  ["", "dropped a message:"],
])("the sender %j", (peer, expected) => {
  log.add("crc-mismatch", peer, 0);
  expect(warnings()[0]).toContain(expected);
});

test("a node without a key is told that it needs one", () => {
  log.add("decrypt-failed", "10.0.0.1:7946", 0);
  isEncrypted = false;
  log.add("decrypt-failed", "10.0.0.2:7946", 1000);
  expect(warnings()).toEqual([
    expect.stringContaining("none of this node's keys decrypts it"),
    expect.stringContaining("this node has no encryption key"),
  ]);
});

test("drops that are only counted are reported by their difference, except for normal reasons", () => {
  const counted: Record<string, number> = { "state: clock-drift": 2, "state: delta-gap": 5 };
  const compare = (now: number) => log.compare(() => ({ ...counted }), now);
  compare(0);
  counted["state: clock-drift"] = 5;
  compare(999);
  compare(1000);
  compare(2000);
  expect(reports).toEqual([
    { reason: "state: clock-drift", peer: "", count: 2 },
    { reason: "state: clock-drift", peer: "", count: 3 },
  ]);
});

test("in the state's counters a reason means the same as elsewhere", () => {
  const reasons: readonly DropReason[] = ["member-limit", "msgpack-invalid"];
  for (const reason of reasons) expect(dropText(`state: ${reason}`)).toBe(dropText(reason));
});
