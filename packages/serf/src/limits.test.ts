/** Each limit for received messages admits the largest value, and not one more. */
import { expect, test } from "vitest";
import { encodeJoin, encodeLeave, encodeQuery, encodeUserEvent } from "./model/encode.ts";
import { Solo } from "./testing/solo.ts";

const maxUserEventBytes = 9216;
const name = (length: number) => "x".repeat(length);
const query = (sourceNode: string) =>
  encodeQuery({
    lTime: 3,
    id: 1,
    addr: Uint8Array.of(10, 0, 0, 9),
    port: 7946,
    sourceNode,
    filters: null,
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: "load",
    payload: null,
  });

test.each<[string, number, (size: number) => Uint8Array, reason: string]>([
  [
    "the bytes of a user event",
    maxUserEventBytes,
    (size) => encodeUserEvent({ lTime: 3, name: "x", payload: new Uint8Array(size - 1), coalesce: false }),
    "serf-too-long",
  ],
  ["the name in a join intent", 255, (size) => encodeJoin({ lTime: 3, node: name(size) }), "serf-name"],
  ["the name in a leave intent", 255, (size) => encodeLeave({ lTime: 3, node: name(size), prune: false }), "serf-name"],
  ["the name of a query's sender", 255, (size) => query(name(size)), "serf-name"],
])("%s: at most %i", (_, limit, message, reason) => {
  const dropsAt = (size: number) => {
    const solo = new Solo();
    solo.receive(message(size));
    return solo.serf.swim.counters.drops;
  };
  expect([dropsAt(limit), dropsAt(limit + 1)]).toEqual([{}, { [reason]: 1 }]);
});
