/** What aggregates add to the tables of a node. */

import { newer, normal } from "@hearsay/node/log/drop-text";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";

export const aggregateTables: FeatureTables = {
  dropTexts: {
    "aggregates: unknown": normal("this node takes no part in that aggregate"),
    "aggregates: unsent": normal("too much waits to be sent; the next exchange makes up for it"),
    "aggregates: malformed": newer("this message about aggregates cannot be read"),
    "aggregates: leaps": { cause: "an aggregate's epoch is impossibly far ahead; was it forged?" },
    "aggregates: unconfirmed": normal("a new epoch of this aggregate was announced by one member only so far"),
    "aggregates: implausible": { cause: "a member's value is outside the limits that this node's aggregate has" },
    "aggregates: forgotten": normal("too many exchanges of this aggregate in one epoch; the oldest are forgotten"),
  },
};
