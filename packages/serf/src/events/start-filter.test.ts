/** Which events of a push/pull a new process delivers, with and without their ages. */
import { Reader } from "@hearsay/wire";
import { expect, test } from "vitest";
import { readState, readUserEvent } from "../model/decode.ts";
import { encodeState, encodeUserEvent } from "../model/encode.ts";
import { SerfType, type SlotEvent } from "../model/messages.ts";
import { Solo } from "../testing/solo.ts";

type Age = Pick<SlotEvent, "ageMs" | "minAgeMs">;

/** The state of `sender`, with one event for each age, from the Lamport time 1 on. */
function stateOf(sender: string, ages: readonly Age[], eventLTime = ages.length + 1): Uint8Array {
  const events = ages.map((age, i) => ({ lTime: i + 1, events: [{ name: "e", payload: null, ...age }] }));
  const statusLTimes = new Map([[sender, 0]]);
  return encodeState({ lTime: 1, eventLTime, queryLTime: 1, statusLTimes, leftMembers: [], events });
}

/** A process that has started a second ago. */
function newProcess(): Solo {
  const solo = new Solo({ withholdsOldEvents: true });
  solo.advance(1000);
  return solo;
}

const delivered = ({ events }: Solo) => events.flatMap((event) => (event.type === "user-event" ? event.lTime : []));

test("an age decides whatever the Lamport time, and also for later copies without an age", () => {
  const solo = newProcess();
  solo.exchange(stateOf("n2", [{ ageMs: 999 }, { ageMs: 1001 }]));
  solo.exchange(stateOf("n3", [{}, {}, { ageMs: 1001 }, { minAgeMs: 1001 }, { minAgeMs: 999 }]));
  solo.receive(encodeUserEvent({ lTime: 3, name: "e", payload: null, coalesce: false }));
  expect(delivered(solo)).toEqual([1, 5]);
});

test("without ages, only the history of the first exchange with another member is skipped", () => {
  const solo = newProcess();
  solo.exchange(stateOf("n1", []));
  solo.exchange(stateOf("n2", [{}, { minAgeMs: 0 }]));
  solo.exchange(stateOf("n2", [{}, {}, {}]));
  expect(delivered(solo)).toEqual([3]);
});

test("that history is also skipped if the first member has its clock, but not its events", () => {
  const solo = newProcess();
  solo.exchange(stateOf("n2", [], 3));
  solo.exchange(stateOf("n3", [{}, {}, {}]));
  expect(delivered(solo)).toEqual([3]);
});

test("ages grow at each member, and stay readable however large they were", () => {
  const solo = newProcess();
  solo.exchange(stateOf("n2", [{ ageMs: 5000 }, {}, { ageMs: Number.MAX_SAFE_INTEGER }]));
  solo.advance(300);
  const state = readState(new Reader(solo.exchange(stateOf("n2", [])), 1), { maxNames: 9, maxEvents: 9 });
  const ages = [{ ageMs: 5300 }, { minAgeMs: 300 }, { ageMs: 2 ** 40 }];
  expect(state.events.flatMap(({ events }) => events)).toMatchObject(ages);
});

test("the time of a suspension counts towards the age of the process, and of its buffered events", () => {
  let suspendedMs = 5000;
  const solo = new Solo({ withholdsOldEvents: true, suspendedMs: () => suspendedMs });
  solo.advance(1000);
  solo.exchange(stateOf("n2", [{ ageMs: 500 }]));
  suspendedMs += 60_000;
  const reply = solo.exchange(stateOf("n2", [{ ageMs: 60_500 }, { ageMs: 61_001 }, { ageMs: 60_999 }]));
  expect(delivered(solo)).toEqual([1, 3]);
  const { events } = readState(new Reader(reply, 1), { maxNames: 9, maxEvents: 9 });
  expect(events[0]!.events).toMatchObject([{ ageMs: 60_500 }]);
});

test("an event that has waited for a peer is gossiped with its age", () => {
  const sender = new Solo();
  sender.act((serf, now) => serf.userEvent("e", null, false, now));
  sender.advance(5000);
  sender.meet(2);
  sender.advance(1000);
  const [message] = sender.distinct(SerfType.userEvent);
  expect(readUserEvent(new Reader(message!, 1)).ageMs).toBe(5000);
  const receiver = newProcess();
  receiver.receive(message!);
  expect(delivered(receiver)).toEqual([]);
});
