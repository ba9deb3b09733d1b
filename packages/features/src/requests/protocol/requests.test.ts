/** The machine of requests beside a connection that is full, or not read yet. */
import { Rng } from "@hearsay/core";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { expect, test } from "vitest";
import { headOf, readMessage, requestHead } from "./messages.ts";
import { Requests } from "./requests.ts";

test("refusals wait for a full connection, and those beyond the limit are counted", () => {
  let isFull = true;
  const [sent, drops]: [unknown[], unknown[]] = [[], []];
  const send = (_: string, [head]: Uint8Array[]) => (isFull ? undefined : sent.push(readMessage(head!)!.kind));
  const drop = (reason: string) => drops.push(reason);
  const scope = { name: "b", rng: new Rng(1), peers: new CapablePeers(), connections: { send }, drop };
  const requests = new Requests(scope as never);
  requests.beginLeaving();
  for (let id = 0; id <= 32_768; id++) requests.onFrame({ name: "a" } as CapablePeer, requestHead(id, "x", 1000), 0);
  isFull = false;
  requests.onTurn(0);
  expect([sent.length, sent[0], drops, requests.usesConnection("a")]).toEqual([
    32_768,
    "leaving",
    ["queue-full"],
    false,
  ]);
});

test.each([
  { turns: 1, isReceiving: false, outcome: "replied" },
  { turns: 2, isReceiving: false, outcome: "timed-out" },
  { turns: 15, isReceiving: true, outcome: "replied" },
  { turns: 16, isReceiving: true, outcome: "timed-out" },
])("a reply that is read $turns turns after its time limit: $outcome", ({ turns, isReceiving, outcome }) => {
  let [id, wantsTurn] = [0, false];
  const connections = {
    supports: () => true,
    isReceiving: () => isReceiving,
    requestTurn: () => (wantsTurn = true),
    send: (_: string, [head]: Uint8Array[]) => (id = readMessage(head!)!.id) && { isSent: true, cancel() {} },
  };
  const requests = new Requests({ name: "a", rng: new Rng(1), connections, emit() {} } as never);
  requests.carryOut(["call", 1, new Uint8Array(0), "b", "x", 100], 0);
  requests.handleTimeout(5000);
  for (let turn = 0; turn < turns; turn++) {
    expect(wantsTurn).toBe(true);
    wantsTurn = false;
    requests.onTurn(5000);
  }
  requests.onFrame({ name: "b" } as CapablePeer, headOf("replied", id), 5000);
  expect(requests.takeNotices().map((notice) => notice[3])).toEqual([outcome]);
});
