/** A client of the agent's HTTP API, for Node.js and browsers. Needs nothing but `fetch`. `hearsay/client` adds the types of the routes. */
import { accountToken } from "./account-token.ts";
import { eventBlocks } from "./event-blocks.ts";

/** Options of `createClient`. */
export interface ClientOptions {
  /** Token of the agent: its setting `http_token`. Default in Node.js, for a loopback address: the account's token. */
  readonly token?: string;
}

interface UntypedClient {
  request(route: string, input?: AnyInput): Promise<unknown>;
  stream(route: string, input?: AnyInput): AsyncIterable<AnyEvent>;
}

interface AnyEvent {
  readonly event: string;
  readonly data: unknown;
  readonly id?: string;
}

/** An answer of the agent with an error. */
export class ApiError extends Error {
  /** The class name. */
  override readonly name = "ApiError";
  /** Does not change between releases. */
  readonly code: string;
  /** HTTP status. 0 for an error that ended a stream. */
  readonly status: number;

  constructor(status: number, { code, message }: { readonly code: string; readonly message: string }) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** Delay before a lost stream connects again. It doubles with each failure up to the second value: ms. */
const RETRY_MS = 500;
const MAX_RETRY_MS = 15_000;

interface AnyInput {
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

const inputNames = ["params", "query", "body", "signal"];

/** The client also runs in browsers, so it cannot use the checks of a node. No message quotes a value, which may be the token. */
function refuseUnknown(method: string, options: object, known: readonly string[]): void {
  const form = `the last argument of ${method}() is { ${known.join(", ")} }`;
  if (typeof options !== "object" || options === null) throw new TypeError(`options must be an object; ${form}`);
  const [name] = Object.entries(options).find(([name, value]) => value !== undefined && !known.includes(name)) ?? [];
  if (name !== undefined) throw new TypeError(`unknown option ${name}; ${form}`);
}

/** @param url of the agent, such as `http://127.0.0.1:7374` */
export function createClient(url: string, options: ClientOptions = {}): UntypedClient {
  refuseUnknown("createClient", options, ["token"]);
  let { token } = options;
  const send = (route: string, input: AnyInput, headers: Record<string, string> = {}) => {
    // The agent may create the account's secret after this client.
    token ??= accountToken(url);
    return sendRequest(url, token, route, input, headers);
  };
  return {
    async request(route, input = {}) {
      refuseUnknown("request", input, inputNames);
      const response = await send(route, input);
      if (response.status === 204) return undefined;
      const type = response.headers.get("content-type") ?? "";
      if (type.includes("octet-stream")) return response.blob();
      return type.includes("json") ? response.json() : response.text();
    },
    stream(route, input = {}, ...ignored: unknown[]) {
      if ([input, ...ignored].some((value) => typeof value === "function"))
        throw new TypeError("stream() takes no listener; read the result with for await");
      refuseUnknown("stream", input, inputNames);
      return streamEvents(send, route, input);
    },
  };
}

type Send = (route: string, input: AnyInput, headers?: Record<string, string>) => Promise<Response>;

/** @throws ApiError */
async function sendRequest(
  url: string,
  token: string | undefined,
  route: string,
  { params = {}, query = {}, body, signal }: AnyInput,
  headers: Record<string, string>,
): Promise<Response> {
  const [method = "", path = ""] = route.split(" ");
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const each of Array.isArray(value) ? value : [value])
      if (each !== undefined) search.append(name, String(each));
  }
  const target = path.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(params[name] ?? ""));
  const isJson = body !== undefined && !isContent(body);
  const response = await fetch(`${url.replace(/\/$/, "")}${target}${search.size > 0 ? `?${search}` : ""}`, {
    method,
    headers: {
      ...headers,
      ...(token && { authorization: `Bearer ${token}` }),
      ...(isJson && { "content-type": "application/json" }),
    },
    ...(isJson && { body: JSON.stringify(body) }),
    ...(isContent(body) && { body: body as Blob, duplex: "half" as const }),
    ...(signal && { signal }),
  });
  if (response.ok) return response;
  const text = await response.text();
  let problem = { code: "NOT_AN_AGENT", message: `${url} answered ${response.status}: ${text.slice(0, 200)}` };
  try {
    problem = { ...problem, ...JSON.parse(text) };
  } catch {
    // A proxy or another server has answered.
  }
  throw new ApiError(response.status, problem);
}

/** The body of every other route is a JSON object. */
function isContent(body: unknown): boolean {
  if (typeof body !== "object" || body === null) return typeof body === "string";
  return (
    body instanceof Blob || body instanceof ArrayBuffer || ArrayBuffer.isView(body) || Symbol.asyncIterator in body
  );
}

async function* streamEvents(send: Send, route: string, input: AnyInput): AsyncGenerator<AnyEvent, void> {
  const { signal } = input;
  const isResumable = route.startsWith("GET ");
  let id: string | undefined;
  let wasOpen = false;
  let failures = 0;
  while (!signal?.aborted) {
    const connection = new AbortController();
    const end = () => connection.abort();
    signal?.addEventListener("abort", end);
    try {
      const headers = id === undefined ? {} : { "last-event-id": id };
      const { body } = await send(route, { ...input, signal: connection.signal }, headers);
      wasOpen = true;
      for await (const { event, data, id: newId = id } of eventBlocks(body!)) {
        failures = 0;
        id = newId;
        if (event === "problem") throw new ApiError(0, JSON.parse(data));
        if (event !== undefined && event !== "position")
          yield { event, data: JSON.parse(data), ...(id !== undefined && { id }) };
      }
      if (!isResumable || signal?.aborted) return;
    } catch (error) {
      if (signal?.aborted) return;
      const isLasting = error instanceof ApiError && error.status < 500;
      if (isLasting || !wasOpen || !isResumable) throw error;
    } finally {
      signal?.removeEventListener("abort", end);
      end();
    }
    await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** failures++), signal);
  }
}

/** Between half and all of this time, so that clients do not return at the same moment. Ends early if the signal aborts. */
function delay(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms * (0.5 + Math.random() / 2));
    signal?.addEventListener("abort", done);
  });
}
