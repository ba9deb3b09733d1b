import { NodeError, type NodeErrorCode } from "hearsay";
import { expect, test } from "vitest";
import { operations } from "../../../test/composed.ts";
import { problemOf } from "./problem.ts";

const statuses = Object.assign({}, ...operations.map((table) => table.statuses));

test.each<[number, ...NodeErrorCode[]]>([
  [400, "BAD_OPTION", "BAD_ADDRESS", "BAD_KEY_NAME"],
  [403, "NOT_PUBLISHER"],
  [404, "UNKNOWN_MEMBER", "UNKNOWN_FILE"],
  [409, "FILE_EXISTS", "ALREADY_ANSWERED", "ALREADY_OPEN", "OLD_MEMBER", "ROLLOUT", "COUNTER_OVERFLOW"],
  [410, "TOO_LATE"],
  [413, "TAGS_TOO_LARGE", "META_TOO_LARGE", "MESSAGE_TOO_LARGE", "EVENT_TOO_LARGE", "QUERY_TOO_LARGE"],
  [413, "RESPONSE_TOO_LARGE", "VALUE_TOO_LARGE"],
  [500, "KEYRING_FILE", "SNAPSHOT", "STATE_FILE", "WORKER_FAILED", "INTERNAL"],
  [501, "UNSUPPORTED"],
  [503, "EVENT_QUEUE_FULL", "TOO_MANY_QUERIES", "CHANNEL_FULL", "LEFT", "CLOSED", "ABORTED"],
  [504, "TIMED_OUT"],
  [507, "FILE_STORAGE", "TOO_MANY_KEYS", "TOO_MANY_COUNTERS", "TOO_MANY_AGGREGATES"],
])("status %d", (status, ...codes) => {
  const problems = codes.map((code) => problemOf(new NodeError(code, "text"), statuses));
  expect(problems).toMatchObject(codes.map((code) => ({ status, code, message: "text" })));
});

test("other errors are bugs of the agent", () => {
  expect([problemOf(new TypeError("x")), problemOf("x")]).toEqual([undefined, undefined]);
});
