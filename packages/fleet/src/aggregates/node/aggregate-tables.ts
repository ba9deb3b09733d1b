/** What aggregates add to the tables of a node. */

import { newer, normal } from "@hearsay/node/log/drop-text";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";

export const aggregateTables: FeatureTables = {
  dropTexts: {
    "aggregates: unknown": normal("this node does not participate in that aggregate"),
    "aggregates: unsent": normal("the send queue is full; the next exchange will make up for the loss"),
    "aggregates: malformed": newer("this aggregate message cannot be decoded"),
    "aggregates: leaps": { cause: "an aggregate's epoch is impossibly far ahead and may be forged" },
    "aggregates: unconfirmed": normal("only one member has announced the new epoch of this aggregate so far"),
    "aggregates: implausible": {
      cause: "a member's value is outside the range configured for the aggregate on this node",
    },
    "aggregates: forgotten": normal("this aggregate had too many exchanges in one epoch; the oldest were discarded"),
  },
};
