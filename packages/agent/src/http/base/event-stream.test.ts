/** A stream of server-sent events, with a client that the test slows down. */
import { EventEmitter, getEventListeners } from "node:events";
import type { ServerResponse } from "node:http";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { EventStream } from "./event-stream.ts";

class Client extends EventEmitter {
  readonly req = { method: "GET", headers: {} };
  headersSent = false;
  writableNeedDrain = false;
  isEnded = false;
  text = "";
  writeHead(): void {
    this.headersSent = true;
  }
  write(text: string): boolean {
    this.text += text;
    return !this.writableNeedDrain;
  }
  end(): void {
    this.isEnded = true;
  }
}

let client: Client;
let gone: AbortController;
let stream: EventStream;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  client = new Client();
  gone = new AbortController();
  stream = new EventStream(client as unknown as ServerResponse, gone.signal);
});
afterEach(() => vi.useRealTimers());

test("an event is sent when the client has read the one before it; waiting leaves no listeners", async () => {
  client.writableNeedDrain = true;
  let isSent = false;
  const sent = stream.send("user-event", { name: "a" }, "r-1").then(() => (isSent = true));
  await new Promise(setImmediate);
  expect([isSent, client.text]).toEqual([false, ':\n\nid: r-1\nevent: user-event\ndata: {"name":"a"}\n\n']);
  // No line that keeps the stream alive is written for a client that does not read.
  vi.advanceTimersByTime(60_000);
  expect(client.text).toMatch(/"a"\}\n\n$/);
  client.emit("drain");
  await sent;
  expect([client.listenerCount("drain"), getEventListeners(gone.signal, "abort")]).toEqual([0, []]);
});

test("after a disconnect, `send` resolves and writes nothing more", async () => {
  client.writableNeedDrain = true;
  const sent = stream.send("a", 1);
  gone.abort();
  await sent;
  expect(client.listenerCount("drain")).toBe(0);
  const { text } = client;
  await stream.send("b", 2);
  expect(client.text).toBe(text);
});

test("`close` ends the response of a stream that has started, and leaves another response as it is", () => {
  stream.close();
  expect([client.isEnded, client.text, vi.getTimerCount()]).toEqual([false, "", 0]);
  const begun = new EventStream(client as unknown as ServerResponse, gone.signal);
  begun.open();
  begun.open();
  begun.close();
  expect([client.isEnded, client.text, vi.getTimerCount()]).toEqual([true, ":\n\n", 0]);
});
