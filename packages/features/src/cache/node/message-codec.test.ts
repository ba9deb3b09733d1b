/** The bytes of each kind of message and reply. The previous release must read them, too. */
import { expect, test } from "vitest";
import { packMessage, packReply, readMessage, readReply } from "./message-codec.ts";
import type { Message, Operation, Reply, Result } from "./messages.ts";

function frame(json: string, values = ""): Buffer {
  const head = Buffer.alloc(4);
  head.writeUInt32BE(json.length);
  return Buffer.concat([head, Buffer.from(json + values)]);
}

const run = (operation: Operation): Message => ({ kind: "run", operations: [operation] });
const ran = (result: Result): Reply => ({ kind: "run", tableVersion: 9, results: [{ ...result, tableVersion: 9 }] });
const get = run({ verb: "get", key: "k" });
const claim = run({ verb: "claim", key: "k" });
const set = run({ verb: "set", key: "k", version: 7, ttl: 50, value: "abc" });
const lateDelete = run({ verb: "delete", key: "k", sparedMs: 7 });
const rollCall: Message = { kind: "roll-call", failed: ["b"], reached: 2 };
const move: Message = { kind: "move", entries: [["k", 50, 3, 0, "abc"]], sentAt: 8 };
const clear: Message = { kind: "clear", prefix: "p", view: "v", sparedMs: 7 };

test.each<[json: string, values: string, Message]>([
  ['["run",[["get","k"]]]', "", get],
  ['["run",[["claim","k"]]]', "", claim],
  ['["run",[["set","k",7,50,3]]]', "abc", set],
  ['["run",[["delete","k"]]]', "", run({ verb: "delete", key: "k", sparedMs: 0 })],
  ['["run",[["delete","k",7,0,null]]]', "", lateDelete],
  ['["run",[["renew","k",7,0,null]]]', "", run({ verb: "renew", key: "k", lease: 7 })],
  ['["run",[["fill","k",7,50,null]]]', "", run({ verb: "fill", key: "k", lease: 7, ttl: 50, value: undefined })],
  ['["run",[],["b"],2]', "", rollCall],
  ['["move",[["k",50,3,0,3]],8]', "abc", move],
  ['["clear",[],"p","v",7]', "", clear],
])("the request %s", (json, values, message) => {
  expect(packMessage(message)).toEqual(frame(json, values));
  expect(readMessage(frame(json, values))).toEqual(message);
});

test.each<[json: string, values: string, Message, Reply]>([
  ['[9,[["hit",0,3]]]', "abc", get, ran({ outcome: "hit", value: "abc" })],
  ['[9,[["again"]]]', "", get, ran({ outcome: "again" })],
  ['[9,[["loading",7,null]]]', "", claim, ran({ outcome: "loading", lease: 7 })],
  ['[9,[["miss",8,null]]]', "", set, ran({ outcome: "miss", newVersion: 8 })],
  ['[9,[["conflict",8,null]]]', "", set, ran({ outcome: "conflict", currentVersion: 8 })],
  ['[9,[["hit",6,null]]]', "", lateDelete, ran({ outcome: "hit", formerVersion: 6 })],
  ["[9,[]]", "", rollCall, { kind: "roll-call", tableVersion: 9, answer: "no-option" }],
  ['[0,[["again"]]]', "", rollCall, { kind: "roll-call", tableVersion: 0, answer: "refused" }],
  [
    '[9,[["granted",2,1]]]',
    "s",
    rollCall,
    { kind: "roll-call", tableVersion: 9, answer: { agrees: true, limit: 2, seats: "s" } },
  ],
  [
    '[9,[["conflict",0,1]]]',
    "s",
    rollCall,
    { kind: "roll-call", tableVersion: 9, answer: { agrees: false, limit: 0, seats: "s" } },
  ],
  [
    '[8,[["hit"],["miss"],["again"]]]',
    "",
    move,
    { kind: "move", clock: 8, adoptions: ["adopted", "refused", "again"] },
  ],
  ['[9,[["hit"]]]', "", clear, { kind: "clear", tableVersion: 9, isDone: true }],
  ['[0,[["again"]]]', "", clear, { kind: "clear", tableVersion: 0, isDone: false }],
])("the reply %s", (json, values, message, reply) => {
  expect(packReply(reply)).toEqual(frame(json, values));
  expect(readReply(frame(json, values), message)).toEqual(reply);
});

test.each(['["run",[],["b"]]', '["clear",[],"p","v"]'])("the request %s lacks a field, and is malformed", (json) => {
  expect(() => readMessage(frame(json))).toThrow("received a malformed cache message");
});

test.each([get, move])("a reply without rows to a $kind with rows is malformed", (message) => {
  expect(() => readReply(frame("[9,[]]"), message)).toThrow("received a malformed cache message");
});
