/** The objects that all parts of a running device share. */

import type { Rng } from "@hearsay/core";
import type { Logger } from "@hearsay/node/api/api";
import type { Platform } from "@hearsay/node/platform/platform";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { PeerBook } from "../protocol/peer-book.ts";
import type { DeviceNetwork } from "./device-network.ts";
import type { DeviceSettings } from "./device-options.ts";
import type { SleepSchedule } from "./sleep-schedule.ts";

export interface DeviceContext {
  readonly name: string;
  readonly settings: DeviceSettings;
  readonly platform: Platform;
  readonly time: TimeSource;
  readonly logger: Logger | undefined;
  readonly rng: Rng;
  readonly schedule: SleepSchedule;
  /** The known gateways and devices. */
  readonly book: PeerBook;
  readonly network: DeviceNetwork;
  /** Aborted when the device is closed. */
  readonly closed: AbortSignal;
}
