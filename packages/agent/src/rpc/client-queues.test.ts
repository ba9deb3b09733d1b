/** Records that wait for a slow client, with a connection that the test opens and closes. */
import { beforeEach, expect, test } from "vitest";
import type { AgentEvent } from "../agent-event.ts";
import { LogRingBuffer } from "../log/log-ring-buffer.ts";
import { EncodedBody } from "./messages/messages.ts";
import type { BackpressureWriter } from "./streams/backpressure-writer.ts";
import { ClientStreams } from "./streams/client-streams.ts";
import { EventFilter } from "./streams/event-filter.ts";

let isOpen: boolean;
let sent: number;
let overflows: string[];
let streams: ClientStreams;
beforeEach(() => {
  [isOpen, sent, overflows] = [false, 0, []];
  const record = () => isOpen && ++sent > 0;
  streams = new ClientStreams({ record } as unknown as BackpressureWriter, (what) => overflows.push(what));
});

const event: AgentEvent = {
  kind: "user",
  event: { name: "x", lTime: 1, coalesce: false, payload: new Uint8Array(0) },
};
/** An event of nearly 4 MiB, the limit of a connection. */
const large = () => new EncodedBody(new Uint8Array(4 * 1024 * 1024 - 100));
const all = EventFilter.parse("*")!;

test("a stopped stream frees the memory of its waiting records", () => {
  for (let seq = 1n; seq < 4n; seq++) {
    streams.open(seq, all);
    streams.notify(event, large);
    streams.stop(seq);
  }
  expect(overflows).toEqual([]);
  const log = new LogRingBuffer();
  for (let i = 0; i < 512; i++) log.add({ level: "INFO", text: "x".repeat(8000) });
  streams.openMonitor(4n, "INFO", log);
  streams.stop(4n);
  streams.open(5n, all);
  streams.notify(event, large);
  expect(overflows).toEqual([]);
  streams.notify(event, large);
  expect(overflows).toEqual(["stream"]);
});

test("waiting events and log lines are sent when the client reads again", () => {
  const log = new LogRingBuffer();
  streams.open(1n, all);
  streams.openMonitor(2n, "INFO", log);
  streams.notify(event, () => new EncodedBody(new Uint8Array(1)));
  log.add({ level: "INFO", text: "a line" });
  log.add({ level: "DEBUG", text: "below the level" });
  streams.flush();
  expect(sent).toBe(0);
  isOpen = true;
  streams.flush();
  expect(sent).toBe(2);
});
