/** A simulated pool of `Swim` machines, as in raw memberlist pools. Most experiments, and all large ones, use it. */
import { emptyBytes, type MemberView, Swim, type SwimEvent, type SwimOptions, withProcessId } from "@hearsay/core";
import type { SimNode } from "../world/sim-node.ts";
import { type Layer, Pool, type PoolSettings } from "./pool.ts";

export type SwimNode = SimNode<Swim, SwimEvent>;

export interface PoolOptions extends PoolSettings<SwimOptions> {
  /** Bytes of metadata of each member, at most 512. Default 0. */
  readonly metaBytes?: number;
  /** See `SwimOptions`: 0 saves memory and time in large pools. Default 64. */
  readonly evidencePerMember?: number;
}

/** Version bytes of a `Swim` machine without a layer above it. */
const versions = Uint8Array.of(1, 5, 2, 0, 0, 0);

/** `meta` and `evidencePerMember` are defaults for nodes without options of their own. */
export function swimLayer(meta = emptyBytes, evidencePerMember = 64): Layer<Swim, SwimEvent, SwimOptions> {
  return {
    optionsOf: (options) => ({ meta, evidencePerMember, ...options }),
    make: (options) => new Swim(options),
    detectorOf: (machine) => machine,
    announcementOf: (options) => ({ meta: options.meta ?? meta, vsn: withProcessId(versions, options.processId) }),
  };
}

export class SwimPool extends Pool<Swim, SwimEvent, SwimOptions> {
  constructor({ metaBytes = 0, evidencePerMember, ...settings }: PoolOptions) {
    super(settings, swimLayer(new Uint8Array(metaBytes).fill(0x6d), evidencePerMember));
  }

  view(node: SwimNode, index: number): MemberView | undefined {
    return node.machine.member(this.nameOf(index));
  }
}
