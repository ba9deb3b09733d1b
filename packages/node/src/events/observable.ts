/** Base class of all nodes: an `EventEmitter`, and `events()` for reading member events in a loop. */

import { type InspectOptions, inspect } from "node:util";
import type { CallOptions } from "../api/api.ts";
import { callOptions, refuseListener } from "../options/call-options.ts";
import { EventStreams } from "./event-stream.ts";
import { SafeEmitter } from "./safe-emitter.ts";

/** @typeParam Events argument lists by event name. @typeParam Streamed element type of `events()`. */
export abstract class Observable<
  Events extends { [K in keyof Events]: unknown[] },
  Streamed extends object,
> extends SafeEmitter<Events> {
  abstract readonly name: string;
  abstract readonly address: string;
  abstract readonly port: number;
  /** Name of the public interface, for `util.inspect`. */
  protected abstract readonly kind: string;
  readonly #streams = new EventStreams<Streamed>();

  events(options?: CallOptions, ...ignored: unknown[]): AsyncIterable<Streamed & { readonly dropped: number }> {
    refuseListener("events", options, ...ignored);
    return this.#streams.open(callOptions("events", options).signal);
  }

  abstract members(): readonly unknown[];

  /** For `console.log`: the settings of a node hold keys, and its member list may be long. */
  [inspect.custom](depth: number, options: InspectOptions): string {
    const { name, address, port } = this;
    return `${this.kind} ${inspect({ name, address, port, members: this.members().length }, { ...options, depth })}`;
  }

  /** For `JSON.stringify`, and loggers that use it. */
  toJSON(): object {
    const { name, address, port } = this;
    return { name, address, port };
  }

  ref(): this {
    this.keepProcess(true);
    return this;
  }

  unref(): this {
    this.keepProcess(false);
    return this;
  }

  protected abstract keepProcess(keeps: boolean): void;

  protected get hasStreams(): boolean {
    return this.#streams.size > 0;
  }

  protected stream(event: Streamed): void {
    this.#streams.push(event);
  }

  /** Counts events that were lost before they reached this object. */
  protected skipEvents(count: number): void {
    this.#streams.skip(count);
  }

  protected endEvents(): void {
    this.#streams.end();
  }
}
