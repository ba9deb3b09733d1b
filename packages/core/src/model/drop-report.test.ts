import { expect, test } from "vitest";
import { reportDrop } from "./drop-report.ts";

test("drops beyond 1024 unread events are counted, but use no memory", () => {
  const drops = {};
  const events: { type: "dropped"; reason: string; peer: string }[] = [];
  for (let i = 0; i < 5000; i++) reportDrop(drops, events, "bad-checksum", undefined);
  expect(drops).toEqual({ "bad-checksum": 5000 });
  expect(events).toHaveLength(1024);
  events.length = 0;
  reportDrop(drops, events, "bad-checksum", { address: "10.0.0.1", port: 7946 });
  expect(events).toEqual([{ type: "dropped", reason: "bad-checksum", peer: "10.0.0.1:7946" }]);
});
