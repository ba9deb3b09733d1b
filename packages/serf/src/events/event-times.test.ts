import { describe, expect, it } from "vitest";
import { LamportClock } from "../model/lamport.ts";
import { EventTimes } from "./event-times.ts";

const free = () => false;

describe("Lamport times of this node's events", () => {
  it("are all different while events are few", () => {
    const times = new EventTimes(new LamportClock());
    expect([times.next(false, free, 0), times.next(false, free, 0), times.next(false, free, 0)]).toEqual([1, 2, 3]);
  });

  it("are shared in a burst by at most 32 events, none of them equal", () => {
    const times = new EventTimes(new LamportClock());
    const used = Array.from({ length: 65 }, () => times.next(true, free, 0));
    expect(used).toEqual(Array.from({ length: 65 }, (_, i) => 1 + Math.floor(i / 32)));
    expect(times.next(true, (lTime) => lTime === 3, 0)).toBe(4);
  });

  it("are not shared after a packet or state was sent, or a peer's event is newer", () => {
    const clock = new LamportClock();
    const times = new EventTimes(clock);
    expect([times.next(true, free, 0), times.next(true, free, 0)]).toEqual([1, 1]);
    times.close();
    expect(times.next(true, free, 0)).toBe(2);
    clock.witness(7, 0);
    expect([times.next(true, free, 0), times.next(true, free, 0)]).toEqual([8, 8]);
  });

  it("run out when the pool uses many, and return; peers can delay an event for a second at most", () => {
    const times = new EventTimes(new LamportClock());
    const flood = (now: number) => {
      times.close();
      for (let i = 0; i < 300; i++) times.onNewTime(now);
    };
    flood(0);
    expect(times.next(false, free, 0)).toBeUndefined();
    expect(times.next(false, free, 20)).toBe(1);
    for (let now = 30; now < 1030; now += 10) {
      flood(now);
      expect(times.next(false, free, now)).toBeUndefined();
    }
    flood(1030);
    expect(times.next(false, free, 1030)).toBe(2);
  });
});
