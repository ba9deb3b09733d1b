/** The frames that a link hands out stay intact, although it reuses buffers and its driver frees what it has not lent. */
import { expect, test } from "vitest";
import { maxFrameBytes } from "../model/contract.ts";
import { FrameQueue, QueuedFrame } from "./frame-queue.ts";
import { IncomingBudget } from "./incoming-budget.ts";
import { batchBytes, Link, type LinkHost } from "./link.ts";

test.each([1000, 65_536, batchBytes])("with reads of %i bytes", (readBytes) => {
  const received: Uint8Array[] = [];
  const host = {
    codec: {},
    onItem: (_link: Link, _kind: number, content: Uint8Array) => received.push(content) > 0,
    budget: new IncomingBudget(maxFrameBytes),
  };
  const [nonce, endpoint] = [new Uint8Array(12), { address: "10.0.0.1", port: 1 }];
  const [writer, reader] = [1, 2].map(
    (id) => new Link(host as unknown as LinkHost, id, "peer", endpoint, nonce, nonce),
  );
  const sent: Uint8Array[] = [];
  for (const lengths of [[600_000], [50_000, 50_000, 50_000], [600_000], [10], [10, 600_000], [600_000]]) {
    const queue = new FrameQueue();
    for (const length of lengths) {
      sent.push(new Uint8Array(length).fill(sent.length + 1));
      queue.push(new QueuedFrame([sent.at(-1)!]));
    }
    const out = new Uint8Array(batchBytes);
    for (let end = 0; (end = writer!.fill(out, queue)) > 0; ) {
      const length = writer!.seal(out, end);
      for (let at = 0; at < length; at += readBytes) {
        const chunk = out.slice(at, Math.min(length, at + readBytes));
        reader!.read(chunk);
        if (!reader!.hasLentChunk) chunk.fill(0);
      }
    }
  }
  expect(received.map((frame, i) => Buffer.compare(frame, sent[i]!))).toEqual(sent.map(() => 0));
});

test.each([
  ["batch", Uint8Array.of(0, 3, 255, 0, 7)],
  ["large frame", Uint8Array.of(0, 0, 0, 9, 1, 64, 0, 0, 2, 0, 0, 1, 7)],
])("an announced %s takes memory only for the bytes that have arrived", (_, bytes) => {
  const host = { codec: {}, budget: new IncomingBudget(maxFrameBytes) } as LinkHost;
  const [nonce, endpoint] = [new Uint8Array(12), { address: "10.0.0.1", port: 1 }];
  const links = Array.from({ length: 500 }, (_, id) => new Link(host, id, "peer", endpoint, nonce, nonce));
  const before = process.memoryUsage().arrayBuffers;
  for (const link of links) link.read(bytes);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1_000_000);
  expect(links.every(({ isReceiving }) => isReceiving)).toBe(true);
});
