/**
 * Membership changes that a pool can carry. A member can send a limited number of updates in its packets, and must send
 * each update several times. At a higher rate of changes, queues grow without limit.
 */
import { updatesPerChange } from "./bandwidth.ts";
import { type FigureGroup, figuresOf } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";
import { mistakes } from "./mistakes.ts";
import { sizesOf } from "./sizes.ts";
import { carriersPerSecond, transmitLimit } from "./transmissions.ts";

/** The effects of members that join, leave and fail. */
export interface Churn {
  /** Different updates per second in the whole pool. */
  readonly capacityUpdatesPerSecond: number;
  /** Changes per second, half joins and half crashes. */
  readonly capacityChangesPerSecond: number;
  /** Updates that fit into one packet. */
  readonly updatesPerPacket: number;
  /** Updates per second from `churnPerSecond`, and from false suspicions and their refutations. */
  readonly offeredUpdatesPerSecond: number;
}

const dayS = 86_400;

export function churn(inputs: PlanInputs): Churn {
  const sizes = sizesOf(inputs);
  const perChange = updatesPerChange(inputs);
  // Alive messages are the longest; their share in the mix determines the mean size.
  const suspectMessages = 2 * perChange - 1;
  const mean = (sizes.aliveMessage + suspectMessages * sizes.deadMessage) / (2 * perChange);
  const remainingBytes = inputs.config.maxPacketBytes - 2;
  const updatesPerPacket = Math.min(126, Math.floor(remainingBytes / (mean + 2)));
  const capacity = (carriersPerSecond(inputs) * updatesPerPacket) / transmitLimit(inputs);
  const suspicions = mistakes(inputs).suspicionsPerPoolDay / dayS;
  return {
    capacityUpdatesPerSecond: capacity,
    capacityChangesPerSecond: capacity / perChange,
    updatesPerPacket,
    offeredUpdatesPerSecond: inputs.churnPerSecond * perChange + 2 * suspicions,
  };
}

export function churnGroup(c: Churn): FigureGroup {
  const figure = figuresOf(c);
  const source = "queueing: each update takes m places; core/src/context/broadcast-queue.ts";
  return {
    key: "churn",
    title: "Changes that the pool can carry (half joins, half crashes)",
    figures: [
      figure(
        "capacityChangesPerSecond",
        "changes, whole pool",
        "per second",
        "updates/(1 for a join, 2 + confirmations for a crash)",
        "core/src/claims/claims.ts",
      ),
      figure(
        "capacityUpdatesPerSecond",
        "updates, whole pool",
        "per second",
        "packets/s x updates in a packet/transmissions",
        source,
      ),
      figure(
        "offeredUpdatesPerSecond",
        "updates asked for",
        "per second",
        "churn x updates + 2 x false suspicions",
        source,
      ),
    ],
  };
}
