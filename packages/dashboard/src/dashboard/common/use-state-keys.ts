/** The replicated keys that the members own. */
import type { Dashboard } from "./dashboard.ts";
import { usePolled } from "./use-polled.ts";

export interface StateKey {
  /** The member whose key it is. */
  readonly member: string;
  readonly key: string;
  readonly value?: unknown;
  readonly valueBase64?: string;
}

const NONE: readonly StateKey[] = [];

/** @param query of `GET v1/state`. Only the first page is read: 1 MiB. */
export function useStateKeys(dashboard: Dashboard, query: string): readonly StateKey[] {
  return usePolled<{ entries: StateKey[] }>(dashboard, `v1/state${query}`, 5000)?.entries ?? NONE;
}

export function valueText({ value, valueBase64 }: Pick<StateKey, "value" | "valueBase64">): string {
  return typeof value === "string" ? value : (valueBase64 ?? JSON.stringify(value));
}
