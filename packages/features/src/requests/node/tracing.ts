/** Publishes a program's requests and handlers on tracing channels of `node:diagnostics_channel`: docs/production/tracing.md. */

import { tracingChannel } from "node:diagnostics_channel";
import { warnOnce } from "@hearsay/node/log/process-warning";
import { encodeHeaders, type Headers } from "./headers.ts";
import type { RequestHandler, RequestOptions } from "./request-api.ts";

const requests = tracingChannel("hearsay:request");
const handlers = tracingChannel("hearsay:handler");

/** The receiver is a member, or the owner of a key. */
type Request = { readonly node: string; readonly name: string } & ({ member: string } | { key: string });

export const tracesRequests = (): boolean => requests.hasSubscribers;

/** Sends a request between the events of the tracing channel. Its subscribers may add headers at the start. */
export async function traceRequest<R>(
  request: Request,
  options: RequestOptions | undefined,
  send: (options: RequestOptions | undefined) => Promise<R>,
): Promise<R> {
  // The call refuses wrong options as it does without a tracer.
  if (options !== undefined && (typeof options !== "object" || options === null)) return send(options);
  encodeHeaders(options?.headers);
  const message = { ...request, headers: { ...options?.headers } };
  const run = () => send(areSendable(message.headers) ? { ...options, headers: message.headers } : options);
  return requests.tracePromise(run, message);
}

/** A tracer must not make a request fail. */
function areSendable(headers: Headers): boolean {
  try {
    encodeHeaders(headers);
    return true;
  } catch {
    const problem = "a subscriber to hearsay:request added headers that are too long or are not strings";
    warnOnce(
      "HEARSAY_TRACE_HEADERS",
      `${problem}; requests are sent without these headers (see docs/production/tracing.md)`,
    );
    return false;
  }
}

export function traceHandler(node: string, name: string, handler: RequestHandler): RequestHandler {
  return (value, context) =>
    handlers.hasSubscribers
      ? handlers.tracePromise(async () => handler(value, context), {
          node,
          name,
          from: context.from,
          headers: context.headers,
        })
      : handler(value, context);
}
