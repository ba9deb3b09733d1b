import type { QueryRequest } from "@hearsay/serf";
import { expect, test } from "vitest";
import { turns } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { Scheduler } from "../time/scheduler.ts";
import { Beacons } from "./beacons.ts";

/** A node whose random numbers are all in the middle. */
function sender(intervalMs: number, others: string[], answer: (time: FakeTime) => AsyncIterable<{ type: string }>) {
  const time = new FakeTime();
  const sent: { readonly at: number; readonly request: QueryRequest }[] = [];
  const state = { others, refuses: false };
  const beacons = new Beacons({
    intervalMs,
    scheduler: new Scheduler(time),
    newRng: () => ({ float: () => 0.5, below: (n: number) => n - 1 }) as never,
    others: () => [...state.others],
    query: (request) => {
      sent.push({ at: time.now(), request: request() });
      const started = state.refuses ? Promise.reject(new Error("left")) : Promise.resolve();
      return { started, records: () => answer(time) } as never;
    },
  });
  beacons.start();
  return { beacons, sent, state, time };
}

async function* acksAfter(time: FakeTime, ...delays: readonly number[]) {
  for (const delay of delays) {
    time.time += delay;
    yield { type: "ack" };
    yield { type: "response" };
  }
}

test("a beacon names at most four members, and the delays of their acks are measured", async () => {
  const { beacons, sent, time } = sender(1000, ["a", "b", "c", "d", "e"], (clock) => acksAfter(clock, 10, 10, 30));
  time.advance(5999);
  expect(sent).toEqual([]);
  // The scheduler combines timers of nearly the same time.
  while (sent.length === 0) time.advance(1);
  expect(sent).toEqual([
    {
      at: expect.closeTo(7005, -1),
      request: {
        name: "_serf_ping",
        payload: null,
        filterNodes: ["e", "d", "c", "b"],
        requestAck: true,
        endEarly: true,
      },
    },
  ]);
  await turns();
  expect(beacons.receivers).toBe(4);
  expect(beacons.delay.sumMs).toBe(10 + 20 + 50);
  expect(beacons.delay.counts.slice(0, 4)).toEqual([1, 1, 1, 0]);
  beacons.close();
});

test("the pause grows with the pool, and ends with `close`", async () => {
  const { beacons, sent, state, time } = sender(1000, [], () => acksAfter(new FakeTime()));
  time.advance(1500);
  state.others = ["a"];
  time.advance(3600);
  expect(sent.map(({ at }) => Math.round(at / 100))).toEqual([30, 50]);
  state.refuses = true;
  await turns();
  const { receivers } = beacons;
  time.advance(2000);
  await turns();
  expect([sent.length, beacons.receivers]).toEqual([3, receivers]);
  beacons.close();
  time.advance(100_000);
  expect(sent).toHaveLength(3);
});

test("none without an interval", () => {
  const { sent, time } = sender(0, ["a"], () => acksAfter(new FakeTime()));
  time.advance(1_000_000);
  expect([sent, time.set]).toEqual([[], 0]);
});
