/** Requests to the HTTP API of the agent or program that serves this page. */
import { eventBlocks } from "@hearsay/agent/http/client/event-blocks";
import type { Poll } from "./poll.ts";

/** An answer with an error status, or no answer at all (status 0). */
export class ApiError extends Error {
  readonly status: number;
  /** Stable code of the API, such as `TOKEN_MISSING`. */
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** The error of a request that the page itself refuses to send. */
export const refusal = (reason: string): ApiError => new ApiError(400, "NOT_SENT", reason);

export interface ApiRequest {
  readonly method?: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** Sent as JSON. */
  readonly body?: object;
  readonly signal?: AbortSignal;
  /** For streams: the id of the last event that the page has seen. */
  readonly lastEventId?: string | undefined;
}

export interface ServerEvent {
  readonly id: string | undefined;
  /** Empty for an id without an event. */
  readonly type: string;
  readonly data: unknown;
}

const TOKEN_ITEM = "hearsay-token";
/** Tokens are printable ASCII. `fetch` fails for other characters as it does in an outage, and servers refuse longer headers. */
const POSSIBLE_TOKEN = /^[!-~]{0,8000}$/;
/** The browser removes these segments from a path (URL Standard, section 4.1), also if they are percent-encoded. */
const DOT_SEGMENT = /\/\.\.?(\/|\?|$)/;

export class Api {
  /** The agent's time minus the browser's time: ms. Up to a second too low. */
  clockOffsetMs = 0;
  /** Set if a program serves the page, instead of an agent. */
  readonly poll: Poll | undefined;

  constructor(poll?: Poll) {
    this.poll = poll;
  }

  /** Kept by the browser until its tab is closed. Empty: none. */
  get token(): string {
    return sessionStorage.getItem(TOKEN_ITEM) ?? "";
  }

  set token(token: string) {
    if (token === "") sessionStorage.removeItem(TOKEN_ITEM);
    else sessionStorage.setItem(TOKEN_ITEM, token.trim());
  }

  /** @param path relative to the page, so that a proxy may serve the agent below any path */
  async json<T>(path: string, request: ApiRequest = {}): Promise<T> {
    const response = await this.#fetch(path, request);
    const text = await response.text().catch(unreachable);
    if (text === "") return undefined as T;
    try {
      return JSON.parse(text) as T;
    } catch {
      // For example the login page of a proxy.
      throw new ApiError(response.status, "NO_JSON", "the response is not from a Hearsay agent");
    }
  }

  /** Resolves when the agent has accepted the request. */
  async stream(path: string, request: ApiRequest = {}): Promise<AsyncGenerator<ServerEvent>> {
    const { body } = await this.#fetch(path, request);
    if (body === null) throw new ApiError(0, "NO_BODY", "the agent sent an empty response");
    return serverEvents(body);
  }

  async #fetch(path: string, { method = "GET", body, signal, lastEventId }: ApiRequest): Promise<Response> {
    if (!POSSIBLE_TOKEN.test(this.token)) throw new ApiError(401, "TOKEN_WRONG", "the token is not valid");
    if (DOT_SEGMENT.test(path)) throw refusal('a browser cannot send the names "." and ".."; use the command line');
    const headers: Record<string, string> = {};
    if (this.token !== "") headers.authorization = `Bearer ${this.token}`;
    if (lastEventId !== undefined) headers["last-event-id"] = lastEventId;
    if (body !== undefined) headers["content-type"] = "application/json";
    const request = { method, headers, ...(body && { body: JSON.stringify(body) }), ...(signal && { signal }) };
    const response = await fetch(path, request).catch(unreachable);
    const date = Date.parse(response.headers.get("date") ?? "");
    if (!Number.isNaN(date)) this.clockOffsetMs = date - Date.now();
    if (response.ok) return response;
    const problem = (await response.json().catch(() => ({}))) as { code?: string; message?: string };
    throw new ApiError(
      response.status,
      problem.code ?? "",
      problem.message ?? `the agent responded with status ${response.status}`,
    );
  }
}

async function* serverEvents(body: ReadableStream<Uint8Array>): AsyncGenerator<ServerEvent> {
  try {
    for await (const { id, event, data } of eventBlocks(body)) {
      if (id !== undefined || event !== undefined) yield { id, type: event ?? "", data: JSON.parse(data || "null") };
    }
  } catch (error) {
    // A broken connection and a long silence only end the stream.
    if (error instanceof SyntaxError) throw error;
  }
}

function unreachable(): never {
  throw new ApiError(0, "UNREACHABLE", "the agent is not responding");
}
