/**
 * The calls of all channels of a node: those of its zone, and those of several zones, which belong to another protocol machine.
 */

import type { Logger } from "@hearsay/node/api";
import { levelsError } from "@hearsay/node/errors";
import type { TimeSource } from "@hearsay/node/scheduler";
import type { CommandRunner } from "@hearsay/node/serf-calls";
import type { ChannelEvent } from "../protocol/channels.ts";
import type { SavedPosition } from "./channel-api.ts";
import { ChannelCalls, type ChannelMachine } from "./channel-calls.ts";
import type { ChannelListener, ChannelPort } from "./channel-port.ts";
import { withMark, withoutMark } from "./channel-text.ts";
import { PublishWatch } from "./publish-watch.ts";

/** The functions of `NodeLevels` that this file uses. */
export interface WideChannelRunner {
  readonly channels: ChannelMachine;
  /** Runs a command of `channels`, then sends its packets and reports its events. */
  runChannels<T>(command: (now: number) => T): T;
}

export class ScopedChannelCalls implements Omit<ChannelPort, "maxMessageBytes" | "date"> {
  readonly #zone: ChannelCalls;
  /** Undefined without levels. */
  readonly #wide: ChannelCalls | undefined;
  readonly #watch: PublishWatch;

  constructor(
    machine: ChannelMachine,
    commands: CommandRunner,
    time: TimeSource,
    listener: ChannelListener,
    others: WideChannelRunner | undefined,
    logger: Logger | undefined,
  ) {
    this.#watch = new PublishWatch(time, logger);
    this.#zone = new ChannelCalls(machine, commands, time, listener);
    if (!others) return;
    // Their machine is started by the first call.
    const wide: ChannelMachine = {
      publish: (...args) => others.channels.publish(...args),
      subscribe: (...args) => others.channels.subscribe(...args),
      unsubscribe: (...args) => others.channels.unsubscribe(...args),
    };
    const wideCommands: CommandRunner = {
      get closed() {
        return commands.closed;
      },
      run: (command) => others.runChannels(command),
      requireOpen: () => commands.requireOpen(),
      requireCanSend: () => commands.requireCanSend(),
    };
    this.#wide = new ChannelCalls(wide, wideCommands, time, (message) =>
      listener({ ...message, channel: withMark(message.channel) }),
    );
  }

  publish(channel: string, value: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
    const [calls, name] = this.#find(channel);
    const publishing = calls.publish(name, value, signal);
    return calls === this.#wide ? this.#watch.watch(publishing) : publishing;
  }

  subscribe(channel: string, start: SavedPosition, signal: AbortSignal | undefined): Promise<void> {
    const [calls, name] = this.#find(channel);
    return calls.subscribe(name, start, signal);
  }

  unsubscribe(channel: string): Promise<void> {
    const [calls, name] = this.#find(channel);
    return calls.unsubscribe(name);
  }

  /** Handles an event of the zone's machine. */
  onEvent(event: ChannelEvent): void {
    this.#zone.onEvent(event);
  }

  /** Called when the zone's machine was drained. */
  drained(): void {
    this.#zone.drained();
  }

  /** Handles all events of a call of the channels of several zones. */
  onWideEvents(events: readonly ChannelEvent[]): void {
    for (const event of events) this.#wide?.onEvent(event);
    this.#wide?.drained();
  }

  close(error: Error): void {
    this.#zone.close(error);
    this.#wide?.close(error);
  }

  #find(channel: string): readonly [calls: ChannelCalls, name: string] {
    const name = withoutMark(channel);
    if (name === undefined) return [this.#zone, channel];
    if (!this.#wide) throw levelsError();
    return [this.#wide, name];
  }
}
