import { afterEach, expect, test, vi } from "vitest";
import { mergeConfig } from "../../test/composed.ts";
import { memberRecord } from "../../test/members.ts";
import { startNode } from "../../test/pool.ts";
import { checkNodeName, watchName } from "./name-watch.ts";

const node = await startNode("me");

afterEach(() => vi.useRealTimers());

test.each([
  ["a", true],
  ["web-1.eu", true],
  ["x".repeat(128), true],
  ["x".repeat(129), false],
  ["", false],
  ["a_b", false],
  ["a\n", false],
])("with validate_node_names, %j is a valid name: %j", (nodeName, isValid) => {
  const check = (validateNodeNames: boolean) => () =>
    checkNodeName({ ...mergeConfig([]), nodeName, validateNodeNames });
  if (isValid) check(true)();
  else expect(check(true)).toThrow(`-node: ${JSON.stringify(nodeName)} is not a valid name`);
  check(false)();
});

/** Whether an agent ends at a name conflict, some time after its start and after it has learned of other members. */
function ends({ joins = ["b"], startedMs = 0, acceptedMs = 0, own = true, members = ["me", "b"] } = {}): boolean {
  vi.useFakeTimers({ toFake: ["performance"] });
  const stop = vi.fn();
  const end = watchName(node, mergeConfig([{ startJoin: joins }]), stop);
  vi.advanceTimersByTime(startedMs);
  for (const name of members) node.emit("member-join", memberRecord(name));
  vi.advanceTimersByTime(acceptedMs);
  node.emit("member-join", memberRecord("c"));
  node.emit("conflict", { name: "me", own, held: "10.0.0.1:1", claimed: "10.0.0.2:1" });
  end();
  expect(node.eventNames()).toEqual([]);
  vi.useRealTimers();
  return stop.mock.calls.length > 0;
}

test("only an agent that has just joined ends at once; others wait for the vote", () => {
  expect(ends()).toBe(true);
  expect(ends({ joins: [] })).toBe(false);
  expect(ends({ own: false })).toBe(false);
  expect(ends({ acceptedMs: 3000 })).toBe(true);
  expect(ends({ acceptedMs: 3001 })).toBe(false);
  // Its own join says nothing about the pool.
  expect(ends({ acceptedMs: 3001, members: ["me"] })).toBe(true);
  expect(ends({ startedMs: 60_000 })).toBe(true);
  expect(ends({ startedMs: 60_001 })).toBe(false);
});
