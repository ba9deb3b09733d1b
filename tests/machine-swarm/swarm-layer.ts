/**
 * The interface of a swarm run to its machines, which are `Swim` alone or `Serf` around it. In addition to the interface of a
 * pool, it has common names for their commands, and the events of their failure detector.
 */
import { emptyBytes, Swim, type SwimEvent, type SwimOptions } from "@hearsay/core";
import { ChannelsExtension } from "@hearsay/features/channels/protocol/extension";
import { publicKeyTag } from "@hearsay/mesh/model/key-tag";
import { SerfError } from "@hearsay/serf";
import { extendedMachines } from "@hearsay/sim/pools/extended-pool";
import type { ExtendedEvent, ExtensionSettings, HearsayMachine } from "@hearsay/sim/pools/hearsay-machine";
import type { JoiningMachine, Layer, MachineOptions } from "@hearsay/sim/pools/pool";
import { serfLayer } from "@hearsay/sim/pools/serf-pool";
import { swimLayer } from "@hearsay/sim/pools/swim-pool";
import type { DetectorLayer } from "./checkers/checkers.ts";
import type { ChannelLayer } from "./swarm-channels.ts";

export interface SwarmLayer<M extends JoiningMachine<E>, E> extends DetectorLayer<M, E>, Layer<M, E, MachineOptions> {
  /** Whether machines can start with a given member list. */
  readonly acceptsKnownMembers: boolean;
  /** At most 512 bytes, some of which a layer may use itself. */
  setMeta(machine: M, meta: Uint8Array, now: number): void;
  /** Other nodes report the message as a `user-message`. A message that fits in no packet may be ignored. */
  broadcast(machine: M, payload: Uint8Array, now: number): void;
  /** Whether machines forward user messages themselves; otherwise the pool does. */
  readonly forwardsMessages: boolean;
  /** Whether an isolated node joins through the seeds again, as Hearsay nodes do. */
  readonly retriesSeeds: boolean;
  /** The channels of machines that have some. */
  readonly channels?: ChannelLayer<M, E>;
}

/** Raw memberlist pools. `make` makes the machines, so that tests can inject defects. */
export function rawSwarm(make = (options: SwimOptions) => new Swim(options)): SwarmLayer<Swim, SwimEvent> {
  return {
    ...swimLayer(),
    make,
    eventOf: (event) => event,
    acceptsKnownMembers: true,
    setMeta: (machine, meta, now) => machine.updateMeta(meta, now),
    broadcast: (machine, payload, now) => machine.broadcastUser(payload, 2, now),
    forwardsMessages: false,
    retriesSeeds: false,
  };
}

const channelLayer: ChannelLayer<HearsayMachine, ExtendedEvent> = {
  subscribe: (machine, channel, now) =>
    machine.run(now, () => machine.scope.get(ChannelsExtension).subscribe(channel, now)),
  publish: (machine, channel, value, now) =>
    machine.run(now, () => machine.scope.get(ChannelsExtension).publish(channel, value, now)),
  eventOf: (event) =>
    event.type === "channel-message" || event.type === "channel-published" || event.type === "channel-ready"
      ? event
      : undefined,
};

/** Bytes of metadata for the encoding of one tag, Serf's magic byte included. */
const tagBytes = 16;

/** Bytes of the tag with the public key, and of its letter among the capabilities. */
const keyTagBytes = 50;

/** The highest `userEventSizeLimit` there is: the packet size is the limit here. */
const mostEventBytes = 9216;

/**
 * Pools of Serf nodes, or of Hearsay nodes, which add their extensions to Serf. Except for joins, member events are not passed to the checkers, which get the same information
 * from evidence and from inspections.
 */
export function serfSwarm(
  settings?: (name: string) => Partial<ExtensionSettings>,
): SwarmLayer<HearsayMachine, ExtendedEvent> {
  const make = extendedMachines();
  return {
    ...serfLayer((options) => make(options, settings?.(options.name)), { userEventSizeLimit: mostEventBytes }),
    eventOf: (event) => {
      switch (event.type) {
        // Serf may report `member-join` because the detector has learned of the member again, or only because its status
        // has changed. The checkers tolerate the latter.
        case "member-join":
          return { type: "member-join", member: { ...event.member, meta: emptyBytes } };
        case "user-event":
          return { type: "user-message", payload: event.payload ?? emptyBytes, from: undefined };
        case "conflict":
        case "address-clash":
        case "stream-only":
        case "accused":
        case "join-result":
        case "broadcast-done":
        case "left-pool":
        case "isolated":
        case "reconnected":
        case "merge-refused":
        case "evidence":
        case "dropped":
          return event;
        default:
          return undefined;
      }
    },
    statusesOf: (machine) => new Map(machine.serf.members().map(({ name, status }) => [name, status])),
    acceptsKnownMembers: false,
    setMeta: (machine, meta, now) => {
      const ownBytes = tagBytes + (publicKeyTag in machine.serf.local().tags ? keyTagBytes : 0);
      machine.setTags({ t: "x".repeat(Math.max(0, meta.length - ownBytes)) + ((meta[0] ?? 0) % 10) }, now);
    },
    broadcast: (machine, payload, now) => {
      try {
        machine.userEvent("swarm", payload, payload.length % 2 === 0, now);
      } catch (error) {
        if (!(error instanceof SerfError && error.code === "event-too-long")) throw error;
      }
    },
    forwardsMessages: true,
    retriesSeeds: settings !== undefined,
    ...(settings === undefined ? {} : { channels: channelLayer }),
  };
}
