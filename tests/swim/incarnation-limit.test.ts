/** Accusations of this node with an incarnation above the limit of `core/src/claims/incarnations.ts`. */
import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { alwaysAccepted } from "../../packages/core/src/claims/incarnations.ts";
import { Solo } from "../solo.ts";

const accusation = (incarnation: number) => ({ type: MessageType.suspect, incarnation, node: "me", from: "n2" });

test.each([
  { sender: "a member", address: "127.0.0.2", answers: 10 },
  { sender: "a stranger", address: "127.0.0.99", answers: 0 },
])("a flood from $sender gets $answers refutations, and the node keeps its incarnation", ({ address, answers }) => {
  const solo = new Solo();
  solo.meet(2);
  const before = solo.swim.local().incarnation;
  const forged = 0xf000_0000;
  for (let i = 0; i < 50; i++) solo.receive(accusation(forged), { address, port: 7946 });
  expect(solo.sentOf(MessageType.alive).filter(({ incarnation }) => incarnation > forged)).toHaveLength(answers);
  expect(solo.swim.local().incarnation).toBe(before);
});

test("while the wall clock stands still, accusations raise the incarnation by one a second", () => {
  const solo = new Solo({ probeIntervalMs: 0 }, { wallNow: () => 0 });
  solo.meet(2);
  solo.receive(accusation(alwaysAccepted));
  for (const excess of [2, 3, 4]) {
    for (let i = 0; i < 5; i++) solo.receive(accusation(solo.swim.local().incarnation));
    expect(solo.swim.local().incarnation).toBe(alwaysAccepted + excess);
    solo.advance(1000);
  }
});
