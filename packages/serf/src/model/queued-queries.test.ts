/** How long gossip sends a query. */
import { expect, test } from "vitest";
import { Solo } from "../testing/solo.ts";
import { SerfType } from "./messages.ts";

/** A member with six peers that has just queued a query. */
function asking(timeoutMs: number): Solo {
  const solo = new Solo();
  for (let host = 2; host <= 7; host++) solo.meet(host);
  solo.act((serf, now) => serf.query({ name: "restart", payload: null, timeoutMs }, now));
  return solo;
}

const receivers = ({ sent }: Solo) =>
  new Set(sent.flatMap(({ to, message }) => (message[0] === SerfType.query ? to : [])));

test("a query of a millisecond gets all its transmissions", () => {
  const solo = asking(1);
  solo.advance(2000);
  expect(receivers(solo).size).toBe(6);
});

test.each([
  [999, 1],
  [1000, 0],
])("after a pause of %i ms, an ack carries a query of a second %i times", (pauseMs, count) => {
  const solo = asking(1000);
  solo.now += pauseMs;
  solo.ping();
  expect(receivers(solo).size).toBe(count);
});
