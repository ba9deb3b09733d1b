/** Measures the delivery of single user events in a pool. */

import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { advance } from "@hearsay/sim/report/experiment";
import { median, worst } from "./quantile.ts";

/** Sends one event every `eachMs`, from changing members. Returns the cells of a table. */
export function* sendEvents({ world, nodes }: ExtendedPool, count: number, payload: Uint8Array, eachMs: number) {
  const halfMs: number[] = [];
  const allMs: number[] = [];
  let missing = 0;
  for (let i = 0; i < count; i++) {
    const startedAt = world.now;
    const times: number[] = [];
    world.onEvent = (_node, event, now) => {
      if (event.type === "user-event" && event.name === `${i}`) times.push(now - startedAt);
    };
    world.act(nodes[(i * 7) % nodes.length]!, (machine, now) => machine.userEvent(`${i}`, payload, false, now));
    yield* advance(world, eachMs);
    missing += nodes.length - times.length;
    halfMs.push(times[(nodes.length >> 1) - 1] ?? Number.NaN);
    if (times.length === nodes.length) allMs.push(times.at(-1)!);
  }
  return { halfMs: median(halfMs), allMs: median(allMs), worstMs: worst(allMs), missing };
}
