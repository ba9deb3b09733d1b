/** Any member of the pool can write the records. Invalid ones must neither throw nor hide valid ones. */

import type { StatePort } from "@hearsay/features/state/node/state-port";
import { encodeValue } from "@hearsay/features/state/node/value-codec";
import { rolloutPrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import type { Member } from "@hearsay/node/api/api";
import fc from "fast-check";
import { expect, test } from "vitest";
import { changeRollout, startRollout } from "../operator.ts";
import { stageRosterOf } from "../progress/gateway-counts.ts";
import { statusOf } from "../progress/status.ts";
import { operatorOf } from "../testing/fake-records.ts";
import { recordsOf } from "./records.ts";

const members = ["a", "b", "c"].map((name) => ({ name, status: "alive" }) as Member);

function recordsWith(shared: Readonly<Record<string, unknown>>, reports: readonly unknown[] = []) {
  const stored = new Map(
    Object.entries(shared).map(([key, value]) => {
      const bytes = value instanceof Uint8Array ? value : encodeValue(value);
      return [rolloutPrefix + key, { key: rolloutPrefix + key, value: bytes, writer: "b", ms: 0 }];
    }),
  );
  const port: Partial<StatePort> = {
    name: "a",
    maxValueBytes: 10_000,
    date: () => new Date(0),
    getShared: (key) => stored.get(key),
    setShared: async (key, value) => void stored.set(key, { key, value, writer: "a", ms: 0 }),
    deleteShared: async (key) => stored.delete(key),
    reservedEntries: () => stored.values(),
    get: (owner) => {
      const report = reports[members.findIndex(({ name }) => name === owner)];
      return report === undefined ? undefined : encodeValue(report);
    },
  };
  return recordsOf(port as StatePort, () => members);
}

const plan = { id: "x", version: "2", stages: [0.5, 1], gate: { healthy: 1, forMs: 0, atLeast: 1 } };
const anything = fc.oneof(fc.uint8Array(), fc.jsonValue());
const marks = ["x/stage-0", "x/stage-1", "x/complete", "x/paused", "x/stopped", "x/back"].map((key) => `app/${key}`);

test("the time that a gateway of 0.15.0 has stored beside an older gateway is read", () => {
  const records = recordsWith({ app: plan, "app/x/mixed/attempt-time": 5000 });
  expect(stageRosterOf(records, "app", plan, records.rollout("app")!.marks).mixedAt).toBe(5000);
});

test("records of any content can be read", () => {
  const damaged = fc
    .record(Object.fromEntries(Object.keys(plan).map((key) => [key, fc.jsonValue()])), { requiredKeys: [] })
    .map((fields) => ({ ...plan, ...fields }));
  const plans = fc.oneof(fc.constant(plan), damaged, anything);
  const shared = fc.record(
    { app: plans, ...Object.fromEntries(marks.map((key) => [key, anything])) },
    { requiredKeys: [] },
  );
  fc.assert(
    fc.property(shared, fc.array(fc.jsonValue(), { maxLength: 3 }), (values, reports) => {
      const records = recordsWith(values as Record<string, unknown>, reports);
      const status = statusOf(records, "app");
      expect(status?.stage ?? 0).toBeLessThanOrEqual(2);
      expect(JSON.stringify(status ?? null)).toBeTypeOf("string");
    }),
    { numRuns: 200 },
  );
});

test("names that no roll-out can have are left out", async () => {
  const records = recordsWith({ app: plan, "": plan, "a b": plan, "app/x/stopped": "by an operator", "c\0d": plan });
  expect(records.names()).toEqual(["app"]);
  expect(statusOf(records, "app")).toMatchObject({ phase: "stopped", reason: "by an operator", versions: [] });
  await expect(changeRollout(operatorOf(records), "app", "pause", undefined)).rejects.toThrow(
    "the roll-out of app was stopped",
  );
});

test("a version that members are still leaving is not the one to go back to", async () => {
  const bad = { version: "2", health: "unhealthy", rollout: "x", before: "1" };
  for (const reports of [
    [bad, bad, { version: "1", health: "healthy" }],
    [bad, bad, bad],
  ]) {
    const records = recordsWith({ app: { ...plan, from: "1" }, "app/x/back": "2 of 3 are unhealthy" }, reports);
    await startRollout(operatorOf(records), "app", "3", {});
    expect(records.rollout("app")?.plan).toMatchObject({ version: "3", from: "1", revoked: ["2"] });
  }
});

test("the files of a roll-out are needed until it was rolled back, those before it also then", () => {
  const own = { version: "1b", before: "0", health: "healthy" };
  const needed = (more: object) => {
    const records = recordsWith({ app: { ...plan, from: "1" }, ...more }, [own]);
    return ["0", "1", "1b", "2", "3"].filter((version) => records.needs("app", version));
  };
  expect(needed({})).toEqual(["0", "1", "1b", "2"]);
  expect(needed({ "app/x/complete": true })).toEqual(["0", "1", "1b", "2"]);
  expect(needed({ "app/x/back": "by an operator" })).toEqual(["0", "1", "1b"]);
  expect(recordsWith({}).needs("app", "2")).toBe(false);
});
