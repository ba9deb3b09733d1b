/** Conventions of Node.js for emitters, loggers and values, which the types must support. */
import { type EventEmitter, getEventListeners, on, once, setMaxListeners } from "node:events";
import type { HearsayNode, Memberlist, NodeOptions, StateValue } from "hearsay";

interface Load {
  cpu: number;
  jobs: readonly { id: string; tries?: number }[];
  note?: string | undefined;
}

export const options: NodeOptions = { logger: console, signal: AbortSignal.timeout(1000) };

export async function conventions(node: HearsayNode, raw: Memberlist, load: Load): Promise<void> {
  setMaxListeners(20, node, raw);
  for (const emitter of [node, raw]) {
    const plain: EventEmitter | NodeJS.EventEmitter = emitter;
    const [member] = await once(emitter, "member-join", { signal: AbortSignal.timeout(1000) });
    for await (const [failed] of on(emitter, "member-failed")) console.log(member, failed, plain.eventNames());
    getEventListeners(emitter, "member-join");
  }
  const listener = ({ name }: { name: string }): void => console.log(name);
  node.addListener("member-join", listener).removeListener("member-join", listener).removeAllListeners("query");

  await node.state.set("load", load);
  await node.shared.set("loads", [load], { ttlMs: 1000 });
  const mine: Load | undefined = node.state.get<Load>("load");
  const theirs = node.state.of("b").get<Load>("load")?.jobs[0]?.tries;
  const any: StateValue | undefined = node.shared.get("load");
  const result: ReturnType<typeof node.state.get> = any;
  for await (const { from } of node.query("load", undefined, { timeoutMs: 100 }))
    console.log(from, mine, theirs, result);

  // @ts-expect-error a class is not a plain value
  await node.state.set("when", new URL("file:///"));
  // @ts-expect-error a function inside a value is not one either
  await node.state.set("load", { cpu: () => 1 });
  // @ts-expect-error no such event
  node.on("member-joined", listener);
}
