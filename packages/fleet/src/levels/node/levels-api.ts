/** The options and results of levels: pools of several zones that are joined by bridges. */

import type { CallOptions } from "@hearsay/node/api/cancellation";

/** Options of `createNode` for a node whose pool is one zone of several. */
export interface LevelsOptions {
  /**
   * Addresses of bridges, at their port for other zones: `host[:port]` or `srv:_service._proto.domain`; default port 8302. Give
   * all nodes of all zones the same list, with one or two nodes of each zone. A node whose own address is in the list is always a
   * bridge. Default: none.
   */
  readonly seeds?: readonly string[];
  /**
   * Address of the sockets for other zones, which are open while this node is a bridge: `host:port`, `host` or `:port`. Default:
   * the host of `bind`, and port 8302.
   */
  readonly bind?: string;
  /** Address at which bridges of other zones reach this node: `host[:port]`. Default: the host of `advertise`, and the bound port. */
  readonly advertise?: string;
  /**
   * Number of bridges that each zone chooses, in addition to the seeds: 0 to 16, the same for all nodes of a zone. Default 3. Higher:
   * more of them may fail at the same time, for more traffic. 0: only the seeds are bridges.
   */
  readonly bridges?: number;
  /**
   * Name of the region of this zone, the same for all nodes of the zone: 1 to 63 letters, digits, `-` and `_`. Bridges then send most of
   * their messages within the region, and events, queries and aggregates can have the scope `"region"`. Default: none.
   */
  readonly region?: string;
}

/** All zones, as this node knows them from the bridges of its own. */
export interface ZoneOverview {
  /** The zone of this node. */
  readonly zone: string;
  /** Its region. Missing if it has none. */
  readonly region?: string;
  /** Whether this node is a bridge now. */
  readonly isBridge: boolean;
  /** Number of reachable zones, this one included. */
  readonly zoneCount: number;
  /** Number of living members in these zones. */
  readonly memberCount: number;
  /** These zones in name order. If there are more than 32, some of them. */
  readonly zones: readonly { readonly name: string; readonly members: number; readonly region?: string }[];
  /** The regions in name order, with the numbers of their zones and members. If there are more than 16, some of them. */
  readonly regions: readonly { readonly name: string; readonly zones: number; readonly members: number }[];
  /** Zones that cannot be reached, because all their bridges have failed. At most 32. */
  readonly lost: readonly string[];
  /** The latest members of other zones that have failed and not returned, latest first. At most 16. */
  readonly failures: readonly (RemoteMember & { readonly time: Date })[];
  /** The bridges of all zones in name order. Empty if this node is none. */
  readonly bridges: readonly (RemoteMember & {
    readonly address: string;
    readonly port: number;
    readonly isAlive: boolean;
  })[];
}

/** A member of another zone. */
export interface RemoteMember {
  /** The member's zone. */
  readonly zone: string;
  /** The member's name in its zone. */
  readonly name: string;
}

/** Options of `createNode` for levels. */
export interface LevelsNodeOptions {
  /**
   * Joins this node's pool, which is one zone, to the pools of other zones: some nodes of each zone are bridges. Needs the tag `zone`
   * and replicated state. Default: none. See [Federation](../../../../../docs/fleets/federation.md).
   */
  readonly levels?: LevelsOptions;
}

/** Events of a node about other zones. */
export interface LevelsEvents {
  /**
   * With `levels`: a member of another zone has failed. If many fail at once, only the latest 16 are reported.
   */
  "remote-failed": [RemoteMember];
  /** With `levels`: a member whose failure was reported by `remote-failed` is alive again. */
  "remote-returned": [RemoteMember];
  /** With `levels`: a zone cannot be reached any more, because all its bridges have failed. */
  "zone-lost": [{ readonly zone: string }];
  /** With `levels`: a lost zone can be reached again. */
  "zone-returned": [{ readonly zone: string }];
}

/** The functions of a node for levels. */
export interface LevelsApi {
  /**
   * The zones that bridges connect with this node's: their sizes, the latest failures there, and the bridges.
   * @throws NodeError UNSUPPORTED (without `levels`), LEFT, CLOSED, ABORTED
   */
  zones(options?: CallOptions): Promise<ZoneOverview>;
}
