/** When a subscriber asks again for lost records, and which holder. */
import { expect, test } from "vitest";
import { SenderLog } from "../model/sender-log.ts";
import type { Data } from "../peers/messages.ts";
import { OwnLink } from "../peers/own-link.ts";
import { Pull } from "./pull.ts";

/** The holder `a` has answered a first request within 20 ms, and is asked again at 1,000 ms. */
function asked(link = new OwnLink()) {
  const log = new SenderLog("sender", 1, 0);
  log.noteKnown(8, 8);
  const pull = new Pull(link);
  const arrive = (index: number, reply: boolean, now: number) =>
    pull.onRecords("a", log, { index, reply, records: [{}] } as unknown as Data, now);
  pull.ask("a", log, log.position, 0);
  arrive(1, true, 20);
  pull.ask("a", log, { ...log.position, last: 1 }, 1000);
  return { pull, arrive };
}

test("another holder is asked after two round trips, and before the silent one", () => {
  const { pull } = asked();
  pull.onOffer("b");
  pull.onOffer("a");
  expect(pull.retry).toEqual({ holder: "b", at: 1040 });
  expect([pull.mayAsk("b", 1039), pull.mayAsk("b", 1040)]).toEqual([false, true]);
  expect([pull.mayAsk("a", 1079), pull.mayAsk("a", 1080)]).toEqual([false, true]);
});

test("a packet that arrives sooner than a probe's ack does not hide the distance", () => {
  const { pull, arrive } = asked(new OwnLink(() => 200));
  arrive(2, false, 1001);
  expect(pull.mayAsk("b", 1199)).toBe(false);
  arrive(3, false, 1200);
  expect(pull.restsUntil).toBeLessThan(1250);
});

test("the records of an answer put off the retry, and the holder's new messages do not", () => {
  const { pull, arrive } = asked();
  arrive(2, false, 1020);
  arrive(9, true, 1050);
  expect([pull.mayAsk("b", 1059), pull.mayAsk("b", 1060)]).toEqual([false, true]);
});
