/**
 * Publishes the events and calls of all nodes of a process on channels of `node:diagnostics_channel`, for tracers. Costs nothing
 * while a channel has no subscribers.
 */

import { channel, tracingChannel } from "node:diagnostics_channel";

const events = channel("hearsay:event");
const calls = tracingChannel("hearsay:call");

/**
 * @param node name of the node
 * @param event the event's name
 * @param args the arguments of its listeners
 */
export function publishEvent(node: string, event: string, args: readonly unknown[]): void {
  if (events.hasSubscribers) events.publish({ node, event, args });
}

export const areEventsTraced = (): boolean => events.hasSubscribers;

/** Runs an asynchronous method of a node, between the events of a tracing channel. */
export function traced<T>(node: string, method: string, run: () => Promise<T>): Promise<T> {
  return calls.hasSubscribers ? calls.tracePromise(run, { node, method }) : run();
}
