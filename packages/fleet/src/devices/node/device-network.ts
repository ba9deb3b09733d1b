/** Exchanges requests with gateways and other devices while the device is awake. */

import type { Endpoint } from "@hearsay/core";
import type { Logger } from "@hearsay/node/api/api";
import { isLoopback } from "@hearsay/node/network/advertise";
import type { SendReply } from "../../files/node/uploads.ts";
import {
  type DeviceRequest,
  type DeviceSender,
  decodeDeviceRequest,
  encodeDeviceRequest,
} from "../protocol/messages.ts";
import { Connection, type ConnectionParts } from "./connection.ts";
import type { DeviceSettings } from "./device-options.ts";
import type { SleepSchedule } from "./sleep-schedule.ts";

interface NetworkParts extends ConnectionParts {
  readonly logger: Logger | undefined;
}

/** A request of another device. */
export interface ReceivedRequest {
  readonly from: Endpoint;
  readonly sender: DeviceSender;
  readonly request: DeviceRequest;
  readonly answer: SendReply;
}

export class DeviceNetwork {
  readonly #name: string;
  readonly #settings: DeviceSettings;
  readonly #parts: NetworkParts;
  readonly #schedule: SleepSchedule;
  readonly #drops: Record<string, number> = {};
  port: number;
  #connection: Connection | undefined;
  #isRefusing = false;
  #sent = 0;
  #answered = 0;

  /** @param port the port of the last time awake, which other devices know. 0: none */
  constructor(name: string, port: number, settings: DeviceSettings, parts: NetworkParts, schedule: SleepSchedule) {
    this.#name = name;
    this.port = settings.bindPort || port;
    this.#settings = settings;
    this.#parts = parts;
    this.#schedule = schedule;
  }

  get isOpen(): boolean {
    return this.#connection?.isClosed === false;
  }

  get stats(): { requestsSent: number; requestsAnswered: number; drops: Record<string, number> } {
    return { requestsSent: this.#sent, requestsAnswered: this.#answered, drops: { ...this.#drops } };
  }

  /** @throws NodeError as `createNode`, if no port can be bound */
  async open(onRequest: (received: ReceivedRequest) => void): Promise<Connection> {
    const connection = await this.#connect(onRequest);
    this.#connection = connection;
    if (connection.port > 0) this.port = connection.port;
    return connection;
  }

  /** Answers no further requests until the network is opened again. */
  refuseRequests(): void {
    this.#isRefusing = true;
  }

  /** Ends all requests at once. `close` has to follow. */
  async abort(): Promise<void> {
    await this.#connection?.close();
  }

  async close(): Promise<void> {
    const connection = this.#connection;
    this.#isRefusing = false;
    this.#connection = undefined;
    await connection?.close();
  }

  /** Undefined: no reply. `timeoutMs`: time limit for connecting, and again for the reply. */
  async request(to: Endpoint, request: DeviceRequest, timeoutMs: number): Promise<Uint8Array | undefined> {
    const connection = this.#connection;
    if (connection === undefined) return undefined;
    // The folder can remember gateways from a run with a key.
    if (this.#settings.usesAccountKey && !isLoopback(to.address)) return undefined;
    this.#sent++;
    const port = this.#schedule.power === "mains" ? connection.port : 0;
    const sender = { name: this.#name, port, schedule: this.#schedule.announced };
    return connection.request(to, encodeDeviceRequest(sender, request, this.#now), timeoutMs);
  }

  get #now(): number {
    return this.#parts.platform.scheduler.time.now();
  }

  async #connect(onRequest: (received: ReceivedRequest) => void): Promise<Connection> {
    const { logger } = this.#parts;
    const handler = {
      serves: () => this.#schedule.power === "mains" && !this.#isRefusing,
      onRequest: (id: number, from: Endpoint, body: Uint8Array) => {
        const connection = this.#connection;
        const decoded = decodeDeviceRequest(body, this.#now);
        if (decoded === undefined || connection === undefined) return connection?.refuse(id, from);
        this.#answered++;
        onRequest({ ...decoded, from, answer: (head, data) => connection.answer(id, head, data) });
      },
      onDrop: (reason: string, peer: string) => {
        this.#drops[reason] = (this.#drops[reason] ?? 0) + 1;
        logger?.debug({ reason, peer }, `refused a message of ${peer}: ${reason}`);
      },
      onFailure: (error: unknown) => logger?.error({ err: error }, `internal error: ${String(error)}`),
    };
    try {
      return await Connection.open(this.#parts, this.#settings, this.port, handler);
    } catch (error) {
      if (this.#settings.bindPort > 0) {
        const text = `other devices cannot reach this one: ${error instanceof Error ? error.message : String(error)}`;
        logger?.warn({ err: error }, text);
        return Connection.open(this.#parts, this.#settings, 0, { ...handler, serves: () => false });
      }
      // The port of the last time may be taken.
      return Connection.open(this.#parts, this.#settings, 0, handler);
    }
  }
}
