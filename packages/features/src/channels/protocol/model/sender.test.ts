/** The messages of one sender's processes: their order, and what counts as missed. */
import { expect, test } from "vitest";
import { Sender } from "./sender.ts";
import type { Retention, SenderLog } from "./sender-log.ts";
import type { ReceivedMessage } from "./types.ts";

const retention: Retention = { maxMessages: 1000, maxBytes: 1e6, maxAgeMs: 1e9 };

function add(log: SenderLog | undefined, from: number, to: number, now = 0): void {
  for (let seq = from; seq <= to; seq++) log!.add(seq, { seq, isEnd: true, bytes: Uint8Array.of(seq) }, now);
}

/** What is delivered at a time: process and number of each message, then the number of missed ones, and "!" for a new process. */
function delivered(sender: Sender, now: number): string[] {
  const messages: Omit<ReceivedMessage, "channel">[] = [];
  sender.deliver(now, retention, "x", (message) => messages.push(message));
  return messages.map(
    ({ generation, seq, missed, restarted }) =>
      `${generation}.${seq}${missed > 0 ? ` -${missed}` : ""}${restarted ? " !" : ""}`,
  );
}

/** A subscription since the start of process 1, of which it has two messages. */
function subscribed(isFar = false): Sender {
  const sender = new Sender("a");
  sender.isFar = isFar;
  add(sender.startAt(1, { index: 0, seq: 0 }, 0), 1, 2);
  expect(delivered(sender, 0)).toEqual(["1.1", "1.2"]);
  return sender;
}

/** A member reports that it holds the messages of a process up to this one. */
function know(sender: Sender, generation: number, seq: number): void {
  sender.log(generation, 0, { index: seq, seq })!.noteKnown(seq, seq);
}

test.each([
  { when: "a new process", isFar: false, tailMs: 3000 },
  { when: "a new process in another zone", isFar: true, tailMs: 8000 },
])("the messages of $when wait only while messages of the earlier process can be missing", (is) => {
  const heldFor = (change: (sender: Sender, log: SenderLog) => void) => {
    const sender = subscribed(is.isFar);
    const log = sender.log(2, 1000)!;
    change(sender, log);
    add(log, 1, 1);
    const until = Number.isFinite(sender.heldUntil(1000)) ? sender.heldUntil(1000) : 1000;
    if (until > 1000) expect(delivered(sender, until - 1)).toEqual([]);
    expect(delivered(sender, until)).toEqual([expect.stringMatching(/^2\.1.* !$/)]);
    expect(sender.heldUntil(until)).toBe(Number.POSITIVE_INFINITY);
    return until - 1000;
  };
  expect(heldFor((sender) => sender.onAsked(2, 900))).toBe(0);
  expect(heldFor((sender) => sender.onAsked(2, 1500))).toBe(500);
  // A member has not answered, or another one has more messages of the earlier process.
  expect(heldFor(() => {})).toBe(is.tailMs);
  const lacksOne = (sender: Sender) => {
    sender.onAsked(2, 900);
    know(sender, 1, 3);
  };
  expect(heldFor(lacksOne)).toBe(is.tailMs);
  // While this node paused, it could not read the answers.
  expect(heldFor((_, log) => log.reception.notePause(700))).toBe(700 + is.tailMs);
});

test("messages count as missed once, whether a gap or the end of a process has swallowed them", () => {
  const sender = subscribed();
  const log = sender.log(1, 0)!;
  log.skipTo({ index: 4, seq: 4 }, 0);
  add(log, 5, 5);
  know(sender, 1, 7);
  add(sender.log(2, 0), 1, 2);
  expect(delivered(sender, 9000)).toEqual(["1.5 -2", "2.1 -2 !", "2.2"]);
  // A late report of yet another message of a process that is over.
  know(sender, 1, 8);
  add(sender.log(2, 0), 3, 4);
  expect(delivered(sender, 9000)).toEqual(["2.3 -1", "2.4"]);
  // A process that no member has told of before.
  know(sender, 0, 3);
  add(sender.log(2, 0), 5, 5);
  expect(delivered(sender, 9000)).toEqual(["2.5"]);
});

