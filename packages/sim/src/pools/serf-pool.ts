/** Simulated pools of `Serf` machines, to study user events, queries, tags and graceful leaves. */
import type { Swim } from "@hearsay/core";
import { encodeTags, NameTable, type SerfConfig, type SerfOptions, type Tags } from "@hearsay/serf";
import type { SimNode } from "../world/sim-node.ts";
import { type JoiningMachine, type Layer, Pool, type PoolSettings } from "./pool.ts";

/** The methods that a pool needs from its machines. */
export interface PooledSerf<E> extends JoiningMachine<E> {
  readonly swim: Swim;
  joined(now: number): void;
  setTags(tags: Tags, now: number): number;
}

export interface SerfPoolOptions extends PoolSettings<SerfOptions> {
  /** Default: Serf's. */
  readonly serfConfig?: Partial<SerfConfig>;
}

/** Version bytes of a Serf node: memberlist's versions, then Serf's. */
const versions = Uint8Array.of(1, 5, 2, 2, 5, 5);

/**
 * Machines that contain a `Serf`.
 * @param serfConfig of all machines. Default: Serf's
 * @param tagsOf the tags that a machine announces when it is made with `tags`
 */
export function serfLayer<M extends PooledSerf<E>, E>(
  make: (options: SerfOptions) => M,
  serfConfig: Partial<SerfConfig> = {},
  tagsOf = (_name: string, tags: Tags) => tags,
): Layer<M, E, SerfOptions> {
  const names = new NameTable();
  return {
    optionsOf: (options) => ({ tags: {}, names, ...options, serfConfig: { ...serfConfig, ...options.serfConfig } }),
    make,
    detectorOf: (machine) => machine.swim,
    announcementOf: ({ name, tags = {} }) => {
      // Numbers the names in the order of the nodes.
      names.acquire(name);
      return { meta: encodeTags(tagsOf(name, tags)), vsn: versions };
    },
    joined: (machine, now) => machine.joined(now),
  };
}

/** A pool of `Serf` machines, or of machines that contain one. */
export abstract class PoolOfSerfs<M extends PooledSerf<E>, E extends { readonly type: string }> extends Pool<
  M,
  E,
  SerfOptions
> {
  constructor({ serfConfig, ...settings }: SerfPoolOptions) {
    super(
      settings,
      serfLayer(
        (options) => this.make(options),
        serfConfig,
        (name, tags) => this.tagsOf(name, tags),
      ),
    );
  }

  /** @returns the id in the `broadcast-done` event. */
  setTags(node: SimNode<M, E>, tags: Tags): number {
    return this.world.act(node, (machine, now) => machine.setTags(tags, now));
  }

  protected abstract make(options: SerfOptions): M;

  /** The tags that a machine announces when it is made with `tags`. */
  protected tagsOf(_name: string, tags: Tags): Tags {
    return tags;
  }
}
