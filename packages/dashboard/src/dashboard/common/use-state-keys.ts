/** The replicated keys that the members own. */
import { useMemo } from "preact/hooks";
import type { Polled } from "../api/poll.ts";
import type { Dashboard } from "./dashboard.ts";
import { clipped, plural } from "./text.ts";
import { usePolled } from "./use-polled.ts";

export interface StateKey {
  /** The member whose key it is. */
  readonly member: string;
  readonly key: string;
  readonly value?: unknown;
  readonly valueBase64?: string;
}

/** A page of keys has up to 1 MiB. `next` is missing on the last one. */
export interface KeyPage<T> {
  readonly entries: readonly T[];
  readonly next?: string;
}

/** Members report to roll-outs under this prefix. The pages of the roll-outs show the reports. */
const INTERNAL = "rollout/";

const PARTIAL = "The page has loaded only the first 1 MiB of keys. “hearsay state list” shows all keys.";

/** A sentence for a page of keys that is not the last one. */
export const partialText = (page: KeyPage<unknown> | undefined): string | undefined => page?.next && PARTIAL;

/** The first page of `GET v1/state` with this query. `entries` has no internal keys, and is undefined without an answer. */
export function useStateKeys(
  dashboard: Dashboard,
  query: string,
): Polled<KeyPage<StateKey>> & { readonly entries: readonly StateKey[] | undefined } {
  const polled = usePolled<KeyPage<StateKey>>(dashboard, `v1/state${query}`, 3000);
  const { answer } = polled;
  const entries = useMemo(() => answer?.entries.filter(({ key }) => !key.startsWith(INTERNAL)), [answer]);
  return { ...polled, entries };
}

/** As the command line shows a value: texts unchanged, bytes as their number, all others as JSON. */
export function valueText({ value, valueBase64 }: Pick<StateKey, "value" | "valueBase64">): string {
  if (valueBase64 !== undefined) return `(${plural(atob(valueBase64).length, "byte")})`;
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** As `valueText`, but with texts in quotes, so that the text "false" differs from the boolean. */
export function wholeValueText(entry: Pick<StateKey, "value" | "valueBase64">): string {
  return typeof entry.value === "string" ? JSON.stringify(entry.value) : valueText(entry);
}

export const typedValueText = (entry: Pick<StateKey, "value" | "valueBase64">): string =>
  clipped(wholeValueText(entry));
