/** Tests how a device on mains power answers other devices. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { type DevicePeer, type DeviceRequest, decodeFilesReply, decodeGreetingReply } from "../protocol/messages.ts";
import { PeerBook } from "../protocol/peer-book.ts";
import { deviceRequests } from "./device-requests.ts";

const always = { wokeAt: 0, awakeMs: 1000, periodMs: 1000 };
const peer = (port: number, schedule?: typeof always): DevicePeer => ({
  endpoint: { address: "10.0.0.1", port },
  schedule,
});

test("greetings, questions for files and for chunks", () => {
  const time = new FakeTime();
  const book = new PeerBook(new Rng(1));
  for (const port of [1, 2, 3]) book.onGateway(peer(port));
  const chunks: string[] = [];
  const files = {
    publications: { list: () => [] },
    now: () => time.now(),
    answer: (from: string) => void chunks.push(from),
  };
  const context = { book, time, schedule: { announced: always } };
  const onRequest = deviceRequests(context as never, { filesChecksum: 77 } as never, files as never);
  const ask = (port: number, request: DeviceRequest) => {
    let reply: Uint8Array | undefined;
    onRequest({
      from: { address: "10.0.0.9", port: 5000 },
      sender: { name: "d", port, schedule: always },
      request,
      answer: async (head) => {
        reply = head;
      },
    });
    return reply;
  };
  const greet = (port: number, peers: readonly DevicePeer[] = []) => {
    const request = { kind: "greeting", isHomeSilent: false, report: new Uint8Array(0), peers } as const;
    return decodeGreetingReply(ask(port, request)!, time.now())!;
  };

  const first = greet(0, [peer(21, always)]);
  expect([first.isGateway, first.isHome, first.files, first.orders.length]).toEqual([false, false, 77, 0]);
  // The two gateways that have answered last.
  expect(first.peers.map(({ endpoint }) => endpoint.port)).toEqual([3, 2]);
  expect(book.all().map(({ endpoint }) => endpoint.port)).toEqual([1, 2, 3, 21]);
  greet(80);
  expect(book.isAwake("10.0.0.9:80", time.now())).toBe(true);
  expect(greet(0).peers).toHaveLength(4);
  expect(decodeFilesReply(ask(0, { kind: "files", name: "", version: "" })!)).toEqual({ files: 77, manifests: [] });
  for (const port of [0, 80]) ask(port, { kind: "chunk", isStarving: false, body: new Uint8Array(0) });
  expect(chunks).toEqual(["", "10.0.0.9:80"]);
});
