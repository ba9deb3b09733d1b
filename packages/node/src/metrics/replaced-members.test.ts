/** The work of `ReplacedMembers` in a mass failure, counted as its calls to the node. */
import type { MeshEvent } from "@hearsay/mesh/model/types";
import { expect, test, vi } from "vitest";
import { ReplacedMembers } from "./replaced-members.ts";

function callsForTenFailures(size: number): number {
  const ask = vi.fn(() => false);
  const replaced = new ReplacedMembers({
    now: () => 0,
    isSelf: ask,
    hasNeverAnswered: ask,
    hasEnded: ask,
    onChange() {},
  });
  const report = (type: MeshEvent["type"], i: number) =>
    replaced.onEvent({ type, member: { name: `member ${i}`, tags: {} } } as unknown as MeshEvent);
  for (let i = 0; i < size; i++) report("member-join", i);
  ask.mockClear();
  for (let i = 0; i < 10; i++) report("member-failed", i);
  expect(replaced.hadAllReplaced).toBe(false);
  return ask.mock.calls.length;
}

test("a failure does not examine the members that joined together with the failed one", () => {
  expect(callsForTenFailures(200)).toBe(callsForTenFailures(20));
});
