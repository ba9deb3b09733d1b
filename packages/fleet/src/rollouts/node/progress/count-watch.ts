/**
 * Detects that a gateway's count of devices has ended, because the gateway has failed, left or restarted. Its devices are then in no count
 * until their next check-in. The member list alone is not enough, because a gateway that restarts quickly stays alive in that list.
 */

import type { GatewayCount } from "../../protocol/device-count.ts";

interface Counting {
  readonly name: string;
  readonly count: GatewayCount;
}

export class CountWatch {
  #last: readonly Counting[] = [];

  /**
   * Returns the counts that have ended since the last call.
   * @param living the living gateways that have a count now
   */
  ended(living: readonly Counting[]): GatewayCount[] {
    const names = new Set(living.map(({ name }) => name));
    const ended = this.#last.filter(({ name }) => !names.has(name));
    this.#last = living;
    return ended.map(({ count }) => count);
  }
}
