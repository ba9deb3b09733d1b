/** The limits and the ends of requests over a connection, with peers that the test plays. */
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { expect, test } from "vitest";
import { type FileStreamEvent, FileStreams } from "./extension.ts";
import { encodeRequest } from "./messages.ts";

const [request, reply, ack] = [0, 1, 2];
const bodyOf = (wants: "chunk" | "hashes", haveBytes = 1) =>
  encodeRequest({ root: new Uint8Array(32), wants, chunk: 0, have: new Uint8Array(haveBytes) });
const chunk = new Uint8Array(1024 * 1024);

function stand(serves = true) {
  const sent: { text: string; length: number; isSent: boolean; isCancelled: boolean; cancel(): void }[] = [];
  const notes: string[] = [];
  const accepted: number[] = [];
  const connections = {
    reaches: (peer: string) => peer !== "old",
    queuedBytes: () => sent.reduce((sum, one) => sum + (one.isSent ? 0 : one.length), 0),
    send(to: string, [head, ...parts]: Uint8Array[]) {
      const length = parts.reduce((sum, part) => sum + part.length, 0);
      const text = `${to} ${["request", "reply", "ack"][head![1]!]} ${head![5]}: ${length}`;
      const frame = { text, length, isSent: false, isCancelled: false, cancel: () => void (frame.isCancelled = true) };
      sent.push(frame);
      return frame;
    },
  };
  const emit = ({ type, id, body }: FileStreamEvent) =>
    type === "file-request" ? accepted.push(id) : notes.push(`reply ${id}: ${body}`);
  const peers = { find: () => ({ alive: true, can: "f" }) };
  const scope = { connections, emit, peers, now: 0, open: () => -1 };
  const files = new FileStreams(scope as never, serves);
  const receive = (name: string, kind: number, number: number, body: Iterable<number> = []) =>
    files.onFrame({ name } as CapablePeer, Uint8Array.of(0xf1, kind, 0, 0, 0, number, ...body));
  const ask = (name: string, number: number) => receive(name, request, number, bodyOf("chunk"));
  const answer = (id = accepted.at(-1)!) =>
    files.answer(id, Uint8Array.of(1), chunk, (isWritten) => void notes.push(`end ${id}: ${isWritten}`));
  return { accepted, answer, ask, files, notes, receive, scope, sent, texts: () => sent.map(({ text }) => text) };
}

test("streams carry the hashes, and the chunks of a peer without a connection", () => {
  const { files, sent } = stand();
  const ids = [files.request("a", bodyOf("hashes"), 1000), files.request("old", bodyOf("chunk"), 1000)];
  expect([ids, sent]).toEqual([[-1, -1], []]);
});

test("a request ends once: by the reply of its peer, a refusal, a lost connection, or its time limit", () => {
  const { files, notes, receive, texts } = stand();
  expect(["a", "a", "b", "a"].map((peer) => files.request(peer, bodyOf("chunk"), 1000))).toEqual([1, 2, 3, 4]);
  receive("b", reply, 1, [8]);
  receive("a", reply, 1, [9]);
  receive("a", reply, 2);
  files.onDisconnect("b");
  files.handleTimeout(999);
  expect([notes, files.nextDeadline()]).toEqual([["reply 1: 9", "reply 2: undefined", "reply 3: undefined"], 1000]);
  files.handleTimeout(1000);
  // A late reply is confirmed too, so that its upload ends.
  receive("a", reply, 4, [9]);
  expect([notes.slice(3), files.nextDeadline()]).toEqual([["reply 4: undefined"], Number.POSITIVE_INFINITY]);
  expect(texts().at(-1)).toBe("a ack 4: 0");
});

test("a peer's bytes extend the wait for its replies to at most ten time limits, and no other wait", () => {
  const { answer, ask, files, notes, scope } = stand();
  for (const peer of ["silent", "stopping", "talking"]) files.request(peer, bodyOf("chunk"), 30_000);
  ask("talking", 1);
  answer();
  const ends: string[] = [];
  for (; scope.now < 400_000; scope.now += 1000) {
    files.onReceiving("talking");
    if (scope.now <= 20_000) files.onReceiving("stopping");
    files.handleTimeout(scope.now);
    ends.push(...notes.splice(0).map((note) => `${scope.now / 1000} s, ${note}`));
  }
  expect(ends).toEqual([
    "30 s, reply 1: undefined",
    "30 s, end -4: false",
    "50 s, reply 2: undefined",
    "300 s, reply 3: undefined",
  ]);
});

test("an upload ends with its acknowledgement, and frees its buffer only if the reply was written", () => {
  const { answer, ask, notes, receive, sent } = stand();
  for (const number of [1, 2, 3, 3]) {
    ask("a", number);
    answer();
  }
  sent[0]!.isSent = true;
  receive("b", ack, 1);
  expect(notes).toEqual(["end -3: false"]);
  receive("a", ack, 1);
  receive("a", ack, 2);
  expect(notes.slice(1)).toEqual(["end -1: true", "end -2: false"]);
});

test("a peer that never reads holds 8 MiB of replies, for 30 s", () => {
  const { accepted, answer, ask, files, notes, sent, texts } = stand();
  for (let number = 0; number < 8; number++) {
    ask("a", number);
    answer();
  }
  ask("a", 8);
  files.handleTimeout(29_999);
  expect([accepted.length, texts().at(-1), notes]).toEqual([8, "a reply 8: 0", []]);
  files.handleTimeout(30_000);
  expect([notes.length, sent.filter(({ isCancelled }) => isCancelled).length]).toEqual([8, 8]);
});

test("512 requests wait for their answer, and a lost connection ends those of its peer", () => {
  const { accepted, answer, ask, files, notes, texts } = stand();
  for (let peer = 0; peer < 513; peer++) ask(`p${peer}`, 1);
  files.onDisconnect("p0");
  answer(accepted[0]);
  ask("p512", 2);
  expect([accepted.length, texts(), notes]).toEqual([513, ["p512 reply 1: 0"], ["end -1: undefined"]]);
});

test("a node that sends no files refuses, and malformed frames have no effect", () => {
  const { accepted, ask, files, receive, texts } = stand(false);
  expect([
    files.onFrame({ name: "a" } as CapablePeer, Uint8Array.of(0xf1, 0, 0)),
    receive("a", 3, 1),
    receive("a", request, 1, bodyOf("chunk", 9000)),
    receive("a", request, 1, bodyOf("hashes")),
    ask("a", 1),
  ]).toEqual([false, false, false, false, true]);
  expect([accepted, texts()]).toEqual([[], ["a reply 1: 0"]]);
});
