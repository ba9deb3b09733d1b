/** The network coordinates that the agent knows. */
import type { Dashboard } from "./dashboard.ts";
import { usePolled } from "./use-polled.ts";

export interface Coordinate {
  readonly member: string;
  readonly vec: readonly number[];
  /** Estimated round-trip time between the agent and the member. */
  readonly rttMs?: number;
}

/** Undefined while the agent has not answered. */
export function useCoordinates(dashboard: Dashboard, isNeeded = true): readonly Coordinate[] | undefined {
  const path = isNeeded ? "v1/coordinates" : undefined;
  return usePolled<{ coordinates: Coordinate[] }>(dashboard, path, 10_000).answer?.coordinates;
}
