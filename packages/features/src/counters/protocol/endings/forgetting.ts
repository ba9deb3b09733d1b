/** Chooses the deleted instances that a pool forgets, so that marks do not grow with every counter that was ever deleted. */
import { maxDeletions } from "../../../state/protocol/codec/messages.ts";
import { graceMs, reuseMs } from "../table/counter-limits.ts";
import type { Instance } from "../table/counter-remainders.ts";

/** Number of deleted tallies whose marks are kept. */
const keptCounts = 16_384;
/** Most instances in one sweep. Their lines must stay in the record of deletions until all members have read them. */
const mostAtOnce = maxDeletions / 2;

/**
 * The instances without a remainder whose marks are not among the latest. No member adds to them any more, although clocks differ.
 * @param wallMs the present time
 */
export function instancesToForget(instances: Iterable<Instance>, wallMs: number): Instance[] {
  const deleted = [...instances].filter(({ deletedAt, remaining }) => deletedAt > 0 && remaining === 0);
  deleted.sort((a, b) => b.deletedAt - a.deletedAt || (a.id < b.id ? -1 : 1));
  const forgotten: Instance[] = [];
  let counts = 0;
  for (const instance of deleted) {
    counts += instance.marks?.size ?? 1;
    if (counts > keptCounts && instance.deletedAt + reuseMs + graceMs <= wallMs) forgotten.push(instance);
  }
  return forgotten.slice(-mostAtOnce);
}
