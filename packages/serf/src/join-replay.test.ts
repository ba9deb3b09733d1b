/** Which state exchanges deliver user events from before a join, while several are running (Serf's `ignoreOld`). */
import type { StreamRequest } from "@hearsay/core";
import { expect, test } from "vitest";
import { encodeState } from "./model/encode.ts";
import type { SlotEvent } from "./model/messages.ts";
import { Solo } from "./testing/solo.ts";

/** A push/pull state with the event clock `clock`, and one event for each earlier time from `first` on. */
function stateAt(clock: number, first: number): Uint8Array {
  const events = Array.from({ length: clock - first }, (_, i) => ({
    lTime: first + i,
    events: [{ name: `event-${first + i}`, payload: null }],
  }));
  return encodeState({ lTime: 1, eventLTime: clock, queryLTime: 1, statusLTimes: new Map(), leftMembers: [], events });
}

/** A state with the event clock 9 that lists these members. All events have the Lamport time 1. */
function stateWith(members: readonly string[], ages: Record<string, number | undefined>): Uint8Array {
  const events = Object.entries(ages).map(
    ([name, ageMs]): SlotEvent => ({ name, payload: null, ...(ageMs !== undefined && { ageMs }) }),
  );
  const statusLTimes = new Map(members.map((name) => [name, 0]));
  const clocks = { lTime: 1, eventLTime: 9, queryLTime: 1 };
  return encodeState({ ...clocks, statusLTimes, leftMembers: [], events: [{ lTime: 1, events }] });
}

class Joining extends Solo {
  begin(host: number, ignoreOldEvents: boolean): StreamRequest {
    this.serf.join({ address: `10.0.0.${host}`, port: 7946 }, this.now, { ignoreOldEvents });
    return this.serf.pollStream()!;
  }

  answer({ id }: StreamRequest, userState: Uint8Array): string[] {
    this.clear();
    this.serf.handleStreamReply(id, { type: 6, join: true, nodes: [], userState }, this.now);
    this.drain();
    return this.events.flatMap((event) => (event.type === "user-event" ? [event.name] : []));
  }
}

test("an exchange takes missed events while a join that ignores them is still waiting for its answer", () => {
  const it = new Joining();
  const explicit = it.begin(2, true);
  const rejoin = it.begin(3, false);
  expect(it.answer(rejoin, stateAt(4, 1))).toEqual(["event-1", "event-2", "event-3"]);
  expect(it.answer(explicit, stateAt(6, 1))).toEqual([]);
  expect(it.answer(it.begin(3, false), stateAt(7, 1))).toEqual(["event-6"]);
});

test("below the join's Lamport time, only an age admits an event, and none that the join has skipped", () => {
  const it = new Joining();
  expect(it.answer(it.begin(2, true), stateWith(["n2"], { skipped: 0 }))).toEqual([]);
  it.advance(1000);
  const state = stateWith(["n3"], { skipped: 900, earlier: 1001, later: 999, ageless: undefined });
  expect(it.answer(it.begin(3, false), state)).toEqual(["later"]);
  expect(it.answer(it.begin(3, false), state)).toEqual([]);
});

test.each([
  { members: ["n1", "n3"], events: ["missed"] },
  { members: ["n3"], events: [] },
])("a further join skips events only in a pool that is new to the node: $members", ({ members, events }) => {
  const it = new Joining();
  it.answer(it.begin(2, true), stateWith(["n2"], {}));
  it.advance(1000);
  expect(it.answer(it.begin(3, true), stateWith(members, { missed: 500 }))).toEqual(events);
});

test("a join that failed has no effect on later exchanges", () => {
  const it = new Joining();
  it.serf.handleStreamEnd(it.begin(2, true).id, "refused", it.now);
  it.drain();
  expect(it.answer(it.begin(2, false), stateAt(3, 1))).toEqual(["event-1", "event-2"]);
});
