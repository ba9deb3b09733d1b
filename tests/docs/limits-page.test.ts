/** docs/reference/limits.md and wire-limits.md have the limits of the code. */

import { readFileSync } from "node:fs";
import { streamStepBytes } from "@hearsay/core";
import { expect, it } from "vitest";
import { maxWaitingEventBytes } from "../../packages/serf/src/events/outgoing-events.ts";
import { maxUserEventBytes, serfDefaults } from "../../packages/serf/src/model/config.ts";
import { maxLTimeJump, maxSteps, windowMs } from "../../packages/serf/src/model/lamport.ts";
import { maxFilters } from "../../packages/serf/src/model/messages.ts";
import { maxTagBytes } from "../../packages/serf/src/model/tags.ts";
import { maxPatternLength } from "../../packages/serf/src/patterns/pattern.ts";
import { maxOpenAnswers } from "../../packages/serf/src/queries/answerable-queries.ts";
import { maxQueryTimeoutMs } from "../../packages/serf/src/queries/asking.ts";
import { maxOpenQueries } from "../../packages/serf/src/queries/pending-responses.ts";
import { maxRelayFactor } from "../../packages/serf/src/queries/responses.ts";
import * as wire from "../../packages/wire/src/checks/limits.ts";

const rows = new Map(
  ["docs/reference/limits.md", "docs/reference/wire-limits.md"]
    .flatMap((page) => readFileSync(new URL(`../../${page}`, import.meta.url), "utf8").split("\n"))
    .filter((line) => line.startsWith("| "))
    .map((line) => line.split(" | "))
    .map(([subject, limit]) => [subject!.slice(2), limit!]),
);

const count = (value: number) => value.toLocaleString("en");
function bytes(value: number): string {
  const [unit, name] =
    value % 2 ** 20 === 0 ? [2 ** 20, "MiB"] : value % 2 ** 10 === 0 ? [2 ** 10, "KiB"] : [1, "bytes"];
  return `${count(value / unit)} ${name}`;
}
const { eventBuffer, maxEventBytes, queryBuffer } = serfDefaults;

it.each<[subject: string, ...values: string[]]>([
  ["Packet that a node sends", bytes(wire.maxDatagramBytes)],
  ["Label", `1 to ${bytes(wire.maxLabelBytes)}`],
  ["Layers of compound and compressed messages in a packet", `${wire.maxNesting} (`],
  ["Decompressed content of one packet", bytes(wire.maxPacketInflatedBytes)],
  ["Decompressed content of one stream", bytes(wire.maxStreamInflatedBytes)],
  ["Encrypted message in a stream", bytes(wire.maxSealedStreamBytes)],
  ["Least progress of an incoming stream, or of a stream with keys or counters", bytes(streamStepBytes)],
  ["Buffered bytes of one stream", bytes(wire.maxStreamBytes)],
  ["Members in a state exchange", count(wire.maxPushPullNodes)],
  ["User state in an exchange, user message in a stream", bytes(wire.maxUserStateBytes)],
  ["Name of a member", bytes(wire.maxNameBytes)],
  ["Nesting below unknown fields", `${wire.maxMsgpackDepth} levels`],
  ["Tags, encoded", `${maxTagBytes} bytes`],
  ["Stored leave and join messages about unknown members", count(serfDefaults.maxRecentIntents)],
  ["Steps by which other members' messages advance a Lamport clock", "2²⁰ per minute", "once per minute up to 2⁴⁰"],
  ["Remembered user events", `${eventBuffer} Lamport times`, `${bytes(maxEventBytes)} in total`],
  ["Remembered queries", `${queryBuffer} Lamport times`],
  ["User event of this node, encoded", `${serfDefaults.userEventSizeLimit} bytes`, `up to ${count(maxUserEventBytes)}`],
  ["Waiting user events of this node", bytes(maxWaitingEventBytes)],
  ["Query of this node, encoded", `${count(serfDefaults.querySizeLimit)} bytes`],
  ["Response, encoded", `${count(serfDefaults.queryResponseSizeLimit)} bytes`],
  ["Open queries of this node", count(maxOpenQueries)],
  ["Received queries that can still be answered", count(maxOpenAnswers)],
  ["Filters of one query", count(maxFilters)],
  ["Pattern for tags", `${count(maxPatternLength)} characters`],
  ["Leaves and joins, queries, events waiting to be sent", count(serfDefaults.maxQueueDepth)],
  ["Relay factor", `${maxRelayFactor},`],
])("%s: %s", (subject, ...values) => {
  for (const value of values) expect(` ${rows.get(subject)}`).toContain(` ${value}`);
});

it("words for numbers", () => {
  expect([maxSteps, maxLTimeJump, windowMs]).toEqual([2 ** 20, 2 ** 40, 60_000]);
  expect([rows.get("Duration of a query"), maxQueryTimeoutMs]).toEqual(["a day", 86_400_000]);
});
