/** The work of the demo's agents, so that the dashboard has data to show: keys, a counter, an aggregate, a channel and user events. */
import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import { CHANNEL_OPERATIONS } from "@hearsay/features/channels/operations";
import { COUNTER_OPERATIONS } from "@hearsay/features/counters/operations";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { AGGREGATE_OPERATIONS } from "@hearsay/fleet/aggregates/operations";

/** The work of one agent in one second. @param index of the agent @param second counts from 0 for each of its processes */
export async function work(rpc: RpcClient, index: number, second: number): Promise<void> {
  const state = rpc.of(STATE_OPERATIONS);
  const load = Math.round(50 + 40 * Math.sin(second / 9 + 1.3 * index)) / 100;
  await state.set({ key: "load", value: load });
  await rpc.of(COUNTER_OPERATIONS).add({ name: "requests", amount: Math.round(20 * load) });
  await rpc.of(AGGREGATE_OPERATIONS).set({ name: "load", value: load, roundMs: 250, epochRounds: 16 });
  if (index > 0) return;
  if (second === 0) await state.set({ shared: true, key: "feature/new-search", value: { enabled: true, share: 0.25 } });
  if (second % 20 === 2) await rpc.event("deploy", `v1.${Math.floor(second / 20)}`);
  await rpc.of(CHANNEL_OPERATIONS).publish({ name: "orders", value: { order: 1000 + second } });
}
