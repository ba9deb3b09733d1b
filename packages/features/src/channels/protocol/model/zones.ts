/** What the stream and the repair of a channel know of other zones. A channel chooses `oneZone` or a `ZoneLink` when it opens. */

import type { Data, Hello, Position, Positions } from "../peers/messages.ts";
import type { Sender } from "./sender.ts";

export interface Zones {
  /** Whether this node is a bridge. */
  readonly isBridge: boolean;
  /** Other living bridges of this zone. */
  readonly bridges: readonly string[];
  /** Whether another member of this zone is known to be a bridge. */
  hasBridge(name: string): boolean;
  /** Adds the fields that a report has over several zones. */
  describe(to: string, report: Hello | Positions): Hello | Positions;
  /** Sends new messages of this zone's senders to one bridge of each other zone. */
  send(run: Data, now: number): void;
  /** A bridge of another zone reports which messages of a sender it holds. A sender of this zone waits for that. */
  onPosition(from: string, position: Position, now: number): void;
  /** Index of the first record of a sender that other zones may still need from this node. */
  keepFrom(sender: Sender, now: number): number | undefined;
}

export const oneZone: Zones = {
  isBridge: false,
  bridges: [],
  hasBridge: () => false,
  describe: (_, report) => report,
  send() {},
  onPosition() {},
  keepFrom: () => undefined,
};
