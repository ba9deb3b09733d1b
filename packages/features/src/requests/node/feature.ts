/** Requests to one member in a node. */

import { counter, gauge, type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import type { ApiHost, ApiPart, Feature } from "@hearsay/node/port/feature";
import { Requests } from "../protocol/requests.ts";
import { durationLimits } from "./handler-times.ts";
import * as mirror from "./mirror.ts";
import { NodeRequests } from "./node-requests.ts";
import type { RequestApi } from "./request-api.ts";
import { type RequestPort, RequestService } from "./request-service.ts";
import { traceHandler, traceRequest, tracesRequests } from "./tracing.ts";

export const requestMetricSpecs: readonly MetricSpec<ReturnType<NodeRequests["numbers"]>>[] = [
  counter("hearsay_request_replies_total", "replies", "Requests sent by this node that got a reply."),
  {
    name: "hearsay_request_errors_total",
    type: "counter",
    help: "Requests sent by this node that failed.",
    label: "code",
    read: ({ stats }) => stats.errors,
  },
  gauge("hearsay_requests_open", "open", "Requests sent by this node that await a reply."),
  counter("hearsay_requests_handled_total", "handled", "Requests that this node gave to a handler."),
  gauge("hearsay_request_handlers_running", "running", "Request handlers running on this node."),
  {
    name: "hearsay_request_duration_seconds",
    type: "histogram",
    label: "handler",
    limits: durationLimits,
    help: "Duration of this node's handlers, including waits for the event loop. Names after the first 64 are summed as `others`.",
    read: ({ times }) => Array.from(times, ([name, { durations }]) => [name, durations] as const),
  },
];

const DASHBOARD_HANDLER = "hearsay:dashboard";

const byHost = new WeakMap<ApiHost, NodeRequests>();

/** The requests of a node, for other features. */
export function requestsOf(host: ApiHost): NodeRequests {
  if (!byHost.has(host)) byHost.set(host, new NodeRequests(host.node, host.port(requestsFeature)));
  return byHost.get(host)!;
}

export const requestsFeature: Feature<RequestService | undefined, RequestPort | undefined> = {
  name: "requests",
  extensions: ({ isExtended }) => (isExtended ? [(scope) => new Requests(scope)] : []),
  open: (host) => (host.settings.isExtended ? new RequestService(host) : undefined),
  mirror,
  api(host): ApiPart<RequestApi> {
    const requests = requestsOf(host);
    const node = host.settings.name;
    requests.isStillServed = (caller) => caller === node && host.stop.awaitsLeave;
    requests.uncounted.add(DASHBOARD_HANDLER);
    return {
      members: {
        handle: (name, handler) =>
          requests.handle(name, typeof handler === "function" ? traceHandler(node, name, handler as never) : handler),
        request(member, name, value, options) {
          if (!tracesRequests()) return requests.request(member, name, value, options) as never;
          const send = (traced: typeof options) => requests.request(member, name, value, traced);
          return traceRequest({ node, member, name }, options, send) as never;
        },
      },
      metrics: () => (requests.isUsed ? readMetrics(requestMetricSpecs, requests.numbers()) : []),
      activity: () => (requests.isUsed ? requests.activity() : undefined),
      peers: {
        ask: (member, question, timeoutMs) => requests.request(member, DASHBOARD_HANDLER, question, { timeoutMs }),
        answerWith: (answer) => requests.handlers.set(DASHBOARD_HANDLER, answer),
        now: () => host.node.scheduler.time.now(),
      },
      open: () => requests.open(),
      finish: (phase) => requests.finish(phase),
      handOver: (phase) => requests.awaitCalls(phase, host.stop),
      leftBehind: () => requests.leftBehind(),
      end: () => requests.end(),
    };
  },
};
