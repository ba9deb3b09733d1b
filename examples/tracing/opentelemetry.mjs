// Turns Hearsay's tracing channels into OpenTelemetry spans, and passes `traceparent` from a request to its handler.
import { tracingChannel } from "node:diagnostics_channel";
import { context, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";

const kinds = {
  request: SpanKind.CLIENT,
  handler: SpanKind.SERVER,
  publish: SpanKind.PRODUCER,
  delivery: SpanKind.CONSUMER,
};

// `contextManager` is the AsyncLocalStorageContextManager with which the SDK was registered.
export function traceHearsay(contextManager) {
  const tracer = trace.getTracer("hearsay");
  const spans = new WeakMap();
  for (const [name, kind] of Object.entries(kinds)) {
    const channel = tracingChannel(`hearsay:${name}`);
    // OpenTelemetry has no public name for this storage.
    channel.start.bindStore(contextManager._asyncLocalStorage, (call) => {
      const parent = name === "handler" ? propagation.extract(context.active(), call.headers) : context.active();
      const attributes = { "hearsay.node": call.node };
      const span = tracer.startSpan(`${name} ${call.name ?? call.channel}`, { kind, attributes }, parent);
      const active = trace.setSpan(parent, span);
      if (name === "request") propagation.inject(active, call.headers);
      spans.set(call, span);
      return active;
    });
    channel.error.subscribe((call) => {
      spans.get(call)?.setStatus({ code: SpanStatusCode.ERROR, message: String(call.error) });
    });
    // A delivery is synchronous.
    (name === "delivery" ? channel.end : channel.asyncEnd).subscribe((call) => spans.get(call)?.end());
  }
}
