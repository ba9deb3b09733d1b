/**
 * Detects that a gateway's count of devices has ended, because the gateway has failed, left or restarted. Its devices are then in no count
 * until their next check-in. The member list alone is not enough, because a gateway that restarts quickly stays alive in that list.
 */

import type { GatewayCount } from "../../protocol/device-count.ts";
import { learningMs } from "../../protocol/device-reports.ts";

interface Counting {
  readonly name: string;
  readonly count: GatewayCount;
}

export class CountWatch {
  #last: readonly Counting[] = [];
  #uncountedUntil = Number.NEGATIVE_INFINITY;

  /** @param living the living gateways that have a count now */
  follow(living: readonly Counting[], now: number): void {
    const names = new Set(living.map(({ name }) => name));
    for (const { name, count } of this.#last) {
      if (names.has(name)) continue;
      this.#uncountedUntil = Math.max(this.#uncountedUntil, now + learningMs(periodOf(count)));
    }
    this.#last = living;
  }

  /** Whether the devices of an ended count may still be in no other count. */
  lacksDevices(now: number): boolean {
    return now < this.#uncountedUntil;
  }
}

/** The period of the reachable devices that take part in roll-outs: ms. A gateway's other devices delay no stage. */
function periodOf({ rollouts }: GatewayCount): number {
  const reachable = Object.values(rollouts).filter(({ devices }) => devices > 0);
  return Math.max(0, ...reachable.map(({ periodMs }) => periodMs));
}
