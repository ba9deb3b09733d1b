/** The commands of state, counters and channels in a scope of several zones, as a driver runs them. For tests only. */
import { ChannelsExtension } from "@hearsay/features/channels/protocol/extension";
import { Counters } from "@hearsay/features/counters/protocol/extension";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import type { Links } from "../links.ts";

/** Starts the keys and counters. */
export function dataIn(links: Links, startedAt: number) {
  const [{ replica: state }, counters] = links.run(
    startedAt,
    () => [links.get(StateExtension), links.get(Counters)] as const,
  );
  return {
    state,
    counters: counters.table,
    counterInstances: counters.instances,
    setShared: (key: string, value: Uint8Array, now: number) => links.run(now, () => state.setShared(key, value, now)),
    deleteShared: (key: string, now: number) => links.run(now, () => state.deleteShared(key, now)),
    addTo: (name: string, amount: number, now: number, ttlMs?: number) =>
      links.run(now, () => counters.add(name, amount, ttlMs)),
    deleteCounter: (name: string, now: number) => links.run(now, () => counters.delete(name)),
    beginLeaving: (now: number) => links.handover.begin(now),
    handover: (now: number) => links.handover.outcome(now),
    drops: () => links.drops(),
  };
}

export type WideData = ReturnType<typeof dataIn>;

/** Starts the channels. */
export function channelsIn(links: Links, startedAt: number) {
  const channels = links.run(startedAt, () => links.get(ChannelsExtension));
  return {
    subscribe: (name: string, now: number) => links.run(now, () => channels.subscribe(name, now)),
    unsubscribe: (name: string, now: number) => links.run(now, () => channels.unsubscribe(name)),
    publish: (name: string, value: Uint8Array, now: number) => links.run(now, () => channels.publish(name, value, now)),
    drops: channels.stats,
  };
}

export type WideChannels = ReturnType<typeof channelsIn>;
