/** An `EventEmitter` with typed events whose listeners cannot interrupt the library. */
import { EventEmitter } from "node:events";
import { withoutContext } from "../api/async-context.ts";
import type { TypedEmitter } from "../api/emitter-api.ts";

const Emitter = EventEmitter as new <Events extends { [K in keyof Events]: unknown[] }>() => TypedEmitter<Events>;

/** @typeParam Events argument lists by event name */
export class SafeEmitter<Events extends { [K in keyof Events]: unknown[] }> extends Emitter<Events> {
  /**
   * Listeners run in no asynchronous context. An exception of a listener surfaces as an uncaught exception, after the caller has finished
   * its step.
   */
  override emit<K extends keyof Events>(event: K, ...args: Events[K]): boolean {
    if (event !== "error" && this.listenerCount(event) === 0) return false;
    try {
      return withoutContext(() => super.emit(event, ...args));
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
      return true;
    }
  }
}