test("the ordinal counts delivered and missed messages since the subscription began", () => {
  const sender = new Sender("a");
  const log = sender.startAt(1, { index: 3, seq: 3 }, 0);
  const ordinals: number[] = [];
  const deliver = () => sender.deliver(0, retention, "x", ({ ordinal }) => void ordinals.push(ordinal));
  add(log, 4, 4);
  deliver();
  log.skipTo({ index: 7, seq: 7 }, 0);
  add(log, 8, 9);
  deliver();
  expect(ordinals).toEqual([1, 5, 6]);
  sender.rewind({ index: 8, seq: 8 });
  deliver();
  expect(ordinals.at(-1)).toBe(1);
});

test("only the latest sixteen processes are kept", () => {
  const sender = new Sender("a");
  sender.startAt(1, { index: 0, seq: 0 }, 0);
  for (let generation = 2; generation <= 20; generation++) add(sender.log(generation, 0), 1, 1);
  expect(sender.logs.map(({ generation }) => generation)).toEqual(Array.from({ length: 16 }, (_, i) => i + 5));
  expect([sender.bytes, sender.isEmpty, sender.latest?.generation]).toEqual([16, false, 20]);
  delivered(sender, 9000);
  expect(sender.log(3, 9000, { index: 5, seq: 5 })).toBeUndefined();
});

test("the start in one process decides about later ones, and about earlier ones if it has published before", () => {
  const sender = new Sender("a");
  const certainty = (generation: number) => sender.log(generation, 0)?.start.certainty;
  expect([4, 6].map(certainty)).toEqual(["open", "open"]);
  sender.log(5, 0);
  sender.propose(5, { index: 2, seq: 2 }, "exact", 0);
  sender.includeAfter(5);
  expect([3, 4, 6, 7].map(certainty)).toEqual(["open", "open", "exact", "exact"]);
  know(sender, 4, 9);
  sender.excludeBefore(5, 0);
  expect([certainty(2), sender.find(4)!.last]).toEqual([undefined, 9]);
  add(sender.find(5), 3, 3);
  expect(delivered(sender, 0)).toEqual(["5.3"]);
});

test("a subscription that began earlier than was estimated gets the earlier messages, or counts them as missed", () => {
  const correct = (isUnread: boolean) => {
    const sender = new Sender("a");
    sender.log(1, 0);
    add(sender.propose(1, { index: 4, seq: 4 }, "estimated", 0), 5, 5);
    if (!isUnread) expect(delivered(sender, 0)).toEqual(["1.5"]);
    sender.propose(1, { index: 2, seq: 2 }, "exact", 0);
    // An exact start is final.
    expect(sender.propose(1, { index: 0, seq: 0 }, "exact", 0)).toBeUndefined();
    add(sender.find(1), 3, 6);
    return delivered(sender, 0);
  };
  expect([correct(true), correct(false)]).toEqual([["1.3", "1.4", "1.5", "1.6"], ["1.6 -2"]]);
});

test("a new subscription of a node that holds the messages already begins at a time or at a saved position", () => {
  const holding = () => {
    const sender = new Sender("a");
    add(sender.startAt(1, { index: 0, seq: 0 }, 0), 1, 3, 100);
    add(sender.log(2, 100), 1, 2, 200);
    delivered(sender, 9000);
    return sender;
  };
  const since = (time: number) => {
    const sender = holding();
    sender.seek(undefined, time, 9000);
    return delivered(sender, 9000);
  };
  expect([since(0), since(101), since(201)]).toEqual([["1.1", "1.2", "1.3", "2.1 !", "2.2"], ["2.1", "2.2"], []]);
  const after = (generation: number, seq: number) => {
    const sender = holding();
    sender.seek({ generation, index: seq, seq }, 0, 9000);
    return delivered(sender, 9000);
  };
  expect([after(1, 2), after(2, 1)]).toEqual([["1.3", "2.1 !", "2.2"], ["2.2"]]);
});

