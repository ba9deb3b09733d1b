/** Writes server-sent events (HTML Living Standard, section 9.2) to one client, at the speed at which the client reads. */

import type { ServerResponse } from "node:http";
import { onAbort } from "@hearsay/node/api/on-abort";

/** Interval of the lines that keep proxies from closing an idle stream: ms. */
const KEEP_ALIVE_MS = 15_000;

export class EventStream {
  readonly #response: ServerResponse;
  readonly #signal: AbortSignal;
  readonly #keepAlive: NodeJS.Timeout;
  /**
   * The id with which a client would continue now. Sent with the headers and with each line that keeps the stream alive, so that a
   * client without events also has an id to continue with.
   */
  position: (() => string) | undefined;

  /** @param signal aborts when the client has disconnected or the server closes */
  constructor(response: ServerResponse, signal: AbortSignal) {
    this.#response = response;
    this.#signal = signal;
    this.#keepAlive = setInterval(() => {
      if (this.started && !response.writableNeedDrain && !response.writableEnded) response.write(this.#idleLine());
    }, KEEP_ALIVE_MS).unref();
  }

  get started(): boolean {
    return this.#response.headersSent;
  }

  /** Sends the headers, so that the client knows that the request has succeeded. Further calls have no effect. */
  open(): void {
    if (this.started || this.#signal.aborted) return;
    this.#response.writeHead(200, {
      "content-type": "text/event-stream",
      "cache-control": "no-store",
      "x-content-type-options": "nosniff",
      // The stream ends with its connection. Otherwise a client that keeps the connection would delay the end of the agent.
      connection: "close",
      // nginx would collect events before it passes them on.
      "x-accel-buffering": "no",
    });
    // The headers are the whole answer to HEAD. The end of the response aborts the route.
    if (this.#response.req.method === "HEAD") this.#response.end();
    else this.#response.write(this.#idleLine());
  }

  /**
   * A comment, or an id without an event. The npm package `eventsource` ignores an id without data, so an `EventSource` gets
   * the event `position`: it passes on only the events that have a listener. Other clients pass on every event, and many send the
   * same `Accept`. `Pragma` comes from the cache mode `no-store` of an `EventSource` (Fetch standard, HTTP-network-or-cache fetch).
   * The `fetch` of Bun and Deno omits that header.
   */
  #idleLine(): string {
    if (this.position === undefined) return ":\n\n";
    const { accept, pragma, "user-agent": client = "" } = this.#response.req.headers;
    const isEventSource = accept === "text/event-stream" && (pragma === "no-cache" || /^(Bun|Deno)\//.test(client));
    return isEventSource ? eventText("position", "{}", this.position()) : `id: ${this.position()}\n\n`;
  }

  /**
   * Sends one event. Resolves when the client can take the next one, or when the stream has ended.
   * @param data JSON, or a value that becomes JSON
   */
  send(event: string, data: unknown, id?: string): Promise<void> {
    return this.write(eventText(event, typeof data === "string" ? data : JSON.stringify(data), id));
  }

  /** As `send`, for events as text. */
  async write(text: string): Promise<void> {
    if (this.#signal.aborted) return;
    this.open();
    if (!this.#response.writableEnded && !this.#response.write(text)) await this.#drained();
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        this.#response.off("drain", done);
        stopListening();
        resolve();
      };
      this.#response.once("drain", done);
      const stopListening = onAbort(this.#signal, done);
      if (this.#signal.aborted) done();
    });
  }

  /** Ends the stream. If nothing was sent, leaves the response to the caller. */
  close(): void {
    clearInterval(this.#keepAlive);
    if (this.started) this.#response.end();
  }
}

/** @param data JSON */
export function eventText(event: string, data: string, id?: string): string {
  return `${id === undefined ? "" : `id: ${id}\n`}event: ${event}\ndata: ${data}\n\n`;
}
