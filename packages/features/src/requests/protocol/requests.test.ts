/** The machine of requests beside a connection whose queue is full. */
import { Rng } from "@hearsay/core";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/capable-peers";
import { expect, test } from "vitest";
import { readMessage, requestHead } from "./messages.ts";
import { Requests } from "./requests.ts";

test("refusals wait for a full connection, and those beyond the limit are counted", () => {
  let isFull = true;
  const [sent, drops]: [unknown[], unknown[]] = [[], []];
  const send = (_: string, [head]: Uint8Array[]) => (isFull ? undefined : sent.push(readMessage(head!)!.kind));
  const drop = (reason: string) => drops.push(reason);
  const scope = { name: "b", revision: 4, rng: new Rng(1), peers: new CapablePeers(), connections: { send }, drop };
  const requests = new Requests(scope as never);
  requests.beginLeaving();
  for (let id = 0; id <= 32_768; id++) requests.onFrame({ name: "a" } as CapablePeer, requestHead(id, "x", 1000), 0);
  isFull = false;
  requests.onTurn(0);
  expect([sent.length, sent[0], drops, requests.isBusy]).toEqual([32_768, "leaving", ["queue-full"], false]);
});
