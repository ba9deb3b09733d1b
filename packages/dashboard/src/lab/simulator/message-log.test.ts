import { Rng } from "@hearsay/core";
import { Content } from "@hearsay/experiments/lab/index";
import { afterEach, expect, test, vi } from "vitest";
import { MessageLog } from "./message-log.ts";
import { messageColumns } from "./protocol.ts";

afterEach(() => vi.restoreAllMocks());

const senders = (log: MessageLog) => [...log.take()].filter((_, at) => at % messageColumns === 0);

test.each([200, 2000])("the messages of %i members that send in order start in all quarters of the ring", (members) => {
  const rng = new Rng(1);
  vi.spyOn(Math, "random").mockImplementation(() => rng.below(2 ** 30) / 2 ** 30);
  const samples = Array.from({ length: 10 }, () => {
    const log = new MessageLog();
    for (let i = 0; i < 3 * members; i++) log.add(Math.floor(i / 3), 0, Content.rumour, 0, 1);
    return senders(log);
  });
  for (const taken of samples) expect(taken).toHaveLength(160);
  // The page drops the first messages if it has too many, so each half must be a fair sample.
  for (const start of [0, 80]) {
    const half = samples.flatMap((taken) => taken.slice(start, start + 80));
    const quarters = [0, 1, 2, 3].map((quarter) => half.filter((from) => Math.floor((4 * from) / members) === quarter));
    // Four standard deviations below the mean of the binomial distribution.
    expect(Math.min(...quarters.map(({ length }) => length))).toBeGreaterThan(200 - 4 * Math.sqrt(800 * 0.25 * 0.75));
  }
});

test("few messages are all kept, and pings do not displace news", () => {
  const log = new MessageLog();
  for (let i = 0; i < 1000; i++) log.add(99, 0, Content.check, 0, 1);
  for (let i = 0; i < 5; i++) log.add(i, 0, Content.death, 0, 1);
  expect(senders(log).sort()).toEqual([0, 1, 2, 3, 4, ...Array(80).fill(99)]);
  expect(senders(log)).toEqual([]);
});
