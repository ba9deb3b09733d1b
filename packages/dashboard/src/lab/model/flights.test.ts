import { Content } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import { MessageLog } from "../simulator/message-log.ts";
import { flightsOf } from "./flights.ts";

test("messages are shown at the speed of the picture, but never too briefly to be seen", () => {
  const log = new MessageLog();
  log.add(1, 2, Content.rumour, 1010, 1050);
  log.add(3, 4, Content.death, 990, 991);
  log.add(5, 6, Content.alive, 1000, undefined);
  // Ten times slower than real time.
  const flights = flightsOf(log.take(), { virtual: 1000, picture: 7000, speed: 0.1 }).sort((a, b) => a.from - b.from);
  expect(flights.map(({ startsAt, lastsMs }) => [Math.round(startsAt), Math.round(lastsMs)])).toEqual([
    [7100, 400],
    [7000, 350],
    [7000, 500],
  ]);
  expect(flights.map(({ from, to, content, isLost }) => [from, to, content, isLost])).toEqual([
    [1, 2, Content.rumour, false],
    [3, 4, Content.death, false],
    [5, 6, Content.alive, true],
  ]);
  expect(log.take()).toHaveLength(0);
});

test("of too many messages, pings are left out first", () => {
  const log = new MessageLog();
  for (let i = 0; i < 100; i++) log.add(i, 0, Content.check, 0, 1);
  for (let i = 0; i < 100; i++) log.add(i, 0, Content.suspicion, 0, 1);
  const contents = flightsOf(log.take(), { virtual: 0, picture: 0, speed: 1 }).map(({ content }) => content);
  expect(contents.filter((content) => content === Content.check)).toHaveLength(60);
  expect(contents.filter((content) => content === Content.suspicion)).toHaveLength(100);
});
