/** Devices that sleep most of the time: the public types of `createDevice`. */

import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { TypedEmitter } from "@hearsay/node/api/emitter-api";
import type { PoolOptions } from "@hearsay/node/api/options-api";
import type { FetchOptions, FileOptions, PoolFile, RemoveOptions } from "../../files/node/file-api.ts";

/** `battery`: the device answers no requests, opens no port, and sleeps as soon as it has nothing to do. */
export type DevicePower = "mains" | "battery";

export interface BaseDeviceOptions
  extends Pick<
    PoolOptions,
    "insecure" | "verifyIncoming" | "verifyOutgoing" | "label" | "cidrsAllowed" | "compression" | "logger"
  > {
  /**
   * Encryption keys, as bytes or base64. Each request uses the first key that the gateway or the other device has. During a key
   * rotation, list the new key first. Without a key, `bind` and `seeds` must be loopback addresses.
   */
  readonly keys?: Required<PoolOptions>["keys"];
  /** Unique name of this device: 1 to 255 bytes. Default: a random one, which is kept in `files.folder`. */
  readonly name?: string;
  /**
   * Addresses of some gateways (members with the option `devices`): `host[:port]` or `srv:_service._proto.domain`. The device learns of
   * the others.
   */
  readonly seeds: readonly string[];
  /** On mains power: address for requests of other devices. Default `0.0.0.0:0`, a free port. */
  readonly bind?: string;
  /** As the option `files` of a node. `folder` also keeps the name of the device, and the gateways and devices that it knows. */
  readonly files?: FileOptions;
  /** Longest time awake in each period: ms. Default 60000. */
  readonly awakeMs?: number;
  /**
   * Time from one wake-up to the next: ms. Default 600000. With `awakeMs` or less, the device never sleeps. 0: it is awake only during
   * `wake()`.
   */
  readonly periodMs?: number;
  /** Default `mains`. */
  readonly power?: DevicePower;
  /** When it fires, the device closes at once. */
  readonly signal?: AbortSignal;
}

/** Counts since the start of a device: the result of `Device.stats`. */
export interface DeviceStats {
  /** Times awake since the start, the present one included. */
  readonly wakeUps: number;
  /** Number of known gateways. */
  readonly gateways: number;
  /** Number of known devices that serve files. */
  readonly peers: number;
  /** Time of the latest answer of a gateway. */
  readonly lastContact: Date | undefined;
  /** Requests that this device has sent. */
  readonly requestsSent: number;
  /** Requests that this device has answered. */
  readonly requestsAnswered: number;
  /** Number of refused messages by reason. */
  readonly drops: Readonly<Record<string, number>>;
}

/** Events of a device, with the arguments of their listeners. */
export interface DeviceEventMap {
  /** The device has woken up. */
  awake: [];
  /** The device sleeps: it has no open socket. */
  asleep: [];
  /** A file is being fetched, or is complete. */
  "file-progress": [file: PoolFile];
}

/** A device that fetches files from gateways and other devices. It is not a member of the pool. */
export interface Device extends TypedEmitter<DeviceEventMap>, AsyncDisposable {
  /** The name under which the device checks in. */
  readonly name: string;
  /** The current power source. */
  readonly power: DevicePower;
  /** Whether the device is awake now. */
  readonly isAwake: boolean;
  /** Takes effect at once, except that a device on mains power opens its port at the next wake-up. */
  setPower(power: DevicePower): void;
  /**
   * Wakes the device up, if it sleeps. Resolves when it sleeps again. A device that never sleeps checks in with a gateway.
   * @throws NodeError CLOSED, ABORTED (the device stays awake)
   */
  wake(options?: CallOptions): Promise<void>;
  /**
   * Fetches a file while the device is awake, if need be over several periods. Resolves when it is complete and checked. Continues after a
   * restart.
   * @throws NodeError UNKNOWN_FILE (a gateway does not know it, or its publisher is not in `files.publishers`), FILE_UNAVAILABLE
   * (the gateway finds no member with the content), FILE_STORAGE (the disk is
   * full), CLOSED, ABORTED
   */
  fetchFile(name: string, options?: FetchOptions): Promise<PoolFile>;
  /** The files that this device has, and the published ones that it knows. Asks a gateway if the device is awake. */
  files(options?: CallOptions): Promise<PoolFile[]>;
  /**
   * Deletes this device's copy of a file.
   * @throws NodeError UNKNOWN_FILE, CLOSED, ABORTED
   */
  removeFile(name: string, options?: Pick<RemoveOptions, "version" | "signal">): Promise<void>;
  /** Counts wake-ups, requests and dropped messages. */
  stats(): DeviceStats;
  /** Stops at once. Unfinished files continue after the next start with the same folder. */
  close(): Promise<void>;
}

/** Options of `createNode` for devices. */
export interface GatewayOptions {
  /**
   * Be a gateway for devices that sleep most of the time (`createDevice`): answer them, and fetch the published files that they want.
   * Default false.
   */
  readonly devices?: boolean;
}
