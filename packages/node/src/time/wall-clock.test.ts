import { expect, test } from "vitest";
import { FakeTime } from "../testing/fake-time.ts";
import { WallClock } from "./wall-clock.ts";

test("a time keeps its date until the system's clock is changed by 20 ms or more", () => {
  const time = new FakeTime();
  let wall = 1_000_000;
  time.wallNow = () => wall;
  const clock = new WallClock(time);
  const dates = [0, 19, -19, 0, 20, 5, -15.5].map((change) => {
    wall = 1_000_000 + change;
    return clock.date(600.4).getTime();
  });
  // The monotonic time is 1000.
  expect(dates).toEqual([999_600, 999_600, 999_600, 999_600, 999_620, 999_620, 999_585]);
});
