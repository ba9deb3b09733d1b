/** The messages of one sender's processes: their order, and what counts as missed. */
import { expect, test } from "vitest";
import type { Feed, Retention } from "./feed.ts";
import { Sender } from "./sender.ts";
import type { ReceivedMessage } from "./types.ts";

const retention: Retention = { maxMessages: 1000, maxBytes: 1e6, maxAgeMs: 1e9 };

function add(feed: Feed | undefined, from: number, to: number, now = 0): void {
  for (let seq = from; seq <= to; seq++) feed!.add(seq, { seq, isEnd: true, bytes: Uint8Array.of(seq) }, now);
}

/** What is delivered at a time: process and number of each message, then the number of missed ones, and "!" for a new process. */
function delivered(sender: Sender, now: number, answeredAt = Number.NEGATIVE_INFINITY): string[] {
  const messages: Omit<ReceivedMessage, "channel">[] = [];
  sender.deliver(now, answeredAt, retention, "x", (message) => messages.push(message));
  return messages.map(
    ({ generation, seq, missed, restarted }) =>
      `${generation}.${seq}${missed > 0 ? ` -${missed}` : ""}${restarted ? " !" : ""}`,
  );
}

/** A subscription since the begin of process 1, of which it has two messages. */
function subscribed(isFar = false): Sender {
  const sender = new Sender("a");
  sender.isFar = isFar;
  add(sender.startAt(1, { index: 0, seq: 0 }, 0, true), 1, 2);
  expect(delivered(sender, 0)).toEqual(["1.1", "1.2"]);
  return sender;
}

test.each([
  { when: "a new process", isFar: false, holdMs: 500, tailMs: 3000 },
  { when: "a new process in another zone", isFar: true, holdMs: 2000, tailMs: 8000 },
])("the messages of $when wait until other members had time to send those of the earlier one", (is) => {
  const heldFor = (answeredAt: number, change: (sender: Sender, feed: Feed) => void = () => {}) => {
    const sender = subscribed(is.isFar);
    const feed = sender.feed(2, 1000)!;
    change(sender, feed);
    add(feed, 1, 1);
    expect(delivered(sender, 1000, answeredAt)).toEqual([]);
    const until = sender.heldUntil(1000, answeredAt);
    expect(delivered(sender, until - 1, answeredAt)).toEqual([]);
    expect(delivered(sender, until, answeredAt)).toEqual([expect.stringMatching(/^2\.1.* !$/)]);
    expect(sender.heldUntil(until, answeredAt)).toBe(Number.POSITIVE_INFINITY);
    return until - 1000;
  };
  expect(heldFor(0)).toBe(is.holdMs);
  expect(heldFor(1100)).toBe(100 + is.holdMs);
  // A member has not answered, or another one has more messages of the earlier process.
  expect(heldFor(Number.POSITIVE_INFINITY)).toBe(is.tailMs);
  expect(heldFor(0, (sender) => sender.know(1, 3, 3, 1000))).toBe(is.tailMs);
  // While this node paused, it could not read the answers.
  expect(heldFor(0, (_, feed) => feed.notePause(700))).toBe(700 + is.holdMs);
});

test("messages count as missed once, whether a gap or the end of a process has swallowed them", () => {
  const sender = subscribed();
  const feed = sender.feed(1, 0)!;
  feed.skipTo(5, 0);
  add(feed, 5, 5);
  sender.know(1, 7, 7, 0);
  add(sender.feed(2, 0), 1, 2);
  expect(delivered(sender, 9000)).toEqual(["1.5 -2", "2.1 -2 !", "2.2"]);
  // A late report of yet another message of a process that is over.
  sender.know(1, 8, 8, 9000);
  add(sender.feed(2, 0), 3, 4);
  expect(delivered(sender, 9000)).toEqual(["2.3 -1", "2.4"]);
  // A process that no member has told of before.
  sender.know(0, 3, 3, 9000);
  add(sender.feed(2, 0), 5, 5);
  expect(delivered(sender, 9000)).toEqual(["2.5"]);
});

test("the ordinal counts delivered and missed messages since the subscription began", () => {
  const sender = new Sender("a");
  const feed = sender.startAt(1, { index: 3, seq: 3 }, 0, true);
  const ordinals: number[] = [];
  const deliver = () => sender.deliver(0, 0, retention, "x", ({ ordinal }) => void ordinals.push(ordinal));
  add(feed, 4, 4);
  deliver();
  feed.skipTo(8, 0);
  add(feed, 8, 9);
  deliver();
  expect(ordinals).toEqual([1, 5, 6]);
  sender.rewind({ index: 8, seq: 8 });
  deliver();
  expect(ordinals.at(-1)).toBe(1);
});

