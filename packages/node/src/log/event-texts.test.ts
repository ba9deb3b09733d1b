/** Tests what is logged for each event of the protocol machine, and the warnings about conditions. */

import { Lateness, type SwimEvent } from "@hearsay/core";
import type { MeshEvent } from "@hearsay/mesh/model/types";
import { expect, test } from "vitest";
import { Conditions } from "../engine/conditions.ts";
import { features } from "../testing/all-features.ts";
import { plainText } from "../testing/plain-text.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { ConditionLog } from "./condition-log.ts";
import type { DropReport } from "./drop-log.ts";
import { logEvent } from "./event-log.ts";

const member = (name: string, status = "alive") => ({
  name,
  status,
  endpoint: { address: "10.0.0.1", port: 7946 },
});
const memberEvents = ["join", "leave", "failed", "update", "reap", "suspect", "refuted"].map(
  (type) => `member-${type}`,
);

const events: readonly object[] = [
  ...memberEvents.map((type) => ({ type, member: member("web-1") })),
  { type: "member-failed", member: member("web-1"), damping: "silent" },
  { type: "member-stopping", name: "web-1" },
  ...["alive", "leaving", "failed"].map((status) => ({ type: "member-released", member: member("web-1", status) })),
  { type: "isolated" },
  { type: "reconnected" },
  { type: "user-event", name: "deploy", payload: null },
  { type: "query", name: "uptime", from: "web-2" },
  ...[true, false].map((keep) => ({ type: "name-vote", responses: 5, matching: 3, keep })),
  ...[true, false].map((hadPeer) => ({ type: "not-handed-off", hadPeer })),
  { type: "events-unsent" },
  { type: "acceptance", cause: "not-listed" },
  { type: "acceptance", cause: undefined },
  ...[
    "no-key",
    "other-key",
    "revoked",
    "not-listed",
    "no-ticket",
    "ticket-expired",
    "ticket-invalid",
    "no-answer",
    "denied",
  ].map((reason) => ({
    type: "claim-unproven",
    name: "web-1",
    reason,
  })),
  { type: "key-revoked", key: "KEY", names: ["web-1", "web-2"], isOwn: false },
  { type: "key-revoked", key: "KEY", names: [], isOwn: false },
  { type: "key-revoked", key: "KEY", names: ["web-0"], isOwn: true },
  { type: "phi-suspect", name: "web-1", phi: 8.04, silentMs: 5100.6 },
  { type: "ping-complete", member: member("web-1"), rttMs: 1, payload: null },
];

const evidence = (one: object) => ({ type: "evidence", name: "web-1", evidence: { at: 0, incarnation: 1, ...one } });
const conflict = { type: "conflict", held: member("web-1"), address: "2001:db8::1", port: 7 };

const conditions: readonly object[] = [
  { type: "stream-only", member: member("web-1"), relays: 1, isBlocked: true },
  { type: "clock-ahead", writer: "web-1", aheadMs: 119_960, wallMs: 0 },
  { type: "clock-refused", name: "web-1", endpoint: member("web-1").endpoint, aheadMs: 120_000 },
  { type: "clock-slow", name: "web-1", behindMs: 40_000 },
  { type: "first-sync", isComplete: false },
  { type: "members-missing" },
  evidence({ type: "ping-unanswered", seqNo: 1, elapsedMs: 1, sendError: "no route to host" }),
  evidence({ type: "ping-unanswered", seqNo: 1, elapsedMs: 1 }),
  { type: "member-join", member: member("web-1") },
  { type: "member-join", member: member("web-1"), damping: "silent" },
  { type: "member-join", member: member("web-1"), damping: "begun" },
  { ...conflict, own: false },
  { ...conflict, own: true, address: "10.0.0.2" },
  { type: "address-clash", member: member("web-1") },
  { type: "merge-refused", peer: { address: "10.0.0.1", port: 40_000 }, reason: "another version" },
  { type: "dropped", reason: "decrypt-failed", peer: "10.0.0.1:7946" },
];

test("log lines", async () => {
  const { logger, lines } = recordingLogger();
  const reports: DropReport[] = [];
  const observer = new Conditions({
    features,
    address: { address: "10.0.0.9", port: 7946 },
    probeTimeoutMs: 500,
    lateness: new Lateness(),
    logger,
    isEncrypted: () => true,
    members: () => [member("web-1")],
    now: () => 0,
    isAddressOutdated: () => false,
    emit: (report) => reports.push(report),
  });
  const table = (given: readonly object[], act: (event: never) => void) =>
    given.flatMap((event) => {
      lines.length = 0;
      act(event as never);
      const logged = lines.map(({ level, fields, message }) => `  ${level} ${plainText(fields)}\n    ${message}`);
      return [plainText(event), ...(logged.length === 0 ? ["  nothing"] : logged)];
    });
  const text = [
    ...table(events, (event: MeshEvent) => {
      logEvent(logger, event);
      observer.onEvent(event);
    }),
    "",
    ...table(conditions, (event: MeshEvent | SwimEvent) => observer.onEvent(event)),
    "",
    ...reports.map((report) => `report ${plainText(report)}`),
  ];
  // After an intended change, `npm test -- event-texts -u` writes the new texts.
  await expect(`${text.join("\n")}\n`).toMatchFileSnapshot("event-texts.txt");
  for (const event of events) logEvent(undefined, event as never);
});

test("a failure of this node itself is logged at level error, and what is left out at level debug", () => {
  const { logger, lines } = recordingLogger();
  const log = new ConditionLog(logger, () => 0);
  for (let i = 0; i < 7; i++) log.error("disk", `file-${i}`, { file: i }, `file-${i}: the disk is full`);
  expect(lines.map(({ level }) => level)).toEqual([...Array(5).fill("error"), "debug", "debug"]);
  expect(lines[6]).toEqual({
    level: "debug",
    fields: { condition: "disk", file: 6 },
    message: "file-6: the disk is full",
  });
});
