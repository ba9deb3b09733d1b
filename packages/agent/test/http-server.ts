/** An HTTP server for a node of a test pool. Each answer and each event is compared with the schema of its route. */

import type { HearsayNode } from "hearsay";
import * as v from "valibot";
import { expect } from "vitest";
import { problemSchema } from "../src/http/base/problem.ts";
import type { Route } from "../src/http/base/route.ts";
import { Router } from "../src/http/router.ts";
import { HttpServer } from "../src/http/server.ts";
import { TestHost } from "./host.ts";
import type { AgentPool, MemberOptions } from "./pool.ts";
import { recording } from "./recording.ts";
import { ROUTES } from "./routes.ts";

export const TOKEN = "sesame";
export const METRICS_TOKEN = "only-metrics";

const router = new Router(ROUTES);

interface Request {
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

export interface StreamedEvent {
  readonly id?: string;
  readonly event: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests compare it with what they expect
  readonly data: any;
}

export class HttpTest implements AsyncDisposable {
  readonly pool: AgentPool;
  readonly node: HearsayNode;
  readonly host: TestHost;
  readonly server: HttpServer;

  private constructor(host: TestHost, server: HttpServer) {
    this.pool = host.pool;
    this.node = host.node;
    this.host = host;
    this.server = server;
  }

  /** A server with a token, for the first of `members`. `calls` gets the calls of the agent and its node. */
  static async start({
    members = ["a"] as readonly MemberOptions[],
    idleTimeoutMs = 60_000,
    maxConnections = 1000,
    calls = [] as string[],
  } = {}): Promise<HttpTest> {
    const host = await TestHost.start(...members);
    const options = {
      host: "127.0.0.1",
      port: 0,
      token: TOKEN,
      metricsToken: METRICS_TOKEN,
      idleTimeoutMs,
      maxConnections,
    };
    return new HttpTest(host, await HttpServer.listen(recording(host, calls), options));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.server.close();
  }

  /** @param route method and path, such as `GET /v1/members` */
  async ask(route: string, request: Request = {}) {
    const response = await this.#send(route, request);
    const text = await response.text();
    const body = text === "" ? undefined : JSON.parse(text);
    if (!response.ok) expectForm(problemSchema, body);
    else if (response.status === 200) expectForm(this.#routeOf(route).answer!, body);
    return { status: response.status, body };
  }

  /** The events of a stream. It must succeed. */
  async *events(route: string, request: Request = {}): AsyncGenerator<StreamedEvent> {
    const response = await this.#send(route, request);
    expect([response.status, response.headers.get("content-type")]).toEqual([200, "text/event-stream"]);
    const { events } = this.#routeOf(route);
    let text = "";
    for await (const part of response.body!.pipeThrough(new TextDecoderStream())) {
      text += part;
      const blocks = text.split("\n\n");
      text = blocks.pop()!;
      for (const block of blocks) {
        const fields = Object.fromEntries(block.split("\n").map((line) => line.split(/: (.*)/s).slice(0, 2)));
        if (fields.event === undefined) continue;
        const data = JSON.parse(fields.data);
        expectForm(fields.event === "problem" ? problemSchema : events![fields.event]!, data);
        yield { ...fields, data } as StreamedEvent;
      }
    }
  }

  #send(route: string, { body, headers, signal }: Request): Promise<Response> {
    const [method, path] = route.split(" ") as [string, string];
    return fetch(`${this.server.url}${path}`, {
      method,
      headers: { authorization: `Bearer ${TOKEN}`, ...headers },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
      ...(signal && { signal }),
    });
  }

  #routeOf(route: string): Route {
    const [method, path] = route.split(" ") as [string, string];
    return router.find(method, path.replace(/\?.*/, "")).route;
  }
}

/** The value fits the schema and has no fields besides. */
function expectForm(schema: v.GenericSchema, value: unknown): void {
  expect(v.parse(schema, value)).toEqual(value);
}
