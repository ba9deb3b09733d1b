/** Tests the public API and the service of counters over protocol machines that note their commands. */

import type { Scope } from "@hearsay/node/api/serf-api";
import { expect, test, vi } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import { StateCalls } from "../../state/node/state-calls.ts";
import { CounterError, type CounterErrorCode } from "../protocol/table/counter-errors.ts";
import { maxCounterNameBytes } from "../protocol/table/counter-limits.ts";
import type { CounterApi } from "./counter-api.ts";
import { CounterCalls } from "./counter-calls.ts";
import { countersFeature } from "./feature.ts";

vi.mock("../../state/node/feature.ts", async (original) => ({
  ...(await original<object>()),
  writeWaitsOf: () => ({ run: (_scope: Scope, _subject: object, _wait: object, write: () => unknown) => write() }),
}));

const scopes = ["zone", "region", "all"] as const;

function setUp(store?: object) {
  const log: unknown[] = [];
  const ports = scopes.map((scope, i) => {
    const note = (...args: unknown[]) => void log.push([scope, ...args]);
    const contribution = (writer: string) => (writer === "me" ? 5n : 0n);
    const instances = { names: () => ["n", "m"], value: () => BigInt(i), contribution };
    const { host } = fakeHost({ add: note, delete: note, instances }, scope);
    return new CounterCalls(host, new StateCalls(host, store as never));
  });
  const port = (_: unknown, scope: Scope) => ports[scopes.indexOf(scope)];
  const host = { settings: { place: { zone: "eu-1", region: "eu" } }, port };
  return { api: countersFeature.api!(host as never, ports[0]).members as CounterApi, log };
}

test.each(scopes)("each call reaches the counters of its scope, unless it adds 0 or is aborted (%s)", async (scope) => {
  const { api, log } = setUp();
  const counter = api.counter("n", { scope });
  const signal = AbortSignal.abort();
  await counter.add(3, { ttl: 50 });
  await counter.add();
  await counter.add(0);
  await counter.delete();
  await expect(counter.add(1, { signal })).rejects.toThrow("counting was aborted");
  await expect(counter.delete({ signal })).rejects.toThrow("the deletion was aborted");
  expect(log).toEqual([
    [scope, "n", 3, 50],
    [scope, "n", 1, undefined],
    [scope, "n", undefined],
  ]);
  const read = [counter.value(), counter.contribution(), counter.contribution("you"), api.counters({ scope })];
  expect(read).toEqual([BigInt(scopes.indexOf(scope)), 5n, 0n, ["m", "n"]]);
});

test("an addition resolves when it is in the log of the state file", async () => {
  let written = () => {};
  const { api } = setUp({ logAll: () => new Promise<void>((resolve) => (written = resolve)) });
  let isDone = false;
  const added = api
    .counter("n")
    .add()
    .then(() => (isDone = true));
  await new Promise((resolve) => setImmediate(resolve));
  expect(isDone).toBe(false);
  written();
  await added;
});

test("a name has a longest length, and an amount is any safe whole number", async () => {
  const { api } = setUp();
  const counter = api.counter("x".repeat(maxCounterNameBytes));
  for (const name of ["", `${counter.name}x`]) expect(() => api.counter(name)).toThrow("the counter name");
  for (const amount of [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]) await counter.add(amount);
  for (const amount of [2 ** 53, -(2 ** 53), 0.5, "1", 2n ** 53n])
    await expect(counter.add(amount as never)).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test.each<[CounterErrorCode, string]>([
  ["counter-name", "BAD_KEY_NAME"],
  ["counter-amount", "BAD_OPTION"],
  ["counter-overflow", "COUNTER_OVERFLOW"],
  ["counters-full", "TOO_MANY_COUNTERS"],
])("a program gets the code of %s", async (reason, code) => {
  const cause = new CounterError(reason, "why");
  const add = () => {
    throw cause;
  };
  const { host } = fakeHost({ add });
  const added = new CounterCalls(host, new StateCalls(host, undefined)).add("n", 1, undefined);
  await expect(added).rejects.toMatchObject({ name: "NodeError", code, message: "why", cause });
});
