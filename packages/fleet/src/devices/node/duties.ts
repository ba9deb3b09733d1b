/** Further work of devices and gateways, whose messages travel in the greetings. */

import type { Logger } from "@hearsay/node/api/api";
import type { Platform } from "@hearsay/node/platform/platform";
import type { Device } from "./device-api.ts";
import type { DeviceSettings } from "./device-options.ts";

/** Called when the device's folder is open. `awakeMs` is the sum of its times awake. */
export type OpenDuty = (context: {
  readonly device: Pick<Device, "fetchFile">;
  readonly settings: DeviceSettings;
  readonly platform: Platform;
  readonly logger: Logger | undefined;
  awakeMs(): number;
}) => Promise<DeviceDuty>;

export interface OrdersContext {
  /** Sends a report to the home gateway at once. Resolves to its orders; undefined if it does not answer. */
  exchange(report: Uint8Array): Promise<Uint8Array | undefined>;
  /** Aborted when the device is closed. */
  readonly signal: AbortSignal;
}

export interface DeviceDuty {
  /** At most `maxReportBytes`. Sent at each wake-up, and before the device sleeps if it has changed. */
  report(): Uint8Array;
  /** Whether the file with this name and version has to be kept. */
  needs(name: string, version: string): boolean;
  /** The device stays awake until the returned promise has settled, but not longer than its time awake. */
  onOrders(orders: Uint8Array, context: OrdersContext): void | Promise<void>;
}

/** `gateways` returns the names of all living gateways. */
export type MakeGatewayDuty = (gateways: () => readonly string[]) => GatewayDuty;

export interface GatewayDuty {
  /** Returns the orders for the device: at most `maxReportBytes`, or `maxOrderBytes` with a signed plan. Called only on the home gateway of the device. */
  onReport(device: string, report: Uint8Array): Uint8Array | Promise<Uint8Array> | undefined;
  /** The device has learnt that another gateway is its home. If it cannot reach that one, `onReport` follows. */
  onGuest(device: string): void;
  close(): void;
}
