/** Announcements of subscriptions. */
import { expect, test } from "vitest";
import { decodeListMessage, encodeListMessage, isListMessage, type List } from "./peers/list-messages.ts";
import { decodeChannelMessage, encodeRun } from "./peers/messages.ts";
import { type Node, Pool, texts, value } from "./testing/channel-pool.ts";

test("a restarted subscriber whose list is late does not begin at the subscription of its earlier process", () => {
  const pool = new Pool(2);
  const [a, b] = pool.nodes as [Node, Node];
  const publish = (...all: string[]) => {
    for (const text of all) {
      a.machine.publish("x", value(text), pool.now);
      pool.run(200);
    }
  };
  b.machine.subscribe("x", pool.now);
  publish("1", "2", "3", "4");
  const handle = a.machine.handlePacket.bind(a.machine);
  a.machine.handlePacket = (from, bytes, now) => void (isListMessage(bytes) || handle(from, bytes, now));
  pool.start(b);
  b.received.length = 0;
  b.machine.subscribe("x", pool.now);
  pool.run(3500);
  publish("5");
  a.machine.handlePacket = handle;
  pool.run(10_000);
  expect(b.received.map(({ seq, missed }) => [seq, missed])).toEqual([[5, 0]]);
});

test("a steady stream does not put off the repetition of a lost message", () => {
  const pool = new Pool(2);
  const [a, b] = pool.nodes as [Node, Node];
  b.machine.subscribe("x", pool.now);
  for (let i = 0; i < 40; i++) {
    if (i === 10) a.mute.add(b);
    a.machine.publish("x", value(`${i}`), pool.now);
    pool.run(20);
    a.mute.clear();
  }
  expect(b.received).toHaveLength(40);
});

test("a member that has missed forgotten changes reads the whole list again", () => {
  const pool = new Pool(2);
  const [a, b] = pool.nodes as [Node, Node];
  a.machine.publish("other", value("1"), pool.now);
  for (const name of ["ends", "stays"]) b.machine.subscribe(name, pool.now);
  pool.run(100);
  pool.split(a);
  for (const name of ["ends", ...Array.from({ length: 100 }, (_, i) => `${i}`)]) {
    b.machine.subscribe(name, pool.now);
    b.machine.unsubscribe(name, pool.now);
  }
  pool.run(100);
  pool.split();
  expect(a.machine.listeners("ends")).toBeUndefined();
  pool.run(1000);
  expect([a.machine.listeners("ends"), a.machine.listeners("stays")]).toEqual([[], [b.name]]);
});

test("a member that uses no channel sends one packet for many subscriptions, and sets no timer", () => {
  const pool = new Pool(2);
  const [a, b] = pool.nodes as [Node, Node];
  for (let i = 0; i < 500; i++) a.machine.subscribe(`${i}`, pool.now);
  pool.run(10_000);
  expect([pool.packets, a.isReady, b.machine.nextDeadline()]).toEqual([2, true, Infinity]);
});

test("a sender that raises its generation repeats nothing for a subscriber that has had its messages", () => {
  const pool = new Pool(3);
  const [a, b, c] = pool.nodes as [Node, Node, Node];
  const restart = (generation: number) => {
    pool.stop(a);
    a.generation = generation;
    pool.start(a);
    pool.run(100);
  };
  restart(99);
  b.machine.subscribe("x", pool.now);
  pool.run(100);
  restart(5);
  c.machine.subscribe("x", pool.now);
  pool.run(100);
  a.machine.publish("x", value("1"), pool.now);
  pool.run(5000);
  expect([texts(b), texts(c)]).toEqual([["1"], ["1"]]);
});

test("a list or a run that is cut off is malformed", () => {
  const batch = { generation: 1, latest: 2, base: 0, upTo: 2, sentAt: 5, floor: 0 };
  const changes = [1, 2].map((version) => ({ channel: "x", version, ageMs: version === 1 ? 7 : undefined }));
  const list: List = { type: "list", ...batch, has: [3, 4], changes };
  const records = [1, 2].map((seq) => ({ seq, isEnd: true, bytes: value("text") }));
  const head = { channel: "x", sender: "a", generation: 1, first: 1, index: 1, segment: undefined, reply: true };
  const run = { type: "data", ...head, records, isRun: true } as const;
  const dated = { ...run, records: [{ ...records[0]!, ageMs: 700 }, records[1]!], datedAt: 9000, datedBy: 4 };
  for (const [message, bytes, decode] of [
    [dated, Uint8Array.from(Buffer.concat(encodeRun(dated, 4))), decodeChannelMessage],
    [list, encodeListMessage(list), decodeListMessage],
  ] as const) {
    expect(decode(bytes)).toEqual(message);
    for (let end = 0; end < bytes.length; end++) expect(decode(bytes.subarray(0, end))).toBeUndefined();
  }
});

test("a late packet of an ended process does not end the subscription of the next one", () => {
  const pool = new Pool(2);
  const [a, b] = pool.nodes as [Node, Node];
  a.machine.publish("other", value("1"), pool.now);
  pool.stop(b);
  pool.start(b);
  b.machine.subscribe("x", pool.now);
  pool.run(100);
  const batch = { generation: 1, latest: 0, base: 0, upTo: 0, sentAt: 0, of: 1, opens: 1 };
  a.machine.handlePacket(b.name, encodeListMessage({ type: "listed", ...batch, starts: [] }), pool.now);
  expect(a.machine.listeners("x")).toEqual([b.name]);
});