test("only the latest sixteen processes are kept", () => {
  const sender = new Sender("a");
  sender.startAt(1, { index: 0, seq: 0 }, 0, true);
  for (let generation = 2; generation <= 20; generation++) add(sender.feed(generation, 0), 1, 1);
  expect(sender.feeds.map(({ generation }) => generation)).toEqual(Array.from({ length: 16 }, (_, i) => i + 5));
  expect([sender.bytes, sender.isEmpty, sender.latest?.generation]).toEqual([16, false, 20]);
  delivered(sender, 9000);
  sender.know(3, 5, 5, 9000);
  expect(sender.find(3)).toBeUndefined();
});

test("a member is asked once about an earlier process of which it has messages", () => {
  const sender = new Sender("a");
  sender.startAt(5, { index: 0, seq: 0 }, 0, false);
  expect([5, 3, 3, 2, 4].map((generation) => sender.isDoubtful(generation))).toEqual([false, true, false, false, true]);
  const saved = new Sender("a");
  saved.startAt(5, { index: 0, seq: 0 }, 0, true);
  expect(saved.isDoubtful(4)).toBe(false);
});

test("a subscription that began earlier than was known gets the earlier messages, or counts them as missed", () => {
  const begin = (isUnread: boolean) => {
    const sender = new Sender("a");
    add(sender.startAt(2, { index: 0, seq: 0 }, 0, false), 1, 1);
    if (!isUnread) expect(delivered(sender, 0)).toEqual(["2.1"]);
    sender.know(1, 4, 4, 0);
    const needed = sender.beginBefore(1, { index: 2, seq: 2 }, false, 0);
    add(sender.feed(2, 0), 2, 2);
    return { sender, needed };
  };
  const early = begin(true);
  add(early.needed, 3, 4);
  expect(delivered(early.sender, 9000)).toEqual(["1.3", "1.4", "2.1 !", "2.2"]);
  const late = begin(false);
  expect(late.needed).toBeUndefined();
  expect(delivered(late.sender, 9000)).toEqual(["2.2 -2"]);
  // Where an earlier subscription ended is certain.
  const saved = new Sender("a");
  saved.startAt(2, { index: 0, seq: 0 }, 0, true);
  expect(saved.beginBefore(1, { index: 0, seq: 0 }, false, 0)).toBeUndefined();
});

test("a new subscription of a node that holds the messages already begins at a time or at a saved position", () => {
  const holding = () => {
    const sender = new Sender("a");
    add(sender.startAt(1, { index: 0, seq: 0 }, 0, true), 1, 3, 100);
    add(sender.feed(2, 100), 1, 2, 200);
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
  add(sender.startAt(2, { index: 0, seq: 0 }, 0, false), 1, 1);
  sender.seek({ generation: 1, index: 2, seq: 2 }, 0, 0);
  // The position is certain: no member is asked for an earlier one.
  expect([sender.isDoubtful(0), sender.beginBefore(0, { index: 0, seq: 0 }, false, 0)]).toEqual([false, undefined]);
  sender.know(1, 4, 4, 0);
  expect(delivered(sender, 9000)).toEqual(["2.1 -2 !"]);
});

test("delivery continues where it was when the messages are requested again", () => {
  const sender = subscribed();
  sender.since = 50;
  const again = new Sender("a");
  again.resume(sender.place!);
  add(again.feed(1, 0), 1, 4, 60);
  expect([delivered(again, 0), again.since]).toEqual([["1.3", "1.4"], 50]);
  // The feed may exist already.
  const both = new Sender("a");
  add(both.startAt(1, { index: 0, seq: 0 }, 0, true), 1, 4);
  both.resume({ ...sender.place!, since: 0 });
  expect(delivered(both, 0)).toEqual(["1.3", "1.4"]);
});

test("messages from before the subscription are kept for others, but not delivered", () => {
  const sender = new Sender("a");
  sender.since = 100;
  const feed = sender.startAt(1, { index: 0, seq: 0 }, 0, true);
  add(feed, 1, 2, 99);
  add(feed, 3, 3, 100);
  expect([delivered(sender, 100), sender.feedAt(100)?.positionAt(100).last]).toEqual([["1.3"], 2]);
});
