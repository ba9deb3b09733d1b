/** The machine of requests beside a connection whose queue is full. */
import { Rng } from "@hearsay/core";
import type { CapablePeer } from "@hearsay/mesh/capable-peers";
import { expect, test } from "vitest";
import { readMessage, requestHead } from "./messages.ts";
import { Requests } from "./requests.ts";

test("refusals wait for a full connection, and those beyond the limit are counted", () => {
  let isFull = true;
  const [sent, drops]: [unknown[], unknown[]] = [[], []];
  const send = (_: string, [head]: Uint8Array[]) => (isFull ? undefined : sent.push(readMessage(head!)!.kind));
  const scope = { name: "b", rng: new Rng(1), connections: { send }, drop: (reason: string) => drops.push(reason) };
  const requests = new Requests(scope as never);
  requests.isLeaving = true;
  for (let id = 0; id <= 32_768; id++) requests.onFrame({ name: "a" } as CapablePeer, requestHead(id, "x", 1000), 0);
  isFull = false;
  requests.onTurn(0);
  expect([sent.length, sent[0], drops, requests.isBusy]).toEqual([32_768, "leaving", ["queue-full"], false]);
});
