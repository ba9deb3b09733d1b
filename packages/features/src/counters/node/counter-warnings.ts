/** Reports totals that stay split, which no call can report. */

import type { Host } from "@hearsay/node/port/feature";
import { Counters } from "../protocol/extension.ts";

export function reportSplitTotal({ scope, troubles }: Host): void {
  const counters = scope.find(Counters)!;
  const [split] = counters.splitTotals;
  if (split === undefined) return;
  const writer = JSON.stringify(split.writer);
  troubles.report({
    code: "data-refused",
    cause: "split total",
    message: `the total of counter ${JSON.stringify(split.counter)} differs between members: this node has refused unsigned counts of ${writer} for a minute; start ${writer} again with its state file, or stop it and call forceLeave(${writer}, { prune: true }) on each member, which accepts those counts`,
    lasts: () => counters.splitTotals.length > 0,
  });
}
