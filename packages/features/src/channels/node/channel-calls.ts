/** The channels of one scope in a node: calls of the protocol machine, and the promises that its events settle. */

import { abortedError, NodeError, throwIfAborted } from "@hearsay/node/api/errors";
import type { Service } from "@hearsay/node/feature";
import type { CommandRunner } from "@hearsay/node/serf-calls";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { ChannelEvent, Channels } from "../protocol/channels.ts";
import { channelRefusal } from "../protocol/types.ts";
import { BEGIN, type SavedPosition } from "./channel-api.ts";
import type { ChannelListener, ChannelPort } from "./channel-port.ts";
import type { PublishWatch } from "./publish-watch.ts";

/** The functions of the protocol machine that this file uses. */
export type ChannelMachine = Pick<Channels, "publish" | "subscribe" | "unsubscribe">;

export interface ChannelCallsOptions {
  readonly commands: Pick<CommandRunner, "closed" | "requireOpen">;
  readonly time: TimeSource;
  /** Runs a command of the scope's machine, then drains it. */
  run<T>(command: (machine: ChannelMachine, now: number) => T): T;
  readonly listener: ChannelListener;
  /** Set for the channels of several zones. */
  readonly watch?: PublishWatch | undefined;
}

/** Largest number of calls that wait for space. Further calls are refused. */
const MAX_WAITING = 65_536;

interface Waiter {
  resolve(): void;
  reject(error: Error): void;
}

interface Waiting extends Waiter {
  readonly channel: string;
  readonly value: Uint8Array;
}

export class ChannelCalls implements ChannelPort, Service {
  readonly #options: ChannelCallsOptions;
  /** Published messages that no subscriber has yet, by the machine's id. */
  readonly #published = new Map<number, Waiter>();
  /** Calls that wait for space in their channel, in order. */
  readonly #waiting = new Set<Waiting>();
  /** Channels for which calls wait. */
  #full = new Set<string>();
  readonly #subscribing = new Map<string, Waiter[]>();
  readonly #ready = new Set<string>();
  #hasSpace = false;

  constructor(options: ChannelCallsOptions) {
    this.#options = options;
  }

  publish(channel: string, value: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    const publishing = this.#publish(channel, value, signal);
    return this.#options.watch?.watch(publishing) ?? publishing;
  }

  async #publish(channel: string, value: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    this.#options.commands.requireOpen();
    throwIfAborted(signal, "publish");
    if (this.#waiting.size >= MAX_WAITING) {
      throw new NodeError("CHANNEL_FULL", `${MAX_WAITING} messages wait to be published; publish fewer a second`);
    }
    await this.#withSignal(signal, "publish", (waiter) => {
      const waiting = { ...waiter, channel, value };
      // Later messages must not overtake those that wait.
      if (!this.#full.has(channel) && this.#send(waiting)) return () => {};
      this.#full.add(channel);
      this.#waiting.add(waiting);
      return () => void this.#waiting.delete(waiting);
    });
  }

  async subscribe(channel: string, start: SavedPosition, signal: AbortSignal | undefined): Promise<void> {
    this.#options.commands.requireOpen();
    const { [BEGIN]: begin, ...senders } = start;
    const ageMs = begin ? Math.max(0, this.#options.time.wallNow() - begin[0]) : 0;
    const entries = Object.entries(senders).map(([sender, [generation, index, seq]]) => {
      return [sender, { generation, index, seq }] as const;
    });
    await this.#withSignal(signal, "subscribe", (waiter) => {
      this.#subscribing.set(channel, [...(this.#subscribing.get(channel) ?? []), waiter]);
      try {
        this.#options.run((machine, now) => machine.subscribe(channel, now, new Map(entries), ageMs));
      } catch (error) {
        this.#subscribing.delete(channel);
        waiter.reject(withCode(error));
      }
      if (this.#ready.has(channel)) this.#onReady(channel);
      return () => {};
    });
  }

  async unsubscribe(channel: string): Promise<void> {
    this.#ready.delete(channel);
    const ended = new NodeError("ABORTED", `the subscription to channel ${channel} was closed`);
    for (const waiter of this.#subscribing.get(channel) ?? []) waiter.reject(ended);
    this.#subscribing.delete(channel);
    if (!this.#options.commands.closed) this.#options.run((machine) => machine.unsubscribe(channel));
  }

  onEvent(event: ChannelEvent): void {
    switch (event.type) {
      case "channel-message": {
        const { type: _, ...message } = event;
        this.#options.listener(message);
        break;
      }
      case "channel-published":
        this.#published.get(event.id)?.resolve();
        this.#published.delete(event.id);
        this.#hasSpace = true;
        break;
      case "channel-ready":
        this.#onReady(event.channel);
        break;
      case "channel-refused": {
        const error = new NodeError("CHANNEL_FULL", channelRefusal);
        for (const id of event.ids) {
          this.#published.get(id)?.reject(error);
          this.#published.delete(id);
        }
        for (const waiter of this.#subscribing.get(event.channel) ?? []) waiter.reject(error);
        this.#subscribing.delete(event.channel);
        this.#hasSpace = true;
      }
    }
  }

  /** Called when the machine was drained: publishes waiting messages for which there is space again. */
  drained(): void {
    if (!this.#hasSpace || this.#options.commands.closed) return;
    this.#hasSpace = false;
    const full = new Set<string>();
    for (const waiting of this.#waiting) {
      if (full.has(waiting.channel)) continue;
      if (this.#send(waiting)) this.#waiting.delete(waiting);
      else full.add(waiting.channel);
    }
    this.#full = full;
  }

  stop(error: Error): void {
    const waiters = [...this.#published.values(), ...this.#waiting, ...[...this.#subscribing.values()].flat()];
    this.#published.clear();
    this.#waiting.clear();
    this.#subscribing.clear();
    for (const waiter of waiters) waiter.reject(error);
  }

  #onReady(channel: string): void {
    this.#ready.add(channel);
    for (const waiter of this.#subscribing.get(channel) ?? []) waiter.resolve();
    this.#subscribing.delete(channel);
  }

  /** Returns false if the channel has no space. */
  #send({ channel, value, resolve, reject }: Waiting): boolean {
    try {
      return this.#options.run((machine, now) => {
        const id = machine.publish(channel, value, now);
        // Registered before the machine is drained: without subscribers the message is published at once.
        if (id !== undefined) this.#published.set(id, { resolve, reject });
        return id !== undefined;
      });
    } catch (error) {
      reject(withCode(error));
      return true;
    }
  }

  /** @param begin starts the call. Returns a function that takes it back if the signal fires */
  #withSignal(signal: AbortSignal | undefined, what: string, begin: (waiter: Waiter) => () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      let undo = () => {};
      const abort = () => {
        undo();
        reject(abortedError(signal!, what));
      };
      const end = () => signal?.removeEventListener("abort", abort);
      signal?.addEventListener("abort", abort, { once: true });
      undo = begin({
        resolve: () => {
          end();
          resolve();
        },
        reject: (error) => {
          end();
          reject(error);
        },
      });
    });
  }
}

/** The machine throws a RangeError when the node takes part in too many channels. */
function withCode(error: unknown): Error {
  return error instanceof RangeError
    ? new NodeError("CHANNEL_FULL", error.message, { cause: error })
    : (error as Error);
}
