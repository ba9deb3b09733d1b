import { expect, test } from "vitest";
import { HeldEvents } from "./held-events.ts";

test("events are held until the release; events caused by listeners follow them", () => {
  const reported: string[] = [];
  const events = new HeldEvents();
  events.notify(() => {
    reported.push("first");
    events.notify(() => reported.push("caused"));
  });
  events.notify(() => reported.push("second"));
  expect(reported).toEqual([]);
  events.release();
  expect(reported).toEqual(["first", "second", "caused"]);
  events.notify(() => reported.push("later"));
  expect(reported.at(-1)).toBe("later");
});

test("bounded, and dropped when the node goes", () => {
  const reported: number[] = [];
  const events = new HeldEvents();
  for (let i = 0; i < 2000; i++) events.notify(() => reported.push(i));
  events.release();
  expect([reported.length, reported[0], reported.at(-1)]).toEqual([1024, 976, 1999]);
  expect(events.lost).toBe(976);

  const gone = new HeldEvents();
  gone.notify(() => reported.push(-1));
  gone.drop();
  gone.release();
  expect(reported.at(-1)).toBe(1999);
});