test("a new subscription that continues in an earlier process counts what it has missed of that", () => {
  const sender = new Sender("a");
  add(sender.startAt(2, { index: 0, seq: 0 }, 0), 1, 1);
  sender.seek({ generation: 1, index: 2, seq: 2 }, 0, 0);
  know(sender, 1, 4);
  expect(delivered(sender, 9000)).toEqual(["2.1 -2 !"]);
});

test("delivery continues where it was when the messages are requested again", () => {
  const sender = subscribed();
  sender.since = 50;
  const again = new Sender("a");
  again.resume(sender.place!);
  add(again.log(1, 0), 1, 4, 60);
  expect([delivered(again, 0), again.since]).toEqual([["1.3", "1.4"], 50]);
  // The log may exist already.
  const both = new Sender("a");
  add(both.startAt(1, { index: 0, seq: 0 }, 0), 1, 4);
  both.resume({ ...sender.place!, since: 0 });
  expect(delivered(both, 0)).toEqual(["1.3", "1.4"]);
});

test("messages from before the subscription are kept for others, but not delivered", () => {
  const sender = new Sender("a");
  sender.since = 100;
  const log = sender.startAt(1, { index: 0, seq: 0 }, 0);
  add(log, 1, 2, 99);
  add(log, 3, 3, 100);
  expect([delivered(sender, 100), sender.logAt(100)?.positionAt(100).last]).toEqual([["1.3"], 2]);
});

test.each([
  { publishedAt: 0, expected: "2.1 !" },
  { publishedAt: 200, expected: "2.1 -1 !" },
])("the front part of a message of $publishedAt ms counts only after the subscription", ({ publishedAt, expected }) => {
  const sender = new Sender("a");
  sender.since = 100;
  sender.startAt(1, { index: 0, seq: 0 }, 0).add(1, { seq: 1, isEnd: false, bytes: Uint8Array.of(1) }, publishedAt);
  add(sender.log(2, 300), 1, 1, 300);
  expect(delivered(sender, 20_000)).toEqual([expected]);
});

test.each([
  { age: "before", at: 0, expected: "1.3 -1" },
  { age: "after", at: 2000, expected: "1.3 -2" },
])("a skipped gap cuts a message from $age the start of the subscription: $expected", ({ at, expected }) => {
  const sender = new Sender("a");
  const log = sender.startAt(1, { index: 0, seq: 0 }, 2000);
  sender.excludeUntil(1000);
  log.add(1, { seq: 1, isEnd: false, bytes: Uint8Array.of(1) }, at);
  log.add(4, { seq: 3, isEnd: true, bytes: Uint8Array.of(3) }, 2000);
  log.reception.openGap(1, { to: { index: 3, seq: 2 }, isOffered: true, waitMs: 1000 }, 2000);
  sender.skipGaps(3000);
  expect(delivered(sender, 3000)).toEqual([expected]);
});

test.each([
  { what: "old records", publishedAt: 50, missed: undefined },
  { what: "new records", publishedAt: 150, missed: 12 },
  { what: "no records", publishedAt: undefined, missed: 12 },
])("a passed process is counted when its dates are known or overdue: $what", ({ publishedAt, missed }) => {
  const sender = new Sender("a");
  sender.since = 100;
  const passed = sender.startAt(1, { index: 0, seq: 0 }, 100);
  add(sender.log(2, 200), 1, 1, 200);
  expect(delivered(sender, 20_000)).toEqual(["2.1 !"]);
  passed.reception.behindSince = 20_000;
  passed.noteKnown(12, 12);
  expect(sender.takeLoss("x", 20_000)).toBeUndefined();
  if (publishedAt !== undefined) add(passed, 9, 12, publishedAt);
  expect(sender.takeLoss("x", sender.countsAt(20_000))?.missed).toBe(missed);
});
