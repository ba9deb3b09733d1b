/** The open network of a device during one time awake. */

import type { Codec, Endpoint } from "@hearsay/core";
import { allowedBy } from "@hearsay/node/network/address-ranges";
import type { Binding } from "@hearsay/node/network/binding";
import type { MachineDriver } from "@hearsay/node/network/driver";
import type { Platform } from "@hearsay/node/platform/platform";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { DeviceLink, type LinkEvent } from "../protocol/device-link.ts";
import type { DeviceSettings } from "./device-options.ts";

/** Longest time for connecting: ms. Peers that sleep do not answer, and must not keep others from being asked. */
const connectMs = 4000;

export interface ConnectionParts {
  readonly platform: Platform;
  /** With the keys and the label of the pool. */
  readonly codec: Codec;
}

export interface ConnectionHandler {
  /** Whether this device answers others now. */
  serves(): boolean;
  onRequest(id: number, from: Endpoint, body: Uint8Array): void;
  onDrop(reason: string, peer: string): void;
  onFailure(error: unknown): void;
}

interface OpenRequest {
  resolve(body: Uint8Array | undefined): void;
  /** Ends a request that has not connected in time. A timer that remained would wake up a device that sleeps. */
  readonly timer: unknown;
}

export class Connection {
  /** Port for requests of other devices. 0: none. */
  readonly port: number;
  readonly #link: DeviceLink;
  readonly #driver: MachineDriver<LinkEvent>;
  readonly #requests = new Map<number, OpenRequest>();
  readonly #time: TimeSource;
  /** Answers of this device that are on their way. */
  answering = 0;
  /** An internal error closes the connection, too. */
  isClosed = false;

  /** @throws NodeError as `createNode`, if the port cannot be bound */
  static async open(
    parts: ConnectionParts,
    settings: DeviceSettings,
    port: number,
    handler: ConnectionHandler,
  ): Promise<Connection> {
    const binding = await parts.platform.bind({ ...settings, bindPort: port }, undefined, !handler.serves());
    return new Connection(parts, settings, binding, handler);
  }

  private constructor(
    { platform, codec }: ConnectionParts,
    settings: DeviceSettings,
    binding: Binding,
    handler: ConnectionHandler,
  ) {
    this.port = handler.serves() ? binding.bound.port : 0;
    this.#time = platform.scheduler.time;
    this.#link = new DeviceLink({
      codec,
      keys: settings.keys,
      isAllowed: allowedBy(settings.cidrsAllowed),
      serves: () => handler.serves(),
    });
    this.#driver = binding.drive<LinkEvent>({
      machine: this.#link,
      streamTimeoutMs: settings.config.streamTimeoutMs,
      scheduler: platform.scheduler,
      onEvent: (event) => {
        // The machine accepts no answer before this function has returned.
        if (event.type === "request") queueMicrotask(() => handler.onRequest(event.id, event.from, event.body));
        else if (event.type === "dropped") handler.onDrop(event.reason, event.peer);
        else this.#onReply(event.id, event.body);
      },
      onFailure: (error) => {
        void this.close();
        handler.onFailure(error);
      },
    });
    this.#driver.start();
  }

  /** Requests of this device that have no reply yet. */
  get open(): number {
    return this.#requests.size;
  }

  /** Undefined if there is no reply. `timeoutMs`: time limit for connecting, and again for the reply. */
  request(to: Endpoint, body: Uint8Array, timeoutMs: number): Promise<Uint8Array | undefined> {
    return new Promise((resolve) => {
      if (this.isClosed) return resolve(undefined);
      this.#driver.run(() => {
        const id = this.#link.request(to, body, timeoutMs);
        if (id === undefined) return resolve(undefined);
        const giveUp = () => this.#link.isConnecting(id) && this.#onReply(id, undefined);
        const timer = timeoutMs > connectMs ? this.#time.setTimer(giveUp, connectMs) : undefined;
        this.#requests.set(id, { resolve, timer });
      });
    });
  }

  /** Resolves when the answer was sent, or cannot be. Undefined: no answer. */
  async answer(id: number, head: Uint8Array | undefined, data: Uint8Array): Promise<void> {
    if (this.isClosed) return;
    this.answering++;
    await new Promise<void>((resolve) => this.#driver.run(() => this.#link.answer(id, head, data, resolve)));
    this.answering--;
  }

  /** Counts a malformed message. */
  refuse(id: number, from: Endpoint): void {
    void this.answer(id, undefined, new Uint8Array(0));
    if (!this.isClosed) this.#driver.run(() => this.#link.drop("extension-malformed", from));
  }

  async close(): Promise<void> {
    this.isClosed = true;
    const closed = this.#driver.close();
    for (const id of [...this.#requests.keys()]) this.#onReply(id, undefined);
    await closed;
  }

  #onReply(id: number, body: Uint8Array | undefined): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.delete(id);
    if (request.timer !== undefined) this.#time.clearTimer(request.timer);
    request.resolve(body);
  }
}
