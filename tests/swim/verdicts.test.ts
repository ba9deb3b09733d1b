/** The messages that count on the way from a failed probe to a verdict, and the messages that do not. */
import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { withProcessId } from "../../packages/core/src/model/process-id.ts";
import { aliveOf, Solo } from "../solo.ts";

const stateOf = (solo: Solo) => solo.swim.member("n2")!.state;
const suspicionOf = (solo: Solo) => solo.swim.inspect().suspicions[0]!;
const suspicionFrom = (from: string) => ({ type: MessageType.suspect, incarnation: 1, node: "n2", from });

function answerLatestPing(solo: Solo): void {
  solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(MessageType.ping).at(-1)!.seqNo, payload: null });
}

/** Advances the time to the next ping that belongs to no probe. */
function advanceToLastPing(solo: Solo): void {
  solo.advanceUntil(() => solo.sentOf(MessageType.ping).length > solo.swim.counters.probes);
}

test.each([
  { answers: true, state: "suspect" },
  { answers: false, state: "dead" },
])("the last ping decides this node's own suspicion: answered $answers, $state", ({ answers, state }) => {
  const solo = new Solo();
  solo.meet(2);
  solo.advanceUntil(() => stateOf(solo) === "suspect");
  advanceToLastPing(solo);
  const { deadline } = suspicionOf(solo);
  if (answers) answerLatestPing(solo);
  solo.advance(deadline - solo.now + 1000);
  expect(stateOf(solo)).toBe(state);
});

test.each([
  { answers: true, state: "alive" },
  { answers: false, state: "suspect" },
])("an ack ends the member's earlier probes that still wait: answered $answers, $state", ({ answers, state }) => {
  const solo = new Solo();
  solo.meet(2);
  // Unread packets keep the unanswered probes waiting.
  solo.swim.lateness.noteUnread(true, solo.now);
  solo.advanceUntil(() => solo.swim.counters.probes === 3);
  if (answers) answerLatestPing(solo);
  solo.swim.lateness.noteUnread(false, solo.now);
  solo.advance(500);
  expect(stateOf(solo)).toBe(state);
});

test("each suspector shortens the suspicion timeout once, however often its message arrives", () => {
  const solo = new Solo();
  for (let n = 2; n <= 6; n++) solo.meet(n);
  let earlierDeadline = Number.POSITIVE_INFINITY;
  for (const [confirmations, suspector] of ["n3", "n4", "n5"].entries()) {
    solo.receive(suspicionFrom(suspector));
    const { deadline } = suspicionOf(solo);
    expect(deadline).toBeLessThan(earlierDeadline);
    solo.receive(suspicionFrom(suspector));
    expect(suspicionOf(solo)).toMatchObject({ confirmations, deadline });
    earlierDeadline = deadline;
  }
});

test.each([
  { end: "refutation", processId: 1, lagMs: 800 },
  { end: "restart", processId: 2, lagMs: 0 },
])("only the suspected process can show lag: a $end after 800 ms counts as $lagMs ms", ({ processId, lagMs }) => {
  const vsnOf = (id: number) => withProcessId(aliveOf(2).vsn!, id);
  const solo = new Solo();
  solo.meet(2, { vsn: vsnOf(1) });
  solo.receive(suspicionFrom("n3"));
  solo.advance(800);
  solo.meet(2, { incarnation: 2, vsn: vsnOf(processId) });
  expect([stateOf(solo), solo.swim.lagMs]).toEqual(["alive", lagMs]);
});
