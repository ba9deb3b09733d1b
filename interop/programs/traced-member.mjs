/** A member of `tracing.full.test.ts`: NAME [SEED NEXT]. It prints its port, and then each span that has ended. */
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { createNode } from "hearsay";
import { traceHearsay } from "../../examples/tracing/opentelemetry.mjs";

const [name, seed, next] = process.argv.slice(2);
const print = (value) => console.log(JSON.stringify(value));
const onEnd = (span) =>
  print({
    name: `${name}: ${span.name}`,
    ...span.spanContext(),
    parent: span.parentSpanContext?.spanId,
    ...span.status,
  });
const contextManager = new AsyncLocalStorageContextManager();
new NodeTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] }).register({ contextManager });
traceHearsay(contextManager);

const node = await createNode({ name, bind: "127.0.0.1:0", seeds: seed ? [seed] : [] });
node.handle("work", async () => {
  await node.channel("news").publish(name);
  if (!next) throw new Error("out of stock");
  await node.request(next, "work");
});
print({ port: node.port });
if (name === "shop") await node.request(next, "work").catch(() => {});
